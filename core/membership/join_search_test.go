package membership

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The addresses of the host's peers may arrive after the attempt has begun. The node logs them,
// because it needs them after a restart if the host has moved.
func TestLateHintsAreLogged(t *testing.T) {
	m, host := newMember(t, testOptions()), wire.NodeID{7}
	others := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:17009")}
	var payload []byte
	for _, sent := range m.doOnly(func() { m.sendMeet(peerAddress, &meetMessage{kind: meetOthers, others: others}) }) {
		envelope, _ := wire.OpenDatagram(sent.Bytes)
		payload = slices.Clone(envelope.Payload)
	}
	m.join.attempt = &attempt{host: host, at: peerAddress}
	for _, test := range []struct {
		sender  wire.NodeID
		records int
	}{{wire.NodeID{8}, 0}, {host, 1}, {host, 0}} {
		hints := wire.Envelope{Kind: wire.KindMeet, Cluster: wire.ClusterID{3}, Sender: test.sender, Boot: 1, Payload: payload}
		if got := count(m.doOnly(func() { m.Datagram(peerAddress, hints.Append(nil)) }), step.Append); got != test.records {
			t.Errorf("hints from %v append %d records, want %d", test.sender, got, test.records)
		}
	}
	if got := m.join.attempt.search.others; !slices.Equal(got, others) {
		t.Errorf("the attempt has the addresses %v", got)
	}
}

func TestLostHintsAreRequestedAgain(t *testing.T) {
	m := newMember(t, testOptions())
	m.join.attempt = &attempt{host: wire.NodeID{7}, at: peerAddress}
	m.clock.Now += hostSilence
	if sent := m.doOnly(m.searchHost); len(sent) != 1 || sent[0].To != peerAddress {
		t.Errorf("the search sends %v", sent)
	}
}

// The answers to a search make the next requests due, so the node may reach its last pull again at
// once. It must not search again then.
func TestSearchBeforeTheLastPullIsRateLimited(t *testing.T) {
	m := newMember(t, testOptions())
	a := &attempt{host: wire.NodeID{7}, at: peerAddress, joined: true, pulls: maxPulls - 1}
	m.join.attempt = a
	for i, test := range []struct {
		after  time.Duration
		hellos int
	}{{0, 1}, {joinInterval - 1, 0}, {1, 1}} {
		m.clock.Now += test.after
		a.search.heardAt = m.clock.Now
		if sent := m.doOnly(m.searchHost); len(sent) != test.hellos {
			t.Errorf("search %d sends %d hellos, want %d", i, len(sent), test.hellos)
		}
	}
}

// A host that has moved to another cluster can be found only at the addresses that others report.
func TestSearchTriesTheReportedAddresses(t *testing.T) {
	m, hint := newMember(t, testOptions()), netip.MustParseAddrPort("127.0.0.1:17009")
	m.join.attempt = &attempt{host: wire.NodeID{7}, at: peerAddress}
	m.join.hints = []netip.AddrPort{hint}
	m.clock.Now += hostSilence
	sent := m.doOnly(m.searchHost)
	if !slices.ContainsFunc(sent, func(e step.Effect) bool { return e.To == hint }) {
		t.Errorf("the search sends %v", sent)
	}
}

// A host that has admitted a node may leave its cluster before the node has the configuration.
func TestNodeAsksToJoinAgainAfterItsLastPull(t *testing.T) {
	m := newMember(t, testOptions())
	a := &attempt{host: wire.NodeID{7}, at: peerAddress, joined: true, pulls: maxPulls}
	m.join.attempt = a
	m.doOnly(m.advanceJoin)
	if a.joined {
		t.Error("the node goes on pulling")
	}
}

// The configuration of a joining node may still list the address that its host has now.
func TestJoiningNodeDialsItsHostAtAnyAddress(t *testing.T) {
	m, host := newMember(t, testOptions()), wire.NodeID{7}
	own := netip.MustParseAddrPort("127.0.0.1:17001")
	if !m.addrTaken(own, host) {
		t.Error("a member would dial its own address")
	}
	m.join.attempt = &attempt{host: host, at: own}
	if m.addrTaken(own, host) {
		t.Error("a joining node does not dial its host")
	}
}

// A failed member may only have moved, and know no valid address. A seed peer may lead to it.
func TestSeedPeersAreTriedWhileAMemberHasFailed(t *testing.T) {
	options := testOptions()
	options.Logs = true
	m, seeds := newMember(t, options), []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:17009")}
	established, result := m.State().Apply(topology.AddSlots{Shard: topology.ShardID{1}, Epoch: 1, Slots: slots.All()})
	if !result.Changed {
		t.Fatal(result.Err)
	}
	m.do(func() { m.install(established) })
	m.do(func() { m.Watch(true, "") })
	if sent := m.doOnly(func() { m.trySeeds(seeds) }); len(sent) > 0 {
		t.Errorf("while no member has failed, the node sends %v", sent)
	}
	for range 1000 {
		m.clock.Now += 100 * time.Millisecond
		m.do(func() {})
	}
	if sent := m.doOnly(func() { m.trySeeds(seeds) }); count(sent, step.SendDatagram) != 1 {
		t.Errorf("its peer is %v, and the node sends %v", m.Health(peer), sent)
	}
}
