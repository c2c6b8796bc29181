package shardhost

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/hearing"
	"github.com/ember-cluster/ember/core/wire"
)

// This file carries the messages of package hearing. Every node answers calls, also one that has no
// replica or is loading its keys.
//
//	call    4 (1), stamp, 1 (1), when the hearing began              in a datagram
//	answer  5 (1), stamp, 1 (1), then for each member: ID, delay     in a datagram
//	probe   6 (1), 0 (2), 1 (1), stamp, padding                      on a stream
//	echo    7 (1), the rest of the probe                             on a stream
//
// Times are uvarints of nanoseconds.

// hearingForm follows the stamp of a call or an answer. A node ignores any other form, because
// release 0.8.0 sends a call of form 2 with each probe.
const hearingForm = 1

const (
	probeHeader = "\x00\x00\x01"
	// probeBytes fills several packets, because a bad network may lose only full-sized ones.
	probeBytes = 4 << 10
	// beatsPerLease is that of package replication.
	beatsPerLease = 5
)

// IsHearing reports whether a payload is one of these messages. reliable is set if it came on a stream.
func IsHearing(payload []byte, reliable bool) bool {
	switch {
	case len(payload) == 0:
		return false
	case reliable:
		return payload[0] == probeMessage || payload[0] == echoMessage
	}
	return payload[0] == callMessage || payload[0] == answerMessage
}

// beginFrame resets the frame to a kind and a stamp.
func (h *Host) beginFrame(kind byte, stamp time.Duration) {
	h.frame = wire.AppendUvarint(append(h.frame[:0], kind), uint64(stamp))
}

func (h *Host) sendFrameInDatagram(to wire.NodeID) {
	for _, datagram := range h.node.Cluster.PrepareDatagrams(nil, to, wire.KindReplication, h.frame) {
		h.node.Counters.DatagramsSent++
		h.node.At.Emit(datagram)
	}
}

// Call implements replication.Start.Call.
func (h *Host) Call(to wire.NodeID, stamp uint64) {
	h.beginFrame(callMessage, time.Duration(stamp))
	h.frame = wire.AppendUvarint(append(h.frame, hearingForm), uint64(h.machine.HearingBegan()))
	h.sendFrameInDatagram(to)
}

// Probe implements hearing.Prober. A voter that is itself a member can thus admit its fault.
func (h *Host) Probe(member wire.NodeID) {
	if member == h.node.Cluster.ID() {
		if h.answersProbes() {
			h.witness.Answered(h.node.At.Now, member, h.node.At.Now)
		}
		return
	}
	h.frame = wire.AppendUvarint(append(append(h.frame[:0], probeMessage), probeHeader...), uint64(h.node.At.Now))
	h.frame = append(h.frame, make([]byte, h.node.At.Scale.Of(probeBytes))...)
	h.node.Cluster.SendApart(member, h.node.ProbeKind, h.frame)
}

// Redial implements hearing.Prober.
func (h *Host) Redial(member wire.NodeID) { h.node.Cluster.RedialApart(member) }

func (h *Host) answersProbes() bool { return h.machine != nil && h.machine.AnswersProbes() }

// ReceiveHearing handles a message for which IsHearing is true. The error is a *wire.Error.
func (h *Host) ReceiveHearing(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	kind := reader.Uint8()
	if kind >= probeMessage {
		reader.Bytes(len(probeHeader))
	}
	stamp := time.Duration(reader.Uvarint())
	if kind < probeMessage && reader.Uint8() != hearingForm {
		return reader.Err()
	}
	switch {
	case reader.Err() != nil:
	case kind == callMessage:
		h.answerCall(envelope, stamp, &reader)
	case kind == answerMessage:
		return h.receiveAnswer(envelope, stamp, envelope.Payload[len(envelope.Payload)-reader.Len():])
	case kind == echoMessage:
		h.witness.Answered(h.node.At.Now, envelope.Sender, stamp)
	case h.answersProbes():
		h.frame = append(append(h.frame[:0], echoMessage), envelope.Payload[1:]...)
		h.node.Cluster.ReplyApart(h.node.ProbeKind, h.frame)
	default:
		h.node.Cluster.ReplyApart(h.node.ProbeKind, nil)
	}
	return reader.Err()
}

// answerCall answers a call, of which the reader has the rest.
func (h *Host) answerCall(envelope *wire.Envelope, stamp time.Duration, rest *wire.Reader) {
	caller := envelope.Sender
	if !h.node.Cluster.BootDurable() || (h.machine != nil && h.machine.IgnoresCalls(caller)) {
		return
	}
	call := hearing.Call{Caller: caller, Boot: envelope.Boot, Began: time.Duration(rest.Uvarint())}
	if rest.Err() != nil {
		return
	}
	var report []hearing.Delay
	if state := h.node.Cluster.State(); slices.Contains(state.Voters(), h.node.Cluster.ID()) {
		shard, _ := state.ShardOf(caller)
		report = h.witness.Called(h.node.At.Now, call, shard.InSync)
	}
	h.beginFrame(answerMessage, stamp)
	h.frame = hearing.AppendReport(append(h.frame, hearingForm), report)
	h.sendFrameInDatagram(caller)
}

// receiveAnswer handles the answer to a call. The error is a *wire.Error.
func (h *Host) receiveAnswer(envelope *wire.Envelope, stamp time.Duration, report []byte) error {
	if h.machine == nil {
		return nil
	}
	streamsFail, err := h.machine.ReceiveReport(h.node.At.Now, envelope.Sender, envelope.Boot, stamp, report)
	if streamsFail {
		// Its heartbeats would keep this node raft's leader, but it could not commit the failover.
		h.PassLeadership()
	}
	return err
}
