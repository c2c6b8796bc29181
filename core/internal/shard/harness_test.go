package shard

import (
	"bytes"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// testNode is a store with the least that it needs around it: keys, membership and a disk that
// syncs at once. It has no clients.
type testNode struct {
	Store
	env env.Env
	// roles are all roles that the store has reported, in order.
	roles []Role
	// abandoned counts the calls of Abandon.
	abandoned int
	// pending are the effects that the pair has yet to carry out.
	pending []step.Effect
}

func (n *testNode) Apply(m *keyspace.Mutation) {
	if !n.MayChangeData() {
		panic("a replica changes its own data")
	}
	if n.Logs() {
		n.Write(m)
	}
	n.env.Space.ApplyBorrowed(m)
	n.env.Counters.Changes++
}

func (n *testNode) StatusChanged(old Status) {
	if n.Status.Role != old.Role {
		n.roles = append(n.roles, n.Status.Role)
	}
}

func (n *testNode) Persisted()                   {}
func (n *testNode) Abandon(bool)                 { n.abandoned++ }
func (n *testNode) Renumber(func(uint64) uint64) {}
func (n *testNode) LogRestarted(uint64)          {}
func (n *testNode) LogClosed()                   {}
func (n *testNode) CopiesChanged()               {}

func (n *testNode) set(value string) {
	n.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(value)), Key: []byte(value), Value: []byte(value)})
}

// clusterHost adapts a testNode to membership.Host.
type clusterHost struct{ store *Store }

func (h clusterHost) Installed(*topology.State)                             { h.store.OnConfig() }
func (h clusterHost) ServingChanged()                                       { h.store.OnServingChanged() }
func (clusterHost) Release()                                                {}
func (clusterHost) Heard(wire.NodeID, topology.Stamp)                       {}
func (clusterHost) Held() (held slots.Set, loaded bool)                     { return held, true }
func (clusterHost) EndMigration(membership.SlotRequest, membership.Outcome) {}
func (clusterHost) Objection(topology.Command) error                        { return nil }

func (h clusterHost) Receive(message *wire.Envelope, reliable bool) (known bool, err error) {
	if message.Kind != wire.KindReplication {
		return false, nil
	}
	return true, h.store.Receive(message, reliable)
}

// pair is a cluster of two shards with one node each. The first has all slots, and is the
// only voter.
type pair struct {
	t     *testing.T
	nodes [2]*testNode
	// initial is the first configuration, in which no boot is registered.
	initial *topology.State
	clock   step.Clock
	// cut drops all messages.
	cut bool
	// lazyAppends counts the lazy records that have been carried out.
	lazyAppends int
}

func newPair(t *testing.T) *pair {
	t.Helper()
	var specs [2]topology.ShardSpec
	for i := range specs {
		id := byte(i + 1)
		node := topology.Node{ID: wire.NodeID{id}, Host: "127.0.0.1", ClientPort: 7000 + uint16(id), BusPort: busAddress(i).Port()}
		specs[i] = topology.ShardSpec{ID: topology.ShardID{id}, Epoch: uint64(id), Nodes: []topology.Node{node}}
	}
	specs[0].Slots = slots.All()
	state, err := topology.Build(wire.ClusterID{9}, specs[:]...)
	if err != nil {
		t.Fatal(err)
	}
	state, _ = state.Apply(topology.SetVoters{Voters: []topology.NodeID{{1}}})
	p := &pair{t: t, initial: state.WithFormat(topology.NewestFormat()), clock: step.Clock{Now: time.Second, Wall: 1_767_225_600_000}}
	for i := range p.nodes {
		p.nodes[i] = p.newNode(specs[i].Nodes[0], p.initial)
	}
	p.until("both boots are registered", func() bool { return p.nodes[0].cluster.BootRegistered() && p.nodes[1].cluster.BootRegistered() })
	return p
}

func busAddress(node int) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(17001+node))
}

func (p *pair) newNode(self topology.Node, state *topology.State) *testNode {
	set := settings.Default()
	set.AppendOnly = true
	n := &testNode{env: env.Env{
		At: &step.Current{}, Settings: &set, Space: keyspace.New(1), Replies: &replies.Out{},
		Counters: &env.Counters{}, Dirty: &env.Dirty{}, Random: random.New(uint64(self.ID[0])), Marks: &marks.Set{},
	}}
	options := membership.Options{
		Announce: membership.Announce{Host: self.Host, ClientPort: self.ClientPort, BusPort: self.BusPort},
		Gossip:   gossip.DefaultConfig(), MaxDatagram: wire.MaxDatagram, Consensus: membership.DefaultConsensus(),
		VoterReplacement: time.Hour, Logs: true, Random: n.env.Random, Streams: 100, StreamIdle: time.Hour, Marks: n.env.Marks,
	}
	records := membership.FoundingLog(self.ID, 0, state)
	log := membership.Recovered{Position: uint64(len(records)), Records: records}
	var err error
	n.env.Cluster, err = membership.New(options, &set.BusSettings, n.env.At, &n.env.Counters.Bus, clusterHost{&n.Store}, log)
	if err != nil {
		p.t.Fatal(err)
	}
	n.Init(&n.env, n, Options{DataLog: true, Replication: replication.DefaultOptions()})
	p.step(n, func() {
		n.OnConfig()
		n.cluster.Resume()
		err = n.Open(0, func() error { return nil })
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return n
}

// step runs do in one step of a node, and checks the store's invariants.
func (p *pair) step(n *testNode, do func()) {
	p.t.Helper()
	n.env.At.Begin(p.clock)
	n.Commits.Accepted()
	if n.Status.Replicated {
		n.BeginStep()
	}
	do()
	n.Copies.Reconcile()
	n.cluster.Advance()
	n.Advance()
	n.cluster.Watch(true, n.Lease.WhyDown())
	n.EndStep(true, false)
	if err := errors.Join(n.Check(), n.CheckStep()); err != nil {
		p.t.Fatal(err)
	}
	for _, effect := range n.env.At.Effects {
		effect.Bytes = bytes.Clone(effect.Bytes)
		n.pending = append(n.pending, effect)
	}
}

// carryOut carries out an effect of a node.
func (p *pair) carryOut(from int, e *step.Effect) {
	n, peer, stream := p.nodes[from], p.nodes[1-from], e.Stream^step.InboundStream
	if e.Lazy {
		p.lazyAppends++
	}
	switch {
	case e.Kind == step.Append && e.Log == step.DataLog:
		p.step(n, func() { n.Store.Persisted(e.Position, false) })
	case e.Kind == step.Append:
		p.step(n, func() { n.cluster.Persisted(e.Position) })
	case p.cut:
	case e.Kind == step.SendDatagram && e.To == busAddress(from):
		p.step(n, func() { n.cluster.Datagram(e.To, e.Bytes) })
	case e.Kind == step.SendDatagram:
		p.step(peer, func() { peer.cluster.Datagram(busAddress(from), e.Bytes) })
	case e.Kind == step.OpenStream:
		p.step(peer, func() { peer.cluster.StreamOpened(stream, busAddress(from)) })
	case e.Kind == step.SendStream:
		p.step(peer, func() { peer.cluster.StreamData(stream, e.Bytes) })
	case e.Kind == step.CloseStream:
		p.step(peer, func() { peer.cluster.StreamClosed(stream) })
	}
}

// until advances time until a condition holds.
func (p *pair) until(what string, holds func() bool) {
	p.t.Helper()
	const tick = 10 * time.Millisecond
	for range 6000 {
		for i, n := range p.nodes {
			p.step(n, func() {})
			for len(n.pending) > 0 {
				effect := n.pending[0]
				n.pending = n.pending[1:]
				p.carryOut(i, &effect)
			}
		}
		if holds() {
			return
		}
		p.clock.Now += tick
		p.clock.Wall += tick.Milliseconds()
	}
	p.t.Fatalf("never: %s; the roles were %v and %v", what, p.nodes[0].roles, p.nodes[1].roles)
}

// addReplica proposes the second node as a replica of the first.
func (p *pair) addReplica() {
	n := p.nodes[1]
	target := p.nodes[0].ownShard()
	change := topology.AddMember{Shard: target.ID, Epoch: target.Epoch, Node: n.cluster.ID(), NodeEpoch: n.ownShard().Epoch}
	p.step(n, func() {
		if err := n.cluster.ProposeOwn(change, func(topology.Result, error) {}); err != nil {
			p.t.Fatal(err)
		}
	})
}

// newReplicatedPair returns a primary and its in-sync replica, with no roles recorded yet.
func newReplicatedPair(t *testing.T) (p *pair, primary, replica *testNode) {
	t.Helper()
	p = newPair(t)
	primary, replica = p.nodes[0], p.nodes[1]
	p.addReplica()
	p.until("the replica is in sync", func() bool {
		return len(primary.ownShard().InSync) == 2 && replica.machine.InSync() && primary.Status.Role == Serving
	})
	primary.roles, replica.roles, primary.abandoned = nil, nil, 0
	return p, primary, replica
}

func (clusterHost) Consult(_ topology.Command, done func(error)) { done(nil) }
func (clusterHost) Loading() bool                                { return false }
func (clusterHost) ReleasingChanged()                            {}
func (clusterHost) Ignores(topology.Party, netip.AddrPort) bool  { return false }
func (clusterHost) RefusesJoin(topology.Node) error              { return nil }
func (clusterHost) JoinRefused(error)                            {}
