// Package replies checks each reply when it leaves the node. The writes that it shows are as safe
// as the settings promise, the primary had its lease when it read them, and the replicas and disks
// that WAIT and WAITAOF count have them. It also checks that every command is answered.
package replies

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(cluster *monitor.Cluster) {
	moved := movedClients{}
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &boot{Monitor: m, moved: moved}
		m.StepBegins.Subscribe(b.beginStep)
		m.Executes.Subscribe(b.executed)
		m.Mutates.Subscribe(b.recordWrite)
		m.Mutates.Subscribe(b.recordNotified)
		m.Swaps.Subscribe(b.recordSwap)
		m.SettingsChange.Call(b.waive)
		m.LogResumes.Call(func() { b.unsynced = m.Writes.Last.Count })
		m.Updated.Subscribe(func(struct{}) {
			b.waive()
			b.checkFloor()
			b.recordLibraries()
		})
		m.CommitsAlone.Call(func() {
			if b.shortTo != m.Before.Committed {
				b.shortFrom = m.Before.Committed
			}
			b.shortTo = m.Now.Committed
		})
		m.Effect.Subscribe(b.checkEffect)
		m.Stepped.Subscribe(func(*facts.Step) {
			if m.Now.Term > 0 && m.Now.Term != m.Before.Term {
				b.shortTo = 0
			}
			b.checkAnswered()
			b.checkBlocked()
		})
		m.StepEnds.Call(b.checkUncommitted)
	})
}

// boot checks the replies of one boot.
type boot struct {
	*monitor.Monitor
	floor       floorAccount
	uncommitted uncommittedKeys
	// connections is indexed by client ID. An element is nil if the connection is not followed.
	connections []*tappedConnection
	subscribers []subscriber
	// closed is the connection that the latest ClientClosed has ended. The node may return it.
	closed *tappedConnection
	moved  movedClients
	// latest is the command that the node has executed last.
	latest facts.Execution
	// A reply need not wait for the disk for mutations whose count is at most unsynced, nor for
	// replicas for those up to unreplicated. The settings or the in-sync set did not require that
	// wait when the node applied them.
	unsynced, unreplicated uint64
	// The node has committed the entries after shortFrom, up to shortTo, with fewer copies than
	// min-in-sync asks for. It must not acknowledge their writes.
	shortFrom, shortTo uint64
	// libraries are the node's function libraries, and librariesAt is when it changed them.
	libraries   []byte
	librariesAt monitor.WriteTime
}

// executed records the state in which the node executes a command.
func (b *boot) executed(e *facts.Execution) {
	b.latest = *e
	r := b.request(e.Client, e.Ordinal)
	if r == nil || b.ScriptSuspended() {
		return
	}
	if r.executions == 0 {
		r.executedAt = b.Clock
		b.checkUnsynced(r)
	}
	r.executions++
	r.changes = b.Changes
	r.suspected = ""
	r.delayed = false
	r.confirmers = nil
	if r.takeover {
		b.Takeover = true
	}
	if r.name() == "replicaof" {
		b.Replaces = true
	}
	if r.usesAll && b.IsReplica() && (r.name() == "sync" || r.name() == "exec") {
		r.usesData = false // a dump describes the node, and queued commands fail one by one
	}
	if strings.HasPrefix(r.name(), "fcall") || (r.usesData && strings.HasPrefix(r.name(), "function|")) {
		r.shows = b.librariesAt
	}
	if r.usesAll || r.name() == "wait" || r.name() == "waitaof" {
		r.shows = b.Writes.Last
	}
	for _, key := range r.keys {
		r.showsKeys = monitor.Later(r.showsKeys, b.Writes.Of(r.slot, key))
	}
	r.shows = monitor.Later(r.shows, r.showsKeys)
	b.recordCalled(r)
	if b.IsReplica() && r.usesData {
		r.shows.Record = 0 // the shard has committed it, whatever this node's log has
	}
	b.recordHiding(r, e)
	// Only the first execution must have a lease. The node also reports a blocking command as
	// executed when it times out, which it may do without one.
	if !r.usesData || r.executions > 1 || !b.Run.Reconfigures {
		return
	}
	if len(r.keys) > 0 && b.MayHaveLeft(r.slot, true) {
		r.stale = "the slot's target is ready and the migration can commit at any moment"
	}
	own := b.Shard()
	repl := b.Replication()
	switch {
	case own.Revision == 0:
	case own.Primary != b.ID():
		if _, open := b.State().OpenSlotOf(r.slot); len(r.keys) > 0 && open {
			r.stale = "it is a replica and the slot is migrating key by key"
		} else if b.showsData(r) && b.mustRefuseReads() {
			r.stale = "it is a replica whose data are incomplete or not committed"
		}
	case repl == nil || !repl.Serves():
		r.stale = "it does not serve yet"
	case b.Settings.ReadConsistency == settings.ReadQuorum:
		r.confirmers = repl.Shard().InSync
		r.stamp = b.Lease.Stamp
	default:
		if id, found := b.WithoutLease(repl.Shard().InSync, repl.Shard().Epoch); found {
			r.stale = "it has no lease from " + b.Run.NameOf(id)
		}
	}
}

// recordCalled records that the reply to a script reveals the last writes to its undeclared keys.
func (b *boot) recordCalled(r *request) {
	if r.called == nil || b.IsReplica() {
		return
	}
	slot := r.called.slot
	if b.Run.Databases > 0 {
		slot = 0 // that of database 0
	}
	for _, key := range r.called.keys {
		r.shows = monitor.Later(r.shows, b.Writes.Of(slot, key))
	}
}

// checkUnsynced checks that the node begins no write while its sync is overdue.
func (b *boot) checkUnsynced(r *request) {
	if r.spec == nil || !r.spec.Flags.Has(command.Write) || !b.SyncsEverySecond() {
		return
	}
	if !b.Excuses(spec.UnsyncedWrites) && b.SyncOverdue() {
		b.Failf("unsynced writes", "executes %s %q, although a record has been unsynced for %v", r.name(), r.keys, spec.MaxUnsyncedAge)
	}
}

// recordWrite records that the reply to a command reveals its mutation.
func (b *boot) recordWrite(w monitor.Write) {
	if r := b.request(w.Client, w.Ordinal); r != nil && !b.ScriptSuspended() {
		r.shows = w.Time
		r.wrote = r.wrote || !w.Time.Expired
	}
}

// recordSwap records that the reply to SWAPDB, or to its transaction or script, reveals the swap.
// So does a later read of any key.
func (b *boot) recordSwap(at monitor.WriteTime) {
	b.uncommitted.keys = append(b.uncommitted.keys, []byte("any key"))
	if r := b.request(b.latest.Client, b.latest.Ordinal); r != nil && !b.IsReplica() && !b.ScriptSuspended() {
		r.shows = at
		r.wrote = true
	}
}

// showsData reports whether a command at a replica reveals any of that node's data.
func (b *boot) showsData(r *request) bool {
	if len(r.keys) > 0 {
		return true
	}
	space := b.Space()
	return r.spec.UsesData() && space.Len()+len(space.Libraries()) > 0
}

// recordLibraries records a change of the function libraries. A full sync replaces them even if
// their bytes stay the same.
func (b *boot) recordLibraries() {
	if libraries := b.Space().Libraries(); !bytes.Equal(libraries, b.libraries) || b.Hit(marks.FullSyncErased) {
		b.libraries = bytes.Clone(libraries)
		b.librariesAt = monitor.WriteTime{}
		if b.Now.Term == b.Before.Term && !b.IsReplica() && !b.Driver.Loads() {
			b.librariesAt = b.firstWriteOfStep()
		}
	}
}

// mustRefuseReads reports whether a replica's data are incomplete, or have an entry that is not
// committed.
func (b *boot) mustRefuseReads() bool {
	repl := b.Replication()
	return repl == nil || repl.Incomplete() || (b.Trusted() && !b.IsCommitted(repl.Applied()))
}

// waive records the mutations for which replies need not wait.
func (b *boot) waive() {
	if last := b.Writes.Last.Count; b.unsynced == last && b.unreplicated == last {
		return
	}
	if !b.SyncsAlways() {
		b.unsynced = b.Writes.Last.Count
	}
	if b.Settings.ReplicationAck != settings.AckInSync || (b.Alone() && b.MinInSync() <= 1) {
		b.unreplicated = b.Writes.Last.Count
	}
}

// endsInTryAgain reports whether the last command of a transaction was refused with TRYAGAIN.
func endsInTryAgain(reply *resp.Value) bool {
	if len(reply.Array) == 0 {
		return false
	}
	last := &reply.Array[len(reply.Array)-1]
	return last.IsError() && bytes.HasPrefix(last.Str, []byte("TRYAGAIN "))
}

func (b *boot) checkReply(r *request, reply *resp.Value) {
	if r.name() == "exec" && r.usesAll && !r.wrote && endsInTryAgain(reply) {
		r.shows = r.showsKeys // a refused FLUSHALL shows no other key
	}
	switch name := r.name(); {
	case reply.IsError() && bytes.HasPrefix(reply.Str, []byte("ASK ")):
		b.checkAsk(r)
	// A blocked XREADGROUP has recorded its consumer, which a later error does not acknowledge.
	case reply.IsError() && name == "xreadgroup":
	case r.executions == 0, reply.IsError() && !r.wrote, name == "exec" && reply.Kind == resp.KindNull:
	case name == "wait" && reply.Kind == resp.KindInteger:
		b.checkWait(r, reply.Int, false)
	case name == "waitaof" && len(reply.Array) == 2:
		b.checkWait(r, reply.Array[1].Int, true)
		if reply.Array[0].Int > 0 && r.changes == b.Changes && !(b.LogOpen() && b.keptOnDisk(r.shows)) {
			b.Failf("wait", "answered WAITAOF, but its disk has not synced the earlier writes")
		}
	case name == "cluster|reset":
		if keys := b.Space().Visible(); keys > 0 {
			b.Failf("reset", "answered CLUSTER RESET with OK and left the cluster with %d keys", keys)
		}
	case r.stale != "":
		b.Failf("fresh reply", "executed %s %q, although %s", name, r.keys, r.stale)
	case r.usesData:
		b.checkShown(r)
		b.checkHidden(r)
		b.checkConfirmed(r)
	case r.called != nil:
		b.checkShown(r)
	}
}

// keptOnDisk is like OnDisk, but accepts a mutation that was not logged or precedes the log's
// latest gap. The node may have decided on its reply before that gap.
func (b *boot) keptOnDisk(w monitor.WriteTime) bool {
	hadGap := w.Count > 0 && (w.Record == 0 || w.Gaps != b.Disk.Log.Gaps)
	return b.ExcusesUnder(spec.SyncedReply, spec.LogGap.If(hadGap)) || w.Count == 0 || b.OnDisk(w)
}

// logHas reports whether the data log has accepted a mutation, or is given it in this step. The
// driver drops the step's replies if the log then rejects it.
func (b *boot) logHas(w monitor.WriteTime) bool {
	if b.Disk.Failed {
		// The log rejected a record, was reopened, and found that record on disk after all. It then
		// counts as synced, although Disk.Accepted does not include it.
		return w.Count <= b.Disk.Accepted || w.Record <= b.Disk.Log.Synced.Record
	}
	return w.Record <= b.Disk.Log.Written.Record || b.Driver.LogFailed(core.DataLog)
}

// checkShown checks that the last write that a reply reveals is committed. (R3)
func (b *boot) checkShown(r *request) {
	w, log := r.shows, b.Disk.Log
	if w.Record > 0 && b.LogOpen() && w.Gaps == log.Gaps {
		if w.Count > b.unsynced && log.Synced.Record < w.Record {
			b.Failf("committed reply",
				"answered %s %q under appendfsync always, but has synced record %d and the last write is in %d or later",
				r.name(), r.keys, log.Synced.Record, w.Record)
		} else if !b.logHas(w) && r.name() != "sync" { // a dump describes the node
			b.Failf("committed reply", "answered %s %q, but its data log has not accepted the last write",
				r.name(), r.keys)
		}
	}
	ofEarlierTerm := w.Term != b.Now.Term && b.Now.Term > 0
	if w.Count <= b.unreplicated || (!r.wrote && (b.Alone() || ofEarlierTerm)) {
		return
	}
	short := w.Term == b.Now.Term && w.Entry.Number > b.shortFrom && w.Entry.Number <= b.shortTo
	tooFewCopies := w.Entry.Epoch == 0 || short
	if tooFewCopies && r.wrote && b.MinInSync() > 1 && r.changes == b.Changes {
		b.Failf("committed reply", "answered %s %q without a replica, but min-in-sync is %d",
			r.name(), r.keys, b.MinInSync())
	} else if !b.History.Committed(w.Entry) {
		b.Failf("committed reply", "answered %s %q, but the last write, in entry %v, is not committed",
			r.name(), r.keys, w.Entry)
	}
}

// checkConfirmed checks a read under read-consistency quorum.
func (b *boot) checkConfirmed(r *request) {
	if r.wrote || r.changes != b.Changes {
		return
	}
	for _, id := range r.confirmers {
		stamp := max(b.Peer(id, b.Now.Shard.Epoch).Stamp, b.Peer(id, b.Before.Shard.Epoch).Stamp)
		if stamp <= r.stamp && id != b.ID() && slices.Contains(b.Now.Shard.InSync, id) &&
			slices.Contains(b.Before.Shard.InSync, id) {
			b.Failf("fresh reply", "answered %s %q under read-consistency quorum, but %s has answered no beacon since the read",
				r.name(), r.keys, b.Run.NameOf(id))
		}
	}
}

// checkWait checks the number of replicas that WAIT or WAITAOF has returned.
func (b *boot) checkWait(r *request, count int64, synced bool) {
	if r.shows.Entry.Epoch == 0 || !b.Trusted() {
		return
	}
	var have []wire.NodeID
	for _, p := range b.Peers {
		number := p.Applied
		if synced {
			number = p.Synced
		}
		if b.History.Contains(replication.Position{Epoch: p.Epoch, Number: number}, r.shows.Entry) &&
			!slices.Contains(have, p.ID) {
			have = append(have, p.ID)
		}
	}
	if count > int64(len(have)) {
		b.Failf("wait", "answered %s with %d replicas, but only %d have confirmed entry %v",
			r.name(), count, len(have), r.shows.Entry)
	}
}
