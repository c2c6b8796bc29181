package store

import "github.com/ember-cluster/ember/core/wire"

// This file carries the roll calls of package replication. Every node answers them, also one that
// has no replica or is loading its keys.

// One call in every paddedEvery fills a datagram, and so does its answer, because a bad network card
// may lose only large packets.
const paddedEvery = 6

// call implements replication.Start.Call.
func (l *Links) call(to wire.NodeID, number uint64) { l.sendNumber(to, rollCall, number) }

func (l *Links) sendNumber(to wire.NodeID, kind byte, number uint64) {
	l.frame = wire.AppendUvarint(append(l.frame[:0], kind), number)
	if number%paddedEvery == 0 {
		l.frame = append(l.frame, make([]byte, l.maxDatagram-wire.Overhead-len(l.frame))...)
	}
	for _, datagram := range l.cluster.PrepareDatagrams(nil, to, wire.KindReplication, l.frame) {
		l.counters.Bus.DatagramsSent++
		l.at.Emit(datagram)
	}
}

func isRollCall(payload []byte) bool {
	return len(payload) > 0 && (payload[0] == rollCall || payload[0] == rollAnswer)
}

// receiveRollCall handles a call or an answer. The error is a *wire.Error.
func (l *Links) receiveRollCall(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	kind, number := reader.Uint8(), reader.Uvarint()
	if err := reader.Err(); err != nil {
		return err
	}
	ignores := l.machine != nil && l.machine.IgnoresCalls(envelope.Sender)
	switch {
	case kind == rollAnswer && l.machine != nil:
		l.machine.CallAnswered(envelope.Sender, envelope.Boot, number)
	case kind == rollCall && !ignores && l.cluster.BootDurable():
		l.sendNumber(envelope.Sender, rollAnswer, number)
	}
	return nil
}
