package core

import (
	"bytes"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

var peerAddress = netip.MustParseAddrPort("127.0.0.1:17002")

// peerMessage returns a real ping from node 2 to node 1: the first message that gets an answer.
func peerMessage(t *testing.T) wire.Envelope {
	t.Helper()
	peer := gossip.New(gossip.DefaultConfig(), wire.NodeID{2}, 1<<32, random.New(3))
	peer.SetMembers(0, []wire.NodeID{{1}, {2}})
	for now := time.Duration(0); now < time.Minute; now = peer.NextDeadline() {
		peer.Advance(now)
		sends, _ := peer.Take()
		for _, send := range sends {
			message := wire.Envelope{Kind: wire.KindGossip, Cluster: wire.ClusterID{9}, Sender: wire.NodeID{2}, Boot: 1}
			message.Payload = append(message.Payload, send.Payload...)
			h := bootTwoNodes(t, testOptions())
			h.datagrams = nil // drop the discovery message
			if h.step(&Datagram{From: peerAddress, Bytes: message.Append(nil)}); len(h.datagrams) == 1 {
				return message
			}
		}
	}
	t.Fatal("the peer never pinged")
	return wire.Envelope{}
}

func TestForeignMessagesAreCountedAndIgnored(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	good := peerMessage(t)
	spoiled := func(spoil func(*wire.Envelope)) []byte {
		e := good
		spoil(&e)
		return e.Append(nil)
	}
	whole := good.Append(nil)
	bus := &h.node.Counters().Bus
	for name, c := range map[string]struct {
		data    []byte
		counter *uint64
	}{
		"another cluster":   {spoiled(func(e *wire.Envelope) { e.Cluster[0]++ }), &bus.ForeignCluster},
		"not a member":      {spoiled(func(e *wire.Envelope) { e.Sender[0] = 7 }), &bus.Strangers},
		"pretends to be us": {spoiled(func(e *wire.Envelope) { e.Sender[0] = 1 }), &bus.Strangers},
		"unknown kind":      {spoiled(func(e *wire.Envelope) { e.Kind = 200 }), &bus.UnknownKind},
		"no gossip":         {spoiled(func(e *wire.Envelope) { e.Payload = []byte{255} }), &bus.Unreadable},
		"empty":             {nil, &bus.Damaged[wire.Truncated]},
		"cut":               {whole[:len(whole)-1], &bus.Damaged[wire.Truncated]},
		"no magic":          {append([]byte("GET / "), whole[6:]...), &bus.Damaged[wire.BadMagic]},
		"trailing":          {append(append([]byte(nil), whole...), 0), &bus.Damaged[wire.Trailing]},
	} {
		before, dropped := *c.counter, bus.Dropped()
		h.datagrams = nil
		h.step(&Datagram{From: peerAddress, Bytes: c.data})
		if *c.counter != before+1 || bus.Dropped() != dropped+1 {
			t.Errorf("%s: the wrong counter rose", name)
		}
		if len(h.datagrams) != 0 {
			t.Errorf("%s: answered", name)
		}
	}
	h.step(&Datagram{From: peerAddress, Bytes: whole})
	if len(h.datagrams) != 1 || h.datagrams[0].To != peerAddress {
		t.Errorf("a genuine ping was answered with %d datagrams", len(h.datagrams))
	}
}

func TestStreamFramingIgnoresChunkBoundaries(t *testing.T) {
	good := peerMessage(t)
	whole := good.Append(nil)
	rapid.Check(t, func(rt *rapid.T) {
		h := bootTwoNodes(t, testOptions())
		stream := InboundStream | 5
		h.step(&StreamOpened{Stream: stream, Peer: peerAddress})
		var bytes []byte
		messages := rapid.IntRange(1, 4).Draw(rt, "messages")
		for range messages {
			bytes = append(bytes, whole...)
		}
		for len(bytes) > 0 {
			size := rapid.IntRange(1, len(bytes)).Draw(rt, "size")
			h.step(&StreamData{Stream: stream, Bytes: bytes[:size]})
			bytes = bytes[size:]
		}
		answers := 0
		for _, effect := range h.streams {
			if effect.Kind != SendStream || effect.Stream != stream {
				rt.Fatalf("unexpected effect %v on stream %d", effect.Kind, effect.Stream)
			}
			answers++
		}
		if answers != messages {
			rt.Fatalf("%d messages, %d answers", messages, answers)
		}
	})
}

func TestBadMessageClosesItsStream(t *testing.T) {
	good := peerMessage(t)
	other := good
	other.Cluster[3]++
	for name, data := range map[string][]byte{
		"garbage":         []byte("GET / HTTP/1.1\r\n"),
		"another cluster": other.Append(nil),
		"beyond a frame":  append([]byte("EMBR\x01\x01\x00\x00\xff\xff\xff\xff"), make([]byte, 80)...),
	} {
		h := bootTwoNodes(t, testOptions())
		stream := InboundStream | 1
		h.step(&StreamOpened{Stream: stream, Peer: peerAddress})
		h.step(&StreamData{Stream: stream, Bytes: data})
		if len(h.streams) != 1 || h.streams[0].Kind != CloseStream {
			t.Errorf("%s: the stream is still open", name)
		}
		h.step(&StreamData{Stream: stream, Bytes: good.Append(nil)}) // already in flight
	}
}

// A peer that is silent is suspected, then failed, and the cluster is down while its slots are not
// served.
func TestSilentPeerFails(t *testing.T) {
	record := twoNodes(t)
	next, result := record.State.Apply(addSlot0(record.State))
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	record.State = next
	h := bootHarness(t, testOptions(), Recovered{Position: 1, Records: [][]byte{record.Append(nil)}})
	h.persist()
	h.open(0)
	h.expect(0, "SET bar 1", "+OK\r\n")
	for h.node.Health(wire.NodeID{2}) != topology.Failed {
		if h.clock.Now > time.Hour {
			t.Fatal("never failed")
		}
		h.clock.Now = h.node.NextDeadline()
		h.step(&DeadlineReached{})
	}
	h.expect(0, "SET bar 2", "-CLUSTERDOWN The cluster is down\r\n")
	opened := 0
	for _, effect := range h.streams {
		if effect.Kind == OpenStream && effect.To == peerAddress {
			opened++
		}
	}
	if opened == 0 {
		t.Error("the peer was failed without a fallback probe over a stream")
	}
}

func addSlot0(state *topology.State) topology.Command {
	shard, _ := state.Shard(topology.ShardID{1})
	add := topology.AddSlots{Shard: shard.ID, Epoch: shard.Epoch}
	add.Slots.Add(0)
	return add
}

func FuzzBus(f *testing.F) {
	f.Add([]byte("EMBR"), true)
	f.Fuzz(func(t *testing.T, data []byte, asStream bool) {
		h := bootTwoNodes(t, testOptions())
		state := string(h.node.State().Append(nil))
		if asStream {
			h.step(&StreamOpened{Stream: InboundStream | 1, Peer: peerAddress})
			h.step(&StreamData{Stream: InboundStream | 1, Bytes: data})
		} else {
			h.step(&Datagram{From: peerAddress, Bytes: data})
		}
		if string(h.node.State().Append(nil)) != state {
			t.Fatal("a peer's bytes changed the configuration")
		}
	})
}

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

// Members are probed under any node timeout, even one that changes at run time.
func TestNodeTimeoutChanges(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	for _, timeout := range []time.Duration{60, 300, 6000, 15000, 3_600_000} {
		h.expect(0, fmt.Sprintf("CONFIG SET cluster-node-timeout %d", timeout), "+OK\r\n")
		before := len(h.datagrams)
		for range 10 {
			h.clock.Now = max(h.clock.Now, h.node.NextDeadline())
			h.step(&DeadlineReached{})
		}
		if len(h.datagrams) == before {
			t.Errorf("%d ms: no probe", timeout)
		}
	}
	h.expect(0, "CONFIG SET cluster-node-timeout 59",
		"-ERR CONFIG SET failed (possibly related to argument 'cluster-node-timeout') - "+
			"argument must be between 60 and 3600000 inclusive\r\n")
}
