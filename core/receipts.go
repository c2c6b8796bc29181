package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
)

// receipts is about clients that want to know where all that was written so far has arrived: at replicas (WAIT), or on disks (WAITAOF).
type receipts struct {
	receiptWaits []receiptWait
	// syncing is, on a replica, what its primary is told once the disk has a record. Its record is 0 if there is nothing.
	syncing markedPosition
}

// ackWait is a client in WAIT or WAITAOF.
type receiptWait struct {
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
	w := receiptWait{Receipts: wanted, client: n.current, position: n.journal.Last(), deadline: Never}
	n.number(&w)
	if reply, complete := n.receiptsOf(&w); complete || ctx.InTransaction {
		ctx.Reply.Raw(reply)
		return
	}
	if wanted.Timeout > 0 && wanted.Timeout < int64((Never-n.at.Now)/time.Millisecond) {
		w.deadline = n.at.Now + time.Duration(wanted.Timeout)*time.Millisecond
	}
	w.reply = n.answerLater()
	n.receiptWaits, n.stirred = append(n.receiptWaits, w), true
	if wanted.Local {
		n.sync()
	}
}

// number sets the entry that a client waits for, once all earlier writes have an entry.
func (n *Node) number(w *receiptWait) {
	if !w.numbered && n.copies != nil && !n.journal.Withholds() {
		w.number, w.numbered = n.copies.End().Number, true
	}
}

// replyFor returns the reply that a client would get now, and whether it can stop waiting. A client
// does not wait for replicas that are out of sync.
func (n *Node) receiptsOf(w *receiptWait) (reply []byte, complete bool) {
	local := n.journal.IsOpen() && !n.lacksData() && w.position <= n.synced
	replicas, coming := 0, n.copies != nil && n.office && !n.lapsed
	if w.numbered && n.office {
		have, synced := n.copies.Receipts(w.number)
		if replicas = have; w.Disks {
			replicas = synced
		}
		coming = coming && n.copies.Lags(w.number, w.Disks)
	}
	return w.Reply(local, replicas), (local || !w.Local) && (int64(replicas) >= w.Replicas || !coming)
}

// answer replies to the clients that have enough acks or have timed out.
func (n *Node) answerReceipts() {
	n.receiptWaits = slices.DeleteFunc(n.receiptWaits, func(w receiptWait) bool {
		reply, complete := n.receiptsOf(&w)
		switch {
		case w.client.closed:
			return true
		case w.Local && !n.settings.AppendOnly:
			reply = command.OutcomeReply(command.ErrWaitNoLog)
		case !complete && w.deadline > n.at.Now:
			return false
		}
		w.reply.Answer(reply, 0)
		n.relaxed = true
		return true
	})
}

// abandon stops waiting for replicas, because the next primary may reuse the entry numbers.
func (n *Node) abandonReceipts() {
	for i := range n.receiptWaits {
		w := &n.receiptWaits[i]
		w.Replicas, w.number, w.numbered = 0, ^uint64(0), true
	}
}

// deadline returns when the first client times out, or Never.
func (n *Node) receiptsDeadline() time.Duration {
	deadline := Never
	for i := range n.receiptWaits {
		deadline = min(deadline, n.receiptWaits[i].deadline)
	}
	return deadline
}

// request asks the replicas for the acks that clients wait for. It runs after the step's writes
// were replicated.
func (n *Node) askForReceipts() {
	wanted, applied := uint64(0), false
	for i := range n.receiptWaits {
		w := &n.receiptWaits[i]
		if !w.numbered {
			n.number(w)
			n.restless = n.restless || w.numbered // the wait may be complete already
		}
		if w.numbered && w.Disks && w.Replicas > 0 {
			wanted = max(wanted, w.number)
		}
		applied = applied || !w.Disks
	}
	n.copies.WantSynced(wanted)
	n.copies.WantApplied(applied)
}

// reportSynced runs on a replica. It syncs the data log if the primary asks, and reports when that
// is done.
func (n *Node) giveReceipt() {
	if !n.journal.IsOpen() || n.lacksData() {
		return
	}
	if n.syncing.record > 0 && n.syncing.record <= n.synced {
		n.copies.Synced(n.syncing.at)
		n.syncing = markedPosition{}
	}
	at, wanted := n.copies.SyncWanted()
	if !wanted || n.syncing.record > 0 {
		return
	}
	if n.isSaved() {
		n.copies.Synced(at)
		return
	}
	n.syncing = markedPosition{n.journal.Last(), at}
	n.sync()
}
