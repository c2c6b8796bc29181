package core

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// entryLog owns the records that tie the data log to the replication log: the entries that a
// replica has received, and the position up to which they are applied. A restarted node resumes
// replication from them.
type entryLog struct {
	// applied is the last applied position that was logged.
	applied shard.AppliedPosition
	// alreadyLogged is set while the mutations being applied belong to a logged entry.
	alreadyLogged bool
	// applyingBytes is the size of the entry being applied, or 0.
	applyingBytes int
	// recovered is what loading found, until the replication machine takes it.
	recovered shard.RecoveredEntries
	// unsynced are the entries whose records are not persisted yet, under appendfsync always.
	unsynced []logPosition
	// tracked is the last position added to unsynced.
	tracked replication.Position

	at      *step.Current
	cluster *membership.Node
	data    *dataLog
	links   *memberLinks
	repl    *replicationState
	rewrite *logRewrite
	scripts *scriptRunner
}

// logPosition pairs a data log record with the replication position that it contains.
type logPosition struct {
	record uint64
	at     replication.Position
}

// Keep implements replication.Node. It logs an entry now; a later record says when it was applied.
// During a full sync entries are applied at once, and logged as ordinary mutations.
func (h replicationHost) Keep(after replication.Position, e replication.Entry) {
	if n := h.node; n.data.log.IsOpen() && !n.repl.machine.Incomplete() {
		n.entries.writeEntry(after, e)
	}
}

func (l *entryLog) writeEntry(after replication.Position, e replication.Entry) {
	entry := shard.Entry{Epoch: e.Epoch, Number: e.Number, After: after.Number, Data: e.Data}
	l.data.log.AddEntry(&entry, l.links.joined)
}

// Apply implements replication.Node.
func (h replicationHost) Apply(e replication.Entry) {
	h.node.entries.alreadyLogged, h.node.entries.applyingBytes = !h.node.repl.machine.Incomplete(), len(e.Data)
	h.node.applyEntry(e.Data)
	h.node.entries.alreadyLogged, h.node.entries.applyingBytes = false, 0
}

func (n *Node) applyEntry(effects []byte) {
	if _, err := n.repl.entryWindow.Apply(n.space, effects, n.applyReplicated); err != nil {
		panic("core: the primary sent invalid mutations: " + err.Error())
	}
}

// recordApplied logs the applied position, unless it follows from the records already logged.
func (l *entryLog) recordApplied() {
	if l.repl.machine == nil || !l.data.log.IsOpen() || l.scripts.suspended() {
		return
	}
	if applied := l.current(); applied != l.applied && (applied.Next == 0 || applied.Next != l.applied.Next || applied.Shard != l.applied.Shard) {
		l.applied = applied
		l.data.log.Add(shard.KindApplied, 0, applied.Append)
	}
}

func (l *entryLog) current() shard.AppliedPosition {
	if l.repl.machine.Incomplete() {
		return shard.AppliedPosition{}
	}
	own, _ := l.cluster.State().ShardOf(l.cluster.ID())
	at := l.repl.machine.Applied()
	if at.Epoch == 0 {
		return shard.AppliedPosition{}
	}
	return shard.AppliedPosition{Shard: own.ID, Epoch: at.Epoch, Number: at.Number, Next: l.repl.machine.Epoch()}
}

// rewriteApplied logs the applied position and the unapplied entries again, because older records
// are about to be released. While a script is suspended, the position is logged when it ends.
func (l *entryLog) rewriteApplied() {
	l.applied = shard.AppliedPosition{}
	if l.repl.machine == nil || l.scripts.suspended() {
		return
	}
	l.recordApplied()
	if !l.repl.machine.Incomplete() {
		l.repl.machine.EachPending(l.writeEntry)
	}
}

// restore sets the starting position and entries from the loaded log, if that log belongs to the
// node's current shard.
func (l *entryLog) restore(start *replication.Start) {
	own, _ := l.cluster.State().ShardOf(l.cluster.ID())
	recovered := l.recovered
	l.recovered = shard.RecoveredEntries{}
	if recovered.Place.Epoch == 0 || recovered.Place.Shard != own.ID || start.Void {
		return
	}
	start.Applied = replication.Position{Epoch: recovered.Place.Epoch, Number: recovered.Place.Number}
	start.Base = start.Applied
	if last := len(recovered.Recent) - 1; last >= 0 && recovered.Recent[last].Number == recovered.Place.Number {
		start.Base = replication.Position{Number: recovered.Recent[0].After}
	} else {
		recovered.Recent = nil
	}
	for _, e := range append(recovered.Recent, recovered.Tail...) {
		start.Log = append(start.Log, replication.Entry{Position: replication.Position{Epoch: e.Epoch, Number: e.Number}, Data: e.Data})
	}
}

// trackEnd remembers which record contains the last entry, under appendfsync always. While the log
// has a gap, no record makes an entry durable.
func (l *entryLog) trackEnd() {
	if end := l.repl.machine.End(); end != l.tracked && l.data.syncsAlways() && !l.rewrite.machine.Gap() {
		l.tracked = end
		l.unsynced = append(l.unsynced, logPosition{l.data.log.Last(), end})
		l.reportPersisted()
	}
}

// reportPersisted tells the replication machine which entries are durable.
func (l *entryLog) reportPersisted() {
	had := 0
	for had < len(l.unsynced) && l.unsynced[had].record <= l.data.log.LastPersisted() {
		had++
	}
	if had > 0 && l.repl.machine != nil {
		l.repl.machine.Persisted(l.at.Now, l.unsynced[had-1].at)
		l.unsynced = l.unsynced[had:]
	}
}
