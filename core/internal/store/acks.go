package store

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/step"
)

// ackWaits owns WAIT and WAITAOF, which wait until all earlier writes have reached replicas or
// disks.
type ackWaits struct {
	waits []ackWait
	// syncing is the position that a replica reports to its primary once the record is synced. Its
	// record is 0 if there is nothing to report.
	syncing logPosition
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

// Acks returns the reply that WAIT or WAITAOF would get now, and whether it need not wait.
func (s *Store) Acks(wanted command.Acks) (reply []byte, complete bool) {
	w := s.newAckWait(wanted)
	return s.ackReply(&w)
}

// AwaitAcks fills in reply once the writes so far have the wanted acks, or at the timeout. gone
// reports whether the client has disconnected.
func (s *Store) AwaitAcks(wanted command.Acks, reply *replies.Reply, gone func() bool) {
	w := s.newAckWait(wanted)
	w.reply, w.gone = reply, gone
	if wanted.Timeout > 0 && wanted.Timeout < int64((step.Never-s.at.Now)/time.Millisecond) {
		w.deadline = s.at.Now + time.Duration(wanted.Timeout)*time.Millisecond
	}
	s.acks.waits, s.dirty.Cluster = append(s.acks.waits, w), true
	if wanted.Local {
		s.SyncSoon()
	}
}

func (s *Store) newAckWait(wanted command.Acks) ackWait {
	w := ackWait{Acks: wanted, position: s.log.Last(), deadline: step.Never}
	s.numberAckWait(&w)
	return w
}

// numberAckWait sets the entry that a client waits for, once all earlier writes have an entry.
func (s *Store) numberAckWait(w *ackWait) {
	if !w.numbered && s.machine != nil && !s.log.HasUnsent() {
		w.number, w.numbered = s.machine.End().Number, true
	}
}

// ackReply returns the reply that a client would get now, and whether it can stop waiting. A client
// does not wait for replicas that are out of sync.
func (s *Store) ackReply(w *ackWait) (reply []byte, complete bool) {
	local := s.log.IsOpen() && !s.HasGap() && w.position <= s.synced
	replicas, coming := 0, s.machine != nil && s.Status.Primary && !s.Status.LeaseTimedOut
	if w.numbered && s.Status.Primary {
		have, synced := s.machine.Acks(w.number)
		if replicas = have; w.Disks {
			replicas = synced
		}
		coming = coming && s.machine.Lags(w.number, w.Disks)
	}
	return w.Reply(local, replicas), (local || !w.Local) && (int64(replicas) >= w.Replicas || !coming)
}

// AnswerAcks replies to the clients that have enough acks or have timed out.
func (s *Store) AnswerAcks() {
	s.acks.waits = slices.DeleteFunc(s.acks.waits, func(w ackWait) bool {
		reply, complete := s.ackReply(&w)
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

// abandonAcks stops waiting for replicas, because the next primary may reuse the entry numbers.
func (s *Store) abandonAcks() {
	for i := range s.acks.waits {
		w := &s.acks.waits[i]
		w.Replicas, w.number, w.numbered = 0, ^uint64(0), true
	}
}

// AcksDeadline returns when the first client times out, or Never.
func (s *Store) AcksDeadline() time.Duration {
	deadline := step.Never
	for i := range s.acks.waits {
		deadline = min(deadline, s.acks.waits[i].deadline)
	}
	return deadline
}

// requestAcks asks the replicas for the acks that clients wait for. It runs after the step's writes
// were replicated.
func (s *Store) requestAcks() {
	wanted, applied := uint64(0), false
	for i := range s.acks.waits {
		w := &s.acks.waits[i]
		if !w.numbered {
			s.numberAckWait(w)
			s.dirty.WakeNow = s.dirty.WakeNow || w.numbered // the wait may be complete already
		}
		if w.numbered && w.Disks && w.Replicas > 0 {
			wanted = max(wanted, w.number)
		}
		applied = applied || !w.Disks
	}
	s.machine.WantSynced(wanted)
	s.machine.WantApplied(applied)
}

// reportSynced runs on a replica. It syncs the data log if the primary asks, and reports when that
// is done.
func (s *Store) reportSynced() {
	if !s.log.IsOpen() || s.HasGap() {
		return
	}
	if s.acks.syncing.record > 0 && s.acks.syncing.record <= s.synced {
		s.machine.Synced(s.acks.syncing.at)
		s.acks.syncing = logPosition{}
	}
	at, wanted := s.machine.SyncWanted()
	if !wanted || s.acks.syncing.record > 0 {
		return
	}
	if s.AllSynced() {
		s.machine.Synced(at)
		return
	}
	s.acks.syncing = logPosition{s.log.Last(), at}
	s.SyncSoon()
}
