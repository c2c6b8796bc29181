package shard

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/replies"
)

// AckWaits owns WAIT and WAITAOF, which wait until all earlier writes have reached replicas or
// disks.
type AckWaits struct {
	waits []ackWait
	// syncing is the position that a replica reports to its primary once the record is synced. Its
	// record is 0 if there is nothing to report.
	syncing logPosition
	// offered is the end of the log that a replica has last reported to a restarted primary.
	offered logPosition
	store   *Store
}

// ackWait is a client in WAIT or WAITAOF.
type ackWait struct {
	command.Acks
	// gone reports whether the client has disconnected.
	gone  func() bool
	reply *replies.Reply
	// position is the end of the data log when the command ran, and number the corresponding
	// replication entry. number is valid once numbered is set, by the end of the step at the
	// latest.
	position, number uint64
	numbered         bool
	deadline         time.Duration
}

// Reply returns the reply that WAIT or WAITAOF would get now, and whether it need not wait.
func (a *AckWaits) Reply(wanted command.Acks) (reply []byte, complete bool) {
	w := a.newWait(wanted)
	return a.replyTo(&w)
}

// Await fills in reply once the writes so far have the wanted acks, or at the timeout. gone
// reports whether the client has disconnected.
func (a *AckWaits) Await(wanted command.Acks, reply *replies.Reply, gone func() bool) {
	s := a.store
	w := a.newWait(wanted)
	w.reply = reply
	w.gone = gone
	if wanted.Timeout > 0 && wanted.Timeout < int64((step.Never-s.at.Now)/time.Millisecond) {
		w.deadline = s.at.Now + time.Duration(wanted.Timeout)*time.Millisecond
	}
	a.waits = append(a.waits, w)
	s.dirty.Cluster = true
	if wanted.Local {
		s.SyncSoon()
	}
}

func (a *AckWaits) newWait(wanted command.Acks) ackWait {
	s := a.store
	w := ackWait{Acks: wanted, position: s.log.Last(), deadline: step.Never}
	a.number(&w)
	return w
}

// number sets the entry that a client waits for, once all earlier writes have an entry.
func (a *AckWaits) number(w *ackWait) {
	s := a.store
	if !w.numbered && s.machine != nil && !s.log.HasUnsent() {
		w.number = s.machine.End().Number
		w.numbered = true
	}
}

// replyTo returns the reply that a client would get now, and whether it can stop waiting. A client
// does not wait for replicas that are out of sync.
func (a *AckWaits) replyTo(w *ackWait) (reply []byte, complete bool) {
	s := a.store
	local := s.log.IsOpen() && !s.HasGap() && w.position <= s.synced
	replicas, coming := 0, s.machine != nil && s.Status.Primary && !s.Status.LeaseTimedOut
	if w.numbered && s.Status.Primary {
		have, synced := s.machine.Acks(w.number)
		replicas = have
		if w.Disks {
			replicas = synced
		}
		coming = coming && s.machine.Lags(w.number, w.Disks)
	}
	localDone := local || !w.Local
	replicasDone := int64(replicas) >= w.Replicas || !coming
	return w.Reply(local, replicas), localDone && replicasDone
}

// Answer replies to the clients that have enough acks or have timed out.
func (a *AckWaits) Answer() {
	s := a.store
	a.waits = slices.DeleteFunc(a.waits, func(w ackWait) bool {
		reply, complete := a.replyTo(&w)
		switch {
		case w.gone():
			return true
		case w.Local && !s.settings.AppendOnly:
			reply = command.OutcomeReply(command.ErrWaitNoLog)
		case !complete && w.deadline > s.at.Now:
			return false
		}
		w.reply.Answer(reply, 0)
		return true
	})
}

// abandon stops waiting for replicas, because the next primary may reuse the entry numbers.
func (a *AckWaits) abandon() {
	for i := range a.waits {
		w := &a.waits[i]
		w.Replicas = 0
		w.number = ^uint64(0)
		w.numbered = true
	}
}

// clamp lowers the awaited positions to the end of a data log that continues from an earlier one.
func (a *AckWaits) clamp(last uint64) {
	for i := range a.waits {
		a.waits[i].position = min(a.waits[i].position, last)
	}
}

// Deadline returns when the first client times out, or Never.
func (a *AckWaits) Deadline() time.Duration {
	deadline := step.Never
	for i := range a.waits {
		deadline = min(deadline, a.waits[i].deadline)
	}
	return deadline
}

// request asks the replicas for the acks that clients wait for. It runs after the step's writes
// were replicated.
func (a *AckWaits) request() {
	s := a.store
	wanted, applied := uint64(0), false
	for i := range a.waits {
		w := &a.waits[i]
		if !w.numbered {
			a.number(w)
			s.dirty.WakeNow = s.dirty.WakeNow || w.numbered // the wait may be complete already
		}
		if w.numbered && w.Disks && w.Replicas > 0 {
			wanted = max(wanted, w.number)
		}
		applied = applied || !w.Disks
	}
	secured := s.Securer.advance()
	s.machine.WantAcks(replication.AckRequest{Applied: applied, Synced: wanted, Secured: secured, SecuresMore: s.Securer.hasUnasked()})
}

// reportSynced runs on a replica. It syncs the data log if the primary asks, and reports when that
// is done.
func (a *AckWaits) reportSynced() {
	s := a.store
	if s.machine.AnswerUrgentSync(s.log.IsOpen()) {
		s.SyncNow()
	}
	if !s.log.IsOpen() || s.HasGap() {
		return
	}
	if a.syncing.record > 0 && a.syncing.record <= s.synced {
		s.machine.Synced(a.syncing.at)
		a.syncing = logPosition{}
	}
	at, wanted := s.machine.SyncWanted()
	if !wanted || a.syncing.record > 0 {
		return
	}
	if s.AllSynced() {
		s.machine.Synced(at)
		return
	}
	a.syncing = logPosition{s.log.Last(), at}
	s.SyncSoon()
}

// syncLog implements replication.Start.SyncLog. It ignores the records after the last entry, because
// a rewrite may keep adding them.
func (a *AckWaits) syncLog() (synced bool) {
	s := a.store
	if !s.log.IsOpen() {
		return true
	}
	if end := s.machine.End(); end != a.offered.at || s.log.Last() < a.offered.record {
		a.offered = logPosition{s.log.Last(), end}
	}
	synced = a.offered.record <= s.synced && !s.HasGap() && s.integrity.contents == contentsComplete
	if !synced && !s.integrity.failed() {
		s.SyncNow()
	}
	return synced
}
