package engine

import "github.com/ember-cluster/ember/core/replication"

// A rewrite adds a snapshot to the data log, after which the earlier records are released. It takes
// its pages from the cursor of a full sync, so a restart loads them as a replica would.

// needsRewrite reports whether the log has grown by the size of its snapshot. It may grow twice as
// much while a replica is away, because that one would otherwise need a full sync.
func (l *dataLog) needsRewrite() bool {
	machine := l.machine
	applied := machine.Applied()
	growth, limit := l.index.growth(applied), l.allowedGrowth(applied)
	if growth < limit || machine.Incomplete() {
		return false
	}
	return growth >= 2*limit || !machine.ExpectsCatchUp()
}

func (l *dataLog) allowedGrowth(applied replication.Position) uint64 {
	return max(l.sizes.rewrite, l.index.base.neededBytes(applied))
}

// advanceRewrite lets the data log rewrite itself, except from a state that differs. The snapshot would
// replace the entries that have the right state, and a restart would no longer find the difference.
func (r *replicator) advanceRewrite() {
	l, d := r.log, &r.divergence
	switch {
	case l == nil:
		return
	case d.differs:
		l.stopRewrite()
		return
	case d.needsRewrite && r.serving:
		d.needsRewrite = false
		l.stopRewrite()
		l.beginRewrite()
	}
	l.advanceRewrite()
}

// advanceRewrite begins a rewrite if one is due, and logs the pages that are ready.
func (l *dataLog) advanceRewrite() {
	if l.rewrite == nil && l.needsRewrite() {
		l.beginRewrite()
	}
	if l.index.lastPage > l.synced.last {
		return // writes share their syncs with the pages, so only one batch of exports waits for the disk
	}
	for l.rewrite != nil && l.rewrite.Ready() {
		l.appendRewritePage()
	}
}

func (l *dataLog) appendRewritePage() {
	c, at := l.rewrite, l.machine.Applied()
	l.append(logRecord{kind: pageKind, at: at, data: c.Page(nil, l.sizes.page)})
	if c.Done() {
		l.append(logRecord{kind: endKind, at: at})
		l.stopRewrite()
		l.local.logger.Info("the data log has been rewritten", "bytes", l.index.base.pageBytes)
	}
}

func (l *dataLog) beginRewrite() {
	l.append(logRecord{kind: rewriteKind, at: l.machine.Applied(), header: l.currentHeader()})
	l.machine.EachPending(func(after replication.Position, e replication.Entry) {
		l.append(logRecord{kind: pendingKind, at: e.Position, after: after, data: e.Data})
	})
	l.rewrite = l.shard.newRewrite()
}

func (l *dataLog) stopRewrite() {
	if l.rewrite != nil {
		l.rewrite.Close()
		l.rewrite = nil
	}
}
