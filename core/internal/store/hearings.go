package store

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/hearing"
)

// This file carries the messages of package hearing. Every node answers calls, also one that has no
// replica or is loading its keys.
//
//	call    4 (1), stamp, 1 (1), when the hearing began              in a datagram
//	answer  5 (1), stamp, 1 (1), then for each member: ID, delay     in a datagram
//	probe   6 (1), 0 (2), 1 (1), stamp, padding                      on a stream
//	echo    7 (1), the rest of the probe                             on a stream
//
// Times are uvarints of nanoseconds. The messages need no format level beyond 8, because release 0.5.0
// ignores what follows the stamp of a call, and takes a probe for a part that is out of sequence. Its
// own calls and answers have only zeros after the stamp. So that a voter recognizes it, each probe
// comes with a call that has a 2 after the stamp, which later releases ignore.

// What follows the stamp of a call or an answer.
const (
	plainCall byte = iota
	hearingCall
	probeCall
)

const (
	probeHeader = "\x00\x00\x01"
	// probeBytes fills several packets, because a bad network may lose only full-sized ones.
	probeBytes = 4 << 10
	// beatsPerLease is that of package replication.
	beatsPerLease = 5
)

// isHearing reports whether a payload is one of these messages. reliable is set if it came on a stream.
func isHearing(payload []byte, reliable bool) bool {
	switch {
	case len(payload) == 0:
		return false
	case reliable:
		return payload[0] == probeMessage || payload[0] == echoMessage
	}
	return payload[0] == callMessage || payload[0] == answerMessage
}

// beginFrame resets the frame to a kind and a stamp.
func (l *Links) beginFrame(kind byte, stamp time.Duration) {
	l.frame = wire.AppendUvarint(append(l.frame[:0], kind), uint64(stamp))
}

func (l *Links) sendFrameInDatagram(to wire.NodeID) {
	for _, datagram := range l.cluster.PrepareDatagrams(nil, to, wire.KindReplication, l.frame) {
		l.counters.Bus.DatagramsSent++
		l.at.Emit(datagram)
	}
}

// call implements replication.Start.Call.
func (l *Links) call(to wire.NodeID, stamp uint64) {
	l.beginFrame(callMessage, time.Duration(stamp))
	l.frame = wire.AppendUvarint(append(l.frame, hearingCall), uint64(l.machine.HearingBegan()))
	l.sendFrameInDatagram(to)
}

// Probe implements hearing.Prober. A voter that is itself a member can thus admit its fault.
func (l *Links) Probe(member wire.NodeID) {
	if member == l.cluster.ID() {
		if l.answersProbes() {
			l.witness.Answered(l.at.Now, member, l.at.Now)
		}
		return
	}
	l.frame = wire.AppendUvarint(append(append(l.frame[:0], probeMessage), probeHeader...), uint64(l.at.Now))
	l.frame = append(l.frame, make([]byte, l.at.Scale.Of(probeBytes))...)
	l.cluster.SendApart(member, wire.KindReplication, l.frame)
	l.beginFrame(callMessage, l.at.Now)
	l.frame = append(l.frame, probeCall)
	l.sendFrameInDatagram(member)
}

// Redial implements hearing.Prober.
func (l *Links) Redial(member wire.NodeID) { l.cluster.RedialApart(member) }

func (l *Links) answersProbes() bool { return l.machine != nil && l.machine.AnswersProbes() }

// receiveHearing handles a message for which isHearing is true. The error is a *wire.Error.
func (l *Links) receiveHearing(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	kind := reader.Uint8()
	if kind >= probeMessage {
		reader.Bytes(len(probeHeader))
	}
	stamp, form := time.Duration(reader.Uvarint()), plainCall
	if reader.Len() > 0 {
		form = reader.Uint8()
	}
	switch {
	case reader.Err() != nil:
	case kind == callMessage:
		l.answerCall(envelope, stamp, form, &reader)
	case kind == answerMessage:
		return l.receiveAnswer(envelope, stamp, form, envelope.Payload[len(envelope.Payload)-reader.Len():])
	case kind == echoMessage:
		l.witness.Answered(l.at.Now, envelope.Sender, stamp)
	case l.answersProbes():
		l.frame = append(append(l.frame[:0], echoMessage), envelope.Payload[1:]...)
		l.cluster.ReplyApart(wire.KindReplication, l.frame)
	default:
		l.cluster.ReplyApart(wire.KindReplication, nil)
	}
	return reader.Err()
}

// answerCall answers a call, of which the reader has the rest.
func (l *Links) answerCall(envelope *wire.Envelope, stamp time.Duration, form byte, rest *wire.Reader) {
	caller := envelope.Sender
	if !l.cluster.BootDurable() || (l.machine != nil && l.machine.IgnoresCalls(caller)) {
		return
	}
	switch form {
	case plainCall:
		l.frame = append(append(l.frame[:0], answerMessage), envelope.Payload[1:]...)
		l.sendFrameInDatagram(caller)
	case hearingCall:
		call := hearing.Call{Caller: caller, Boot: envelope.Boot, Began: time.Duration(rest.Uvarint())}
		if rest.Err() != nil {
			return
		}
		var report []hearing.Delay
		if state := l.cluster.State(); slices.Contains(state.Voters(), l.cluster.ID()) {
			shard, _ := state.ShardOf(caller)
			report = l.witness.Called(l.at.Now, call, shard.InSync)
		}
		l.beginFrame(answerMessage, stamp)
		l.frame = hearing.AppendReport(append(l.frame, hearingCall), report)
		l.sendFrameInDatagram(caller)
	}
}

// receiveAnswer handles the answer to a call. The error is a *wire.Error.
func (l *Links) receiveAnswer(envelope *wire.Envelope, stamp time.Duration, form byte, report []byte) error {
	if form != hearingCall {
		report = nil
		l.witness.SkipOld(envelope.Sender)
	}
	if l.machine == nil {
		return nil
	}
	streamsFail, err := l.machine.ReceiveReport(l.at.Now, envelope.Sender, envelope.Boot, stamp, report)
	if streamsFail {
		// Its heartbeats would keep this node raft's leader, but it could not commit the failover.
		isLive := func(id wire.NodeID) bool { return l.cluster.Health(id) != topology.Failed }
		l.cluster.Consensus().Resign(l.at.Now, isLive)
	}
	return err
}
