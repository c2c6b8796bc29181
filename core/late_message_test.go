package core

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Messages from a node's former cluster change nothing, whatever their sender and kind.
func TestMessagesForANodeThatHasLeft(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(2, "CLUSTER FLUSHSLOTS", replyOK)
	leaving, shard := g.nodes[2], topology.ShardID{3}
	version := wire.AppendUvarint(nil, 1)
	change := topology.AppendCommand(nil, topology.AddSlots{Shard: shard, Epoch: 3, Slots: onlySlot(5)})
	about := append(append([]byte{0, 5}, shard[:]...), version...)
	var first, last wire.NodeID
	for i := range last {
		last[i] = 0xff
	}
	// the kinds of requests
	const assign, stabilize, notice, forward, passOn, hold = 1, 2, 3, 4, 5, 6
	var late [][]byte
	for _, from := range g.nodes[:2] {
		for _, message := range []struct {
			kind    wire.Kind
			payload []byte
		}{
			{wire.KindSlot, append([]byte{1, assign}, about...)},
			{wire.KindSlot, append([]byte{2, stabilize}, about...)},
			{wire.KindSlot, append([]byte{3, forward}, change...)},
			{wire.KindSlot, append([]byte{4, hold, 1}, change...)},
			{wire.KindSlot, append(append([]byte{5, passOn, 1}, first[:]...), append(last[:], 100)...)},
			{wire.KindSlot, []byte{0, notice}},
			{wire.KindConfiguration, from.node.State().Stamp().Append([]byte{1})},
		} {
			late = append(late, bytes.Clone(from.node.cluster.Seal(message.kind, message.payload)))
		}
	}
	g.do(0, "CLUSTER FORGET "+nodeName(2))
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if nodes := len(leaving.node.State().Nodes()); nodes != 1 {
		t.Fatalf("its cluster has %d nodes", nodes)
	}
	state, records := leaving.node.State(), len(leaving.records)
	from := netip.MustParseAddrPort("127.0.0.1:17001")
	for i, message := range late {
		stream := InboundStream | StreamID(1000+i)
		leaving.step(&Datagram{From: from, Bytes: message})
		leaving.step(&StreamOpened{Stream: stream, Peer: from})
		leaving.step(&StreamData{Stream: stream, Bytes: message})
		leaving.step(&DeadlineReached{})
		if leaving.node.State() != state || len(leaving.records) != records || !leaving.node.Idle() {
			t.Fatalf("message %d has changed something: %v", i, leaving.node.State())
		}
	}
}
