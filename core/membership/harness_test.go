package membership

import (
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// member is a Node under test: one of the two members of a cluster. The other never answers.
type member struct {
	*Node
	t        testing.TB
	clock    step.Clock
	settings Settings
	counters Counters
}

// nopHost is a Host that has no keys and does nothing.
type nopHost struct{}

func (nopHost) Installed(*topology.State)                  {}
func (nopHost) ServingChanged()                            {}
func (nopHost) Release()                                   {}
func (nopHost) Receive(*wire.Envelope, bool) (bool, error) { return false, nil }
func (nopHost) Heard(wire.NodeID, topology.Stamp)          {}
func (nopHost) Held() (held slots.Set, loaded bool)        { return held, true }
func (nopHost) EndMigration(_ SlotRequest, done Outcome)   { done(0, nil) }
func (nopHost) Objection(topology.Command) error           { return nil }

var (
	self, peer  = wire.NodeID{1}, wire.NodeID{2}
	peerAddress = netip.MustParseAddrPort("127.0.0.1:17002")
)

func testOptions() Options {
	return Options{
		Announce: Announce{Host: "127.0.0.1", ClientPort: 7001, BusPort: 17001}, Gossip: gossip.DefaultConfig(), MaxDatagram: wire.MaxDatagram,
		Consensus: DefaultConsensus(), VoterReplacement: time.Minute, Random: random.New(1), Streams: 100, StreamIdle: 15 * time.Second,
		Marks: &marks.Set{},
	}
}

func newMember(t testing.TB, options Options) *member {
	t.Helper()
	m := newMemberWithPeerAt(t, options, peerAddress.Port())
	if !m.BootDurable() {
		t.Fatal("the boot is not durable")
	}
	return m
}

// newMemberWithPeerAt returns a member whose peer is configured at the given loopback port.
func newMemberWithPeerAt(t testing.TB, options Options, peerPort uint16) *member {
	t.Helper()
	specs := make([]topology.ShardSpec, 2)
	for i := range specs {
		id := byte(i + 1)
		specs[i] = topology.ShardSpec{ID: topology.ShardID{id}, Epoch: 1, Nodes: []topology.Node{{
			ID: wire.NodeID{id}, Host: "127.0.0.1", ClientPort: 7000 + uint16(id), BusPort: 17000 + uint16(id),
		}}}
	}
	specs[1].Nodes[0].BusPort = peerPort
	state, err := topology.Build(wire.ClusterID{9}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	m := &member{t: t, clock: step.Clock{Now: time.Second, Wall: 1_767_225_600_000}, settings: DefaultSettings()}
	records := FoundingLog(self, 0, state)
	m.Node, err = New(options, &m.settings, &step.Current{}, &m.counters, nopHost{}, Recovered{Position: uint64(len(records)), Records: records})
	if err != nil {
		t.Fatal(err)
	}
	m.do(m.Resume)
	m.do(func() { m.Persisted(m.log.appended) })
	return m
}

// do runs f and then Advance in one step, checks the invariants and returns the effects.
func (m *member) do(f func()) []step.Effect {
	m.t.Helper()
	m.at.Begin(m.clock)
	f()
	m.Advance()
	if err := m.Check(); err != nil {
		m.t.Error(err)
	}
	return m.at.Effects
}

// doOnly runs f in a step without Advance and returns the effects.
func (m *member) doOnly(f func()) []step.Effect {
	m.at.Begin(m.clock)
	f()
	return m.at.Effects
}

// envelope returns a harmless message from sender.
func envelope(sender wire.NodeID) []byte {
	e := wire.Envelope{Kind: wire.KindSlot, Cluster: wire.ClusterID{9}, Sender: sender, Boot: 1, Payload: []byte{0, byte(actionNotice)}}
	return e.Append(nil)
}

func count(effects []step.Effect, kind step.EffectKind) (count int) {
	for i := range effects {
		if effects[i].Kind == kind {
			count++
		}
	}
	return count
}

func (nopHost) Consult(_ topology.Command, done func(error)) { done(nil) }
func (nopHost) Loading() bool                                { return false }
func (nopHost) ReleasingChanged()                            {}
func (nopHost) Ignores(topology.Party, netip.AddrPort) bool  { return false }
func (nopHost) RefusesJoin(topology.Node) error              { return nil }
func (nopHost) JoinRefused(error)                            {}
