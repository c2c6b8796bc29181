package membership

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

func TestBadMessageClosesStream(t *testing.T) {
	other := wire.Envelope{Kind: wire.KindGossip, Cluster: wire.ClusterID{3}, Sender: peer, Boot: 1}
	for name, data := range map[string][]byte{
		"garbage":         []byte("GET / HTTP/1.1\r\n"),
		"another cluster": other.Append(nil),
		"beyond a frame":  append([]byte("EMBR\x01\x01\x00\x00\xff\xff\xff\xff"), make([]byte, 80)...),
	} {
		m := newMember(t, testOptions())
		const stream = step.InboundStream | 1
		m.do(func() { m.StreamOpened(stream, peerAddress) })
		if closed := count(m.doOnly(func() { m.StreamData(stream, data) }), step.CloseStream); closed != 1 || len(m.streams.open) != 0 {
			t.Errorf("%s: the stream is still open", name)
		}
		m.do(func() { m.StreamData(stream, envelope(peer)) }) // was in flight
	}
}

// Another node may have a member's former address. Its messages on a stream dialed for the member
// count as misdirected, not as from an unknown node. A change of sender on an inbound stream does
// count as an unknown node.
func TestAnotherNodeAnswersOnAStream(t *testing.T) {
	m := newMember(t, testOptions())
	unknown := wire.NodeID{7}
	m.do(func() { m.streams.dial(unknown, peerAddress) })
	m.do(func() { m.StreamData(m.streams.lastOpened, envelope(peer)) })
	if m.counters.Misdirected != 1 || m.counters.Dropped() != 0 || len(m.streams.open) != 0 {
		t.Errorf("%d streams are still open, %+v", len(m.streams.open), m.counters)
	}
	const stream = step.InboundStream | 1
	m.do(func() { m.StreamOpened(stream, peerAddress) })
	m.do(func() { m.StreamData(stream, append(envelope(peer), envelope(unknown)...)) })
	if m.counters.Misdirected != 1 || m.counters.Strangers != 1 || len(m.streams.open) != 0 {
		t.Errorf("%d streams are still open, %+v", len(m.streams.open), m.counters)
	}
}

func TestStreamLimitAndIdleTimeout(t *testing.T) {
	options := testOptions()
	options.Streams = 2
	m := newMember(t, options)
	for i := range step.StreamID(3) {
		refused := m.doOnly(func() { m.StreamOpened(step.InboundStream|(i+1), peerAddress) })
		if count(refused, step.CloseStream) != int(i/2) || m.counters.StreamsRefused != uint64(i/2) {
			t.Fatalf("stream %d of two: %v", i+1, refused)
		}
	}
	m.clock.Now += options.StreamIdle
	m.doOnly(m.streams.closeIdle)
	if len(m.streams.open) != 0 {
		t.Errorf("%d idle streams are still open", len(m.streams.open))
	}
}

// The peer may be closing a stream that has long been idle, so the node opens another one.
func TestLongIdleStreamIsNotReused(t *testing.T) {
	m := newMember(t, testOptions())
	for _, test := range []struct {
		pause time.Duration
		opens int
	}{{0, 1}, {time.Second, 0}, {m.options.StreamIdle - time.Millisecond, 1}} {
		m.clock.Now += test.pause
		if got := count(m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) }), step.OpenStream); got != test.opens {
			t.Errorf("after %v of silence %d streams are opened, want %d", test.pause, got, test.opens)
		}
	}
}

// A member that does not answer may still send. Its messages arrive even if each coincides with a
// Redial.
func TestRedialKeepsInboundMessages(t *testing.T) {
	m := newMember(t, testOptions())
	const stream = step.InboundStream | 1
	m.do(func() { m.StreamOpened(stream, peerAddress) })
	m.do(func() { m.StreamData(stream, envelope(peer)) })
	for range 3 {
		redialed := m.doOnly(func() {
			m.Redial(peer)
			m.Send(peer, wire.KindPublish, nil)
		})
		if count(redialed, step.OpenStream) != 1 {
			t.Errorf("the next message opens no stream: %v", redialed)
		}
		heard := m.counters.FramesReceived
		m.doOnly(func() { m.StreamData(stream, envelope(peer)) }) // was in flight
		if m.counters.FramesReceived != heard+1 {
			t.Fatal("the member's message was lost")
		}
		m.clock.Now += time.Second
	}
	if open := len(m.streams.open); open != 3 { // the inbound one and the last two dialed
		t.Errorf("%d streams are open", open)
	}
}

// A member that has moved may register its boot before its address. A dial to the old address may
// hang for longer than the time between two Redials, so it never fails by itself.
func TestRedialTriesTheOtherAddress(t *testing.T) {
	m := newMember(t, testOptions())
	moved := netip.MustParseAddrPort("127.0.0.2:17002")
	m.observed.addrs = []observedAddr{{node: peer, at: moved}}
	redial := func(want netip.AddrPort) step.StreamID {
		t.Helper()
		m.doOnly(func() {
			m.Redial(peer)
			m.Send(peer, wire.KindPublish, nil)
		})
		s := m.streams.get(m.streams.lastOpened)
		if s.remote != want {
			t.Fatalf("stream %d goes to %v, want %v", s.id, s.remote, want)
		}
		return s.id
	}
	redial(peerAddress)
	redial(moved)
	late := redial(peerAddress)
	m.doOnly(func() { m.Redial(peer) })
	m.doOnly(func() { m.StreamData(late, envelope(peer)) })
	redial(peerAddress) // it has answered after all
}

// A dial to a host that is down hangs until its next retransmission, even if the member is back.
func TestStreamOfANewBootReplacesOlderOnes(t *testing.T) {
	for boot, replaces := range []bool{1: false, 2: true} {
		m := newMember(t, testOptions())
		m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) })
		const inbound = step.InboundStream | 1
		e := wire.Envelope{Kind: wire.KindSlot, Cluster: wire.ClusterID{9}, Sender: peer, Boot: uint64(boot), Payload: []byte{0, byte(actionNotice)}}
		m.doOnly(func() {
			m.StreamOpened(inbound, peerAddress)
			m.StreamData(inbound, e.Append(nil))
		})
		if got := m.StreamTo(peer); (got == inbound) != replaces {
			t.Errorf("after boot %d has opened a stream, messages take stream %d", boot, got)
		}
	}
}

// A member is dialed at its configured address once it sends from there, although a member that is
// gone was last observed at that address.
func TestConfiguredAddressIsReclaimed(t *testing.T) {
	m := newMember(t, testOptions())
	m.observed.addrs = []observedAddr{{node: wire.NodeID{3}, boot: 2, at: peerAddress}}
	member, _ := m.state.Node(peer)
	m.doOnly(func() { m.observeAddr(&member, 1, peerAddress) })
	if count(m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) }), step.OpenStream) != 1 {
		t.Error("the member is not dialed")
	}
}

// Once the configuration has a member's new address, the next message goes there and not to the old
// stream.
func TestStreamsFollowTheConfiguration(t *testing.T) {
	m := newMember(t, testOptions())
	for _, port := range []uint16{17002, 17099} {
		moved, result := m.State().Apply(topology.Batch{Commands: []topology.Command{
			topology.SetAddress{Node: peer, Epoch: 1, Host: "127.0.0.1", ClientPort: 7002, BusPort: port}, topology.SetBoot{Node: peer, Epoch: 1, Boot: uint64(port)},
		}})
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		m.doOnly(func() { m.install(moved) })
		for _, opens := range []int{1, 0} {
			sent := m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) })
			if count(sent, step.OpenStream) != opens || opens == 1 && sent[0].To.Port() != port {
				t.Errorf("member at port %d: want %d streams opened, got %v", port, opens, sent)
			}
		}
	}
}

// A raft message that is too large for a datagram is sent on a stream.
func TestDatagramsFitTheBus(t *testing.T) {
	for _, room := range []int{512, 900, wire.MaxDatagram} {
		options := testOptions()
		options.MaxDatagram = room
		m := newMember(t, options)
		for _, excess := range []int{-1, 0, 1} {
			payload := make([]byte, room-wire.Overhead+excess)
			sent := m.doOnly(func() { m.sendRaftMessage(&consensus.Send{To: peer, Payload: payload}) })
			if want := map[bool]int{true: 1, false: 0}[excess <= 0]; count(sent, step.SendDatagram) != want || len(sent) == 0 {
				t.Errorf("payload of %d bytes with MaxDatagram %d: %v", len(payload), room, sent)
			}
		}
	}
}

// A node drops a cluster's messages until its boot is durable and it has that cluster's
// configuration. If one is a library it closes the stream, because the sender repeats libraries
// only on a new one.
func TestADroppedLibraryClosesTheStream(t *testing.T) {
	for name, drop := range map[string]func(*member) wire.ClusterID{
		"starting": func(m *member) wire.ClusterID {
			m.canSend = false
			return m.state.Cluster
		},
		"joining": func(m *member) wire.ClusterID {
			m.join.attempt = &attempt{joined: true, cluster: wire.ClusterID{3}}
			return m.join.attempt.cluster
		},
	} {
		m := newMember(t, testOptions())
		const stream = step.InboundStream | 1
		m.do(func() { m.StreamOpened(stream, peerAddress) })
		cluster := drop(m)
		closes := func(kind wire.Kind) bool {
			message := wire.Envelope{Kind: kind, Cluster: cluster, Sender: peer, Boot: 1}
			return count(m.doOnly(func() { m.StreamData(stream, message.Append(nil)) }), step.CloseStream) > 0
		}
		if closes(wire.KindMigration) {
			t.Errorf("%s: a message that its sender retries closed the stream", name)
		}
		if !closes(wire.KindLibrary) {
			t.Errorf("%s: the stream is still open", name)
		}
	}
}

// A node that has taken over a member's address gets that member's messages. It closes their
// stream, so that the sender looks for the member elsewhere.
func TestMessageForAnotherMemberClosesItsStream(t *testing.T) {
	const raftPacket, generation, fromID, toID = 1, 1, 1, 77
	other := wire.NodeID{7}
	for name, message := range map[string]wire.Envelope{
		"another node ID": {Kind: wire.KindAddressed, Sender: peer, Payload: other[:]},
		"another raft ID": {Kind: wire.KindConsensus, Sender: peer, Payload: []byte{raftPacket, generation, fromID, toID}},
		"its own message": {Kind: wire.KindSlot, Sender: self},
	} {
		m := newMember(t, testOptions())
		const stream = step.InboundStream | 1
		message.Cluster = m.state.Cluster
		message.Boot = 1
		m.do(func() { m.StreamOpened(stream, peerAddress) })
		closed := count(m.doOnly(func() { m.StreamData(stream, message.Append(nil)) }), step.CloseStream)
		if closed != 1 || m.counters.Misdirected != 1 || m.counters.Dropped() != 0 {
			t.Errorf("%s: %d streams are closed, %+v", name, closed, m.counters)
		}
	}
}

// A dial to the address that a member has left may hang for long.
func TestStreamFromANewAddressReplacesAnUnansweredDial(t *testing.T) {
	m := newMember(t, testOptions())
	moved := netip.MustParseAddrPort("127.0.0.2:17002")
	m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) })
	m.observed.addrs = []observedAddr{{node: peer, boot: 1, at: moved}}
	const inbound = step.InboundStream | 1
	m.doOnly(func() {
		m.StreamOpened(inbound, moved)
		m.StreamData(inbound, envelope(peer))
	})
	if got := m.StreamTo(peer); got != inbound {
		t.Errorf("messages take stream %d", got)
	}
}

func TestOtherMessagesAvoidAStreamThatIsApart(t *testing.T) {
	m := newMember(t, testOptions())
	m.do(func() { m.SendApart(peer, wire.KindReplication, []byte("probe")) })
	apart := m.streams.lastOpened
	m.do(func() { m.Send(peer, wire.KindReplication, []byte("entry")) })
	m.do(func() { m.SendApart(peer, wire.KindReplication, []byte("probe")) })
	m.do(func() { m.RedialApart(peer) })
	if shared := m.StreamTo(peer); shared == 0 || shared == apart || len(m.streams.open) != 2 {
		t.Errorf("of %d streams, the probes take %d and other messages %d", len(m.streams.open), apart, shared)
	}
}

// Only raft leaves a stream that a partition may have cut, so the other messages keep their order.
func TestOnlyRaftLeavesADoubtedStream(t *testing.T) {
	m := newMember(t, testOptions())
	expect := func(what string, send func(), want ...step.StreamID) {
		t.Helper()
		var got []step.StreamID
		for _, effect := range m.doOnly(send) {
			if effect.Kind == step.SendStream {
				got = append(got, effect.Stream)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s takes the streams %v, want %v", what, got, want)
		}
	}
	raft := func() { m.sendRaftMessage(&consensus.Send{To: peer, Reliable: true}) }
	publish := func() { m.Send(peer, wire.KindPublish, nil) }
	m.doOnly(publish)
	old, fresh := m.streams.lastOpened, m.streams.lastOpened+1
	m.doOnly(func() { m.doubtStreams(peer) })
	expect("raft, beside a stream that has just been opened,", raft, old)
	m.clock.Now += m.options.Consensus.ElectionTimeout
	m.doOnly(func() { m.doubtStreams(peer) })
	expect("raft, before the new stream is answered,", raft, fresh, old)
	m.doOnly(func() { m.StreamData(fresh, envelope(peer)) })
	expect("raft", raft, fresh)
	expect("a PUBLISH", publish, old)
}

func TestPullIsRepeatedBesideADoubtedStream(t *testing.T) {
	m := newMember(t, testOptions())
	datagrams := func() (count int) {
		m.pull.end()
		for _, effect := range m.doOnly(func() { m.pullFrom(peer, m.stamp.Version+1) }) {
			if effect.Kind == step.SendDatagram {
				count++
			}
		}
		return count
	}
	if got := datagrams(); got != 0 {
		t.Errorf("a pull on a new stream sends %d datagrams", got)
	}
	m.clock.Now += m.options.Consensus.ElectionTimeout
	m.doOnly(func() { m.doubtStreams(peer) })
	if got := datagrams(); got != 1 {
		t.Errorf("a pull on a doubted stream sends %d datagrams, want 1", got)
	}
}

// A node that was cut off learns so from the suspicion that it refutes, although its view of the peer is unchanged.
func TestRefutationDoubtsTheStreams(t *testing.T) {
	m := newMember(t, testOptions())
	m.doOnly(func() { m.Send(peer, wire.KindPublish, nil) })
	m.clock.Now += m.options.Consensus.ElectionTimeout

	accuser := gossip.New(gossip.DefaultConfig(), peer, 1<<bootBits, random.New(2))
	accuser.SetMembers(0, []wire.NodeID{self, peer})
	deliver := func() {
		sends, _ := accuser.Take()
		for _, send := range sends {
			e := wire.Envelope{Kind: wire.KindGossip, Cluster: m.state.Cluster, Sender: peer, Boot: 1, Payload: send.Payload}
			m.doOnly(func() { m.Datagram(peerAddress, e.Append(nil)) })
		}
	}
	dialsForRaft := func() int {
		return count(m.doOnly(func() { m.sendRaftMessage(&consensus.Send{To: peer, Reliable: true}) }), step.OpenStream)
	}
	m.doOnly(func() { m.gossip.Advance(m.gossip.NextDeadline()) })
	pings, _ := m.gossip.Take()
	if err := accuser.Receive(0, self, pings[0].Payload, false); err != nil { // it learns the node's incarnation
		t.Fatal(err)
	}
	for !accuser.Suspects() { // it gets no further message
		deliver()
		if dialsForRaft() != 0 {
			t.Fatal("raft leaves its stream after gossip without a suspicion")
		}
		accuser.Advance(accuser.NextDeadline())
	}
	deliver()
	if dialsForRaft() != 1 {
		t.Error("raft stays on its stream after a refutation")
	}
}

func TestOnlyDoubtedStreamsAreAbandoned(t *testing.T) {
	m := newMember(t, testOptions())
	abandonAndSend := func() step.StreamID {
		m.doOnly(func() {
			m.AbandonDoubted(peer)
			m.Send(peer, wire.KindReplication, nil)
		})
		return m.StreamTo(peer)
	}
	old := abandonAndSend()
	m.clock.Now += m.options.Consensus.ElectionTimeout
	if got := abandonAndSend(); got != old {
		t.Errorf("messages move from the trusted stream %d to %d", old, got)
	}
	m.doOnly(func() { m.doubtStreams(peer) })
	fresh := abandonAndSend()
	if fresh == old {
		t.Errorf("messages stay on the doubted stream %d", old)
	}
	m.doOnly(func() { m.StreamData(old, envelope(peer)) }) // its other direction may work
	if got := m.StreamTo(peer); got != fresh || m.streams.get(old) == nil {
		t.Errorf("after a frame on stream %d, messages take stream %d, want %d with both open", old, got, fresh)
	}
}
