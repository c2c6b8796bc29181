package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
)

// ackWaits owns WAIT and WAITAOF, which wait until all earlier writes have reached replicas or
// disks.
type ackWaits struct {
	waits []ackWait
	// syncing is the position that a replica reports to its primary once the record is synced. Its
	// record is 0 if there is nothing to report.
	syncing logPosition

	at       *step.Current
	settings *settings.Settings
	data     *dataLog
	dirty    *dirtyFlags
	repl     *replicationState
}

// ackWait is a client in WAIT or WAITAOF.
type ackWait struct {
	command.Acks
	client *client
	reply  *replies.Reply
	// position is the end of the data log when the command ran, and number the corresponding
	// replication entry. number is valid once numbered is set, by the end of the step at the
	// latest.
	position, number uint64
	numbered         bool
	deadline         time.Duration
}

// AwaitReceipts implements command.Server.
func (n *Node) AwaitReceipts(ctx *command.Context, wanted command.Acks) {
	w := ackWait{Acks: wanted, client: n.current, position: n.data.log.Last(), deadline: Never}
	n.acks.number(&w)
	if reply, complete := n.acks.replyFor(&w); complete || ctx.InTransaction {
		ctx.Reply.Raw(reply)
		return
	}
	if wanted.Timeout > 0 && wanted.Timeout < int64((Never-n.at.Now)/time.Millisecond) {
		w.deadline = n.at.Now + time.Duration(wanted.Timeout)*time.Millisecond
	}
	w.reply = n.answerLater()
	n.acks.waits, n.dirty.cluster = append(n.acks.waits, w), true
	if wanted.Local {
		n.data.syncSoon()
	}
}

// number sets the entry that a client waits for, once all earlier writes have an entry.
func (a *ackWaits) number(w *ackWait) {
	if !w.numbered && a.repl.machine != nil && !a.data.log.HasUnsent() {
		w.number, w.numbered = a.repl.machine.End().Number, true
	}
}

// replyFor returns the reply that a client would get now, and whether it can stop waiting. A client
// does not wait for replicas that are out of sync.
func (a *ackWaits) replyFor(w *ackWait) (reply []byte, complete bool) {
	local := a.data.log.IsOpen() && !a.data.hasGap() && w.position <= a.data.synced
	replicas, coming := 0, a.repl.machine != nil && a.repl.isPrimary && !a.repl.leaseTimedOut
	if w.numbered && a.repl.isPrimary {
		have, synced := a.repl.machine.Acks(w.number)
		if replicas = have; w.Disks {
			replicas = synced
		}
		coming = coming && a.repl.machine.Lags(w.number, w.Disks)
	}
	return w.Reply(local, replicas), (local || !w.Local) && (int64(replicas) >= w.Replicas || !coming)
}

// answer replies to the clients that have enough acks or have timed out.
func (a *ackWaits) answer() {
	a.waits = slices.DeleteFunc(a.waits, func(w ackWait) bool {
		reply, complete := a.replyFor(&w)
		switch {
		case w.client.closed:
			return true
		case w.Local && !a.settings.AppendOnly:
			reply = command.OutcomeReply(command.ErrWaitNoLog)
		case !complete && w.deadline > a.at.Now:
			return false
		}
		w.reply.Answer(reply, 0)
		a.dirty.replies = true
		return true
	})
}

// abandon stops waiting for replicas, because the next primary may reuse the entry numbers.
func (a *ackWaits) abandon() {
	for i := range a.waits {
		w := &a.waits[i]
		w.Replicas, w.number, w.numbered = 0, ^uint64(0), true
	}
}

// deadline returns when the first client times out, or Never.
func (a *ackWaits) deadline() time.Duration {
	deadline := Never
	for i := range a.waits {
		deadline = min(deadline, a.waits[i].deadline)
	}
	return deadline
}

// request asks the replicas for the acks that clients wait for. It runs after the step's writes
// were replicated.
func (a *ackWaits) request() {
	wanted, applied := uint64(0), false
	for i := range a.waits {
		w := &a.waits[i]
		if !w.numbered {
			a.number(w)
			a.dirty.wakeNow = a.dirty.wakeNow || w.numbered // the wait may be complete already
		}
		if w.numbered && w.Disks && w.Replicas > 0 {
			wanted = max(wanted, w.number)
		}
		applied = applied || !w.Disks
	}
	a.repl.machine.WantSynced(wanted)
	a.repl.machine.WantApplied(applied)
}

// reportSynced runs on a replica. It syncs the data log if the primary asks, and reports when that
// is done.
func (a *ackWaits) reportSynced() {
	if !a.data.log.IsOpen() || a.data.hasGap() {
		return
	}
	if a.syncing.record > 0 && a.syncing.record <= a.data.synced {
		a.repl.machine.Synced(a.syncing.at)
		a.syncing = logPosition{}
	}
	at, wanted := a.repl.machine.SyncWanted()
	if !wanted || a.syncing.record > 0 {
		return
	}
	if a.data.allSynced() {
		a.repl.machine.Synced(at)
		return
	}
	a.syncing = logPosition{a.data.log.Last(), at}
	a.data.syncSoon()
}
