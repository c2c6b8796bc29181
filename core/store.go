package core

import (
	"time"

	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file connects Node to package shard, which persists and replicates the keys.

// ErrDataLost is the cause of a Stop: the data log is not the one that the node wrote, or lacks
// records that were on disk. Test with errors.Is.
var ErrDataLost = shard.ErrDataLost

// ErrBootReused is the cause of a Stop: the node is in a replicated shard, and the cluster has
// already seen its boot number, so the directory is an older copy. The node has logged a boot
// number that was never used. The driver should sync the node log and start the node again, which
// then counts its data as possibly incomplete. Test with errors.Is.
var ErrBootReused = shard.ErrBootReused

// BusySignal tells the other members of a shard that a node is alive while one of its Steps takes
// long. A driver sends its Datagrams from another thread, every Interval, once a Step and its
// effects have taken longer than Interval, and until they have taken Limit.
type BusySignal = shardhost.BusySignal

// storeHost adapts Node to shard.Host.
type storeHost struct{ node *Node }

// Apply implements shard.Host.
func (h storeHost) Apply(mutation *keyspace.Mutation) {
	if ctx := &h.node.context; ctx.Events != nil && h.node.store.AppliesWrite(mutation.Slot) {
		ctx.Wall = h.node.at.Wall
		ctx.Events.RecordReplicated(mutation)
		defer ctx.Events.Publish()
	}
	h.node.Apply(mutation)
	switch mutation.Kind {
	case keyspace.SetLibraries, keyspace.PutLibrary, keyspace.DeleteLibrary:
		h.node.scripts.ForgetFunctions()
	case keyspace.SetFloor:
		h.node.expiry.followFloor()
	}
}

// StatusChanged implements shard.Host.
func (h storeHost) StatusChanged(old shard.Status) {
	n, status := h.node, h.node.store.Status
	n.updateGates()
	if old.Loading && !status.Loading {
		// WATCH has taken the keys that were not loaded yet for absent, and would miss their deletion.
		n.sessions.Disowned(func(name string) bool {
			_, exists := n.space.Peek(n.space.Locate(name))
			return exists
		})
	}
	if old.Recovering && !status.Recovering {
		n.scripts.ReceiveDeferredLibraries()
		n.reshard.Follow()
	}
	if old.LeaseTimedOut != status.LeaseTimedOut {
		if status.LeaseTimedOut && n.space.Standalone() { // another node may be the primary by now
			n.closeApplications()
		}
		n.updateServing()
	}
}

// Persisted implements shard.Host.
func (h storeHost) Persisted() {
	h.node.saves.Persisted()
	if len(h.node.out.Waiting()) > 0 {
		h.node.clients.ReleaseReplies()
	}
	h.node.publisher.Release()
}

// Abandon implements shard.Host. It sends no error, because the commands were executed, and clients
// retry automatically after errors such as MOVED.
func (h storeHost) Abandon(termEnded bool) {
	n := h.node
	n.clients.CloseWaiting(n.store.Log().Awaits)
	if termEnded {
		n.publisher.DropHeld()
	}
}

// Renumber implements shard.Host.
func (h storeHost) Renumber(position func(old uint64) uint64) {
	n := h.node
	for _, c := range n.clients.ByID {
		if c != nil {
			c.Out.Renumber(position)
		}
	}
	n.publisher.Renumber(position)
}

// LogRestarted implements shard.Host.
func (h storeHost) LogRestarted(last uint64) {
	h.node.saves.LogRestarted(last)
	h.node.migration.LogEndsAt(last)
}

// LogClosed implements shard.Host.
func (h storeHost) LogClosed() {
	n := h.node
	n.saves.Fail(command.ErrNoLog)
	if !n.store.Log().TakesMutations() { // otherwise the positions still stand for the replicas
		n.migration.LogEndsAt(0)
	}
	for _, c := range n.clients.ByID {
		if c != nil && !n.store.Log().Awaits(c.Out.Until) {
			c.Out.Until = 0 // the next log may be shorter
		}
	}
}

// CopiesChanged implements shard.Host.
func (h storeHost) CopiesChanged() { h.node.updateUsableSlots() }

// loadData replays the next records of the data log. An unreadable log stops the node.
func (n *Node) loadData(e *DataRecords) {
	if !n.Loading() {
		panic("core: DataRecords after loading has ended")
	}
	n.info.Load.Read = e.Read
	n.info.Load.Size = e.Size
	err := n.store.Replay(e.First, e.Records, e.Kept)
	if err == nil && e.End {
		err = n.store.Open(e.Last, func() error {
			n.info.Load.Keys = n.space.Len()
			n.saves.Loaded(n.space.Len())
			if len(n.space.Libraries()) == 0 {
				return nil
			}
			return n.scripts.LoadLibraries()
		})
	}
	if err != nil {
		n.at.Emit(Effect{Kind: Stop, Err: err})
	} else if e.End {
		n.scripts.ReceiveDeferredLibraries()
		n.reshard.Follow()
		n.expiry.schedule()
	}
}

func (n *Node) logPersisted(e *Persisted) {
	if e.Log == DataLog {
		n.store.Persisted(e.Position, e.Written)
	} else if n.cluster.Persisted(e.Position) {
		n.store.LinkLogs()
		n.clients.ReleaseReplies()
	}
}

func (n *Node) logFailed(e *LogFailed) {
	if e.Unanswered != nil {
		for _, id := range *e.Unanswered {
			if c := n.clients.Get(id); c != nil {
				n.clients.Close(c)
			}
		}
	}
	if e.Log != DataLog {
		n.cluster.LogFailed(e.Reason)
	} else if n.store.Log().IsOpen() {
		n.saves.Fail(command.LogFailed(e.Reason))
		n.store.Failed(e.Reason)
	}
}

func (n *Node) logReopened(e *LogReopened) {
	if e.Log != DataLog {
		n.cluster.LogReopened(e.Position)
	} else if n.store.Reopened(e.Position) {
		n.expiry.schedule()
	}
}

// Loading reports whether the node is still loading its data. Loading ends with the last
// DataRecords.
func (n *Node) Loading() bool { return n.store.Status.Loading }

// DataLog returns the node's data log. The caller must not modify it.
func (n *Node) DataLog() *datalog.Log { return n.store.Log() }

// HasHadDataLog reports whether the node kept a data log when it last ran. If so, it must not start
// with keys from another source.
func (n *Node) HasHadDataLog() bool { return n.store.HasHadDataLog() }

// Outdated reports whether a restart would load old data, because CONFIG SET turned appendonly on
// and not all keys are written yet. A clean shutdown waits until it is false.
func (n *Node) Outdated() bool { return n.store.Outdated() }

// Withholds reports whether some writes have not been replicated yet, because they belong to a
// suspended script.
func (n *Node) Withholds() bool { return n.store.Log().HasUnsent() }

// Replication returns the replication machine, or nil if the shard has never had another member.
// The caller must not modify it.
func (n *Node) Replication() *replication.Machine { return n.store.Replication() }

// HoldsLease reports whether the node is the primary of a replicated shard and relies on a lease
// that is valid at now.
func (n *Node) HoldsLease(now time.Duration) bool { return n.store.Lease.Valid(now) }

// BusySignal returns what the driver sends if the next Step takes long, or nil if the shard has no
// other member. It returns the same pointer until the signal may have changed.
func (n *Node) BusySignal() *BusySignal { return n.store.Duties.BusySignal() }

// BusySignalSent tells the node, between two steps, that the driver has sent its BusySignal. The node
// otherwise cannot tell a long step from a machine that has stopped.
func (n *Node) BusySignalSent() { n.store.Duties.OnBusySignalSent() }

// Rewrite implements command.Server.
func (n commandHost) Rewrite() error { return n.store.Rewriter.Request() }

// FailOver implements command.Replicator.
func (n commandHost) FailOver(mode command.Failover) error { return n.store.Failovers.Begin(mode) }

// Copies implements command.Replicator.
func (n commandHost) Copies() command.ReplicationStatus { return n.store.Replicas() }

// AwaitReceipts implements command.Server.
func (n commandHost) AwaitReceipts(ctx *command.Context, wanted command.Acks) {
	if reply, complete := n.store.Acks.Reply(wanted); complete || ctx.InTransaction {
		ctx.Reply.Raw(reply)
		return
	}
	c := n.clients.Current
	n.store.Acks.Await(wanted, n.clients.AnswerLater(), func() bool { return c.Closed })
}
