package engine

import (
	"context"
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// DataLogName begins the names of the data log's files.
const DataLogName = dataLogName

// BootWithSmallLog is Boot with a data log that is rewritten after so many bytes. The member keeps few
// entries in memory, so replicas catch up from that log.
func BootWithSmallLog(h *sim.Host, options Options, bytes int) (*Process, error) {
	sizes := logSizes{segment: int64(bytes / 2), rewrite: uint64(bytes), page: 200}
	p, err := boot(context.Background(), h, options, environment{sizes: sizes})
	if err == nil {
		p.timing.Backlog = 500
	}
	return p, err
}

// SetRewriteSize sets the growth after which a real member rewrites its data log.
func (m *Member) SetRewriteSize(bytes uint64) {
	_ = m.do(func(p *Process) { p.step(func() { p.replicator.log.sizes.rewrite = bytes }) })
}

// IsRewriting reports whether a real member is rewriting its data log.
func (m *Member) IsRewriting() (is bool) {
	_ = m.do(func(p *Process) { is = p.replicator.log.rewrite != nil })
	return is
}

// TornBytes returns the size of the torn tail that this boot has found in its data log.
func (p *Process) TornBytes() int64 {
	if l := p.replicator.log; l.file != nil {
		return l.file.Torn()
	}
	return 0
}

// LoggedShard returns the shard of the data log, and whether a restart would load a state of it.
func (p *Process) LoggedShard() (shard topology.ShardID, hasState bool) {
	index := &p.replicator.log.index
	return index.header.shard, index.base.first > 0 && index.isReplicated
}

// FullSyncBytes returns how much the data log has of the running full sync.
func (p *Process) FullSyncBytes() uint64 {
	if l := p.replicator.log; l.index.open.isFullSync && l.synced.last > l.index.open.first {
		return l.synced.size - l.index.open.offset
	}
	return 0
}

// SlowDownAttempts passes the tasks of the applier to later.
func (p *Process) SlowDownAttempts(later func(task func())) {
	others := p.mover.executor.(delayed).later
	p.SlowDown(p.mover.chunkSize, func(task func()) {
		if a := p.replicator.applier.attempt; a != nil && a.task == nil {
			later(task)
		} else {
			others(task)
		}
	})
}

// HoldSync delays the first sync of the data log that begins while a condition holds, until release is
// called. Other tasks go on. isHeld reports whether that sync has begun.
func (p *Process) HoldSync(when func() bool) (isHeld func() bool, release func()) {
	l, executor := p.replicator.log, p.mover.executor.(delayed)
	var held func()
	last := l.running
	p.SlowDown(p.mover.chunkSize, func(task func()) {
		isSync := l.running != nil && l.running != last
		last = l.running
		if isSync && held == nil && when() {
			held = task
		} else {
			executor.later(task)
		}
	})
	return func() bool { return held != nil }, func() { executor.later(held) }
}

// UnsyncedPage returns the number of the data log's last page, or 0 if that is synced.
func (p *Process) UnsyncedPage() uint64 {
	if l := p.replicator.log; l.index.lastPage > l.synced.last {
		return l.index.lastPage
	}
	return 0
}

// rewriteCursor returns the cursor of the running rewrite, or nil.
func (l *dataLog) rewriteCursor() *cursor {
	c, _ := l.rewrite.(*cursor)
	return c
}

// RewriteBatch returns the number of slots that a rewrite is exporting.
func (p *Process) RewriteBatch() int {
	if c := p.replicator.log.rewriteCursor(); c != nil && c.task != nil {
		return c.task.slots.Len()
	}
	return 0
}

// HasLoggedImport reports whether the member has appended the last entry of a move to its shard, which may
// not be committed yet.
func (p *Process) HasLoggedImport() bool {
	l := labels{copies: copies{}, wholeCopies: p.mover.labels.wholeCopies}
	pending := intake{take: l.take}
	p.replicator.machine.EachPending(func(_ replication.Position, e replication.Entry) {
		p.replicator.stopIfUnreadable(pending.takeEntry(e.Data))
	})
	return !l.imported.Empty()
}

// LogPhases are the phases of a rewrite, and those of a full sync that concern the disk.
var LogPhases = []string{
	"rewrite: exporting", "rewrite: writing", "rewrite: ended", "releasing", "beside the old copy", "awaiting the disk",
}

// InLogPhase reports whether the member is in one of LogPhases.
func (p *Process) InLogPhase(phase string) bool {
	l := p.replicator.log
	if l == nil {
		return false
	}
	switch phase {
	case "rewrite: exporting":
		return l.rewrite != nil && l.rewriteCursor().task != nil
	case "rewrite: writing":
		return l.rewrite != nil && l.index.lastPage > l.synced.last && l.rewriteCursor().remaining != allSlots
	case "rewrite: ended":
		return l.index.base.last > l.synced.last && !l.index.base.isFullSync
	case "releasing":
		_, removed := l.driver.Released()
		return !removed
	case "beside the old copy":
		return l.index.hasOldCopy() && l.index.open.first <= l.synced.last
	default:
		return l.awaitsFullSync() && l.index.isReplicated
	}
}

// HasPendingRecord reports whether the last snapshot of a data log has a pending entry.
func HasPendingRecord(dir storage.Directory) (has bool) {
	source := newLogSource("a disk", dir)
	base := &source.index.base
	return source.inspect(context.Background()) == nil && source.read(0, 0, func(number uint64, encoded []byte) error {
		has = has || number > base.first && number < base.last && logKind(encoded[0]) == pendingKind
		return nil
	}) == nil && has
}

// BackUp is Member.Backup for a simulated disk. await must run the simulation until the condition holds, and
// report whether it does.
func (p *Process) BackUp(target storage.Directory, await func(condition func() bool) bool) error {
	return backUp(target, func(wanted slots.Set, shard topology.ShardID) (*batch, error) {
		hasEnded := false
		f := &fetch{wanted: wanted, shard: shard, done: func() { hasEnded = true }}
		p.beginFetch(f)
		if !await(func() bool { return hasEnded }) {
			p.backups.remove(f)
			return nil, context.DeadlineExceeded
		}
		return f.result, f.err
	})
}

// RestoreInto is Restore for simulated disks, of which some may have no data log yet. It gives the result to
// a service, and returns the missing slots.
func RestoreInto(service *State, target storage.Directory, from ...storage.Directory) (missing slots.Set, err error) {
	ctx := context.Background()
	var sources []*logSource
	for _, dir := range from {
		probes, _ := sourcesIn("a disk", dir)
		fresh, _ := sourcesIn("a disk", dir)
		for i := range min(len(probes), len(fresh)) {
			if !errors.Is(probes[i].inspect(ctx), errNoSnapshot) {
				sources = append(sources, fresh[i])
			}
		}
	}
	if missing, err = restore(ctx, target, sources); err != nil {
		return missing, err
	}
	return missing, newLogSource("the result", target).load(ctx, service)
}

// PlantedLogBugs break a member with Durable when they are called after each event.
var PlantedLogBugs = map[string]func(p *Process){
	"a member acknowledges a write before its sync": func(p *Process) {
		if r := p.replicator; r.machine != nil {
			r.log.synced.end = r.machine.End()
			r.machine.Persisted(p.at.Now, r.machine.End())
		}
	},
	"a rewrite releases the log before its end": func(p *Process) {
		if l := p.replicator.log; l.rewrite != nil {
			l.driver.Release(l.index.open.first)
		}
	},
	"a replica's rewrite omits the writes during an export": func(p *Process) {
		if c := p.replicator.log.rewriteCursor(); c != nil {
			c.late = slices.DeleteFunc(c.late, func(r record) bool { return r.kind == writeRecord })
		}
	},
	"a full sync releases the old copy at its beginning": func(p *Process) {
		if l := p.replicator.log; l.index.open.isFullSync {
			l.driver.Release(l.index.open.first)
		}
	},
	"a move commits before the target's disks have the slots": func(p *Process) {
		PlantedReplicationBugs["a move commits before the target's replicas have the slots"](p)
	},
}

// IsDurable reports whether a configuration is that of a durable cluster.
var IsDurable = isDurable

// AnnounceAsLastRelease makes a member look like one of release 0.8.0 to the others.
func (p *Process) AnnounceAsLastRelease() {
	p.settings.AnnounceClientTLSPort = int64(fixedReplicas)
	p.step(p.node.Reconfigure)
}

// MayBecomeDurable is the condition for the change to a durable cluster.
var MayBecomeDurable = mayBecomeDurable

// Resign makes a primary hand over, and stay in sync.
func (p *Process) Resign() (err error) {
	p.step(func() { err = p.duties.Resign("a test says so") })
	return err
}

// SnapshotBytes returns the size of the pages of the data log's snapshot.
func (p *Process) SnapshotBytes() int64 {
	if p.replicator == nil || p.replicator.log == nil {
		return 0
	}
	return int64(p.replicator.log.index.base.pageBytes)
}
