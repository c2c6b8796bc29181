package planner

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// planModel is a cluster reduced to its configuration and its nodes' conditions.
type planModel struct {
	t          rapid.TB
	options    Options
	state      *topology.State
	conditions map[topology.NodeID]Condition
}

// newPlanModel returns a cluster of nodes in the given zones. The first node has all slots.
func newPlanModel(t rapid.TB, policy topology.Policy, nodes []topology.Node) *planModel {
	specs := make([]topology.ShardSpec, len(nodes))
	for i, node := range nodes {
		node.ID, node.Boot = topology.NodeID{byte(i + 1)}, 1
		node.ClientPort, node.BusPort = cmp.Or(node.ClientPort, 7000), 17000
		specs[i] = topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{node}}
	}
	specs[0].Slots = slots.All()
	state, err := topology.Build(topology.ClusterID{1}, specs...)
	if err != nil {
		t.Fatal(err)
	}
	m := &planModel{t: t, state: state.WithFormat(topology.NewestFormat()), conditions: map[topology.NodeID]Condition{}}
	m.setPolicy(policy)
	return m
}

func (m *planModel) setPolicy(policy topology.Policy) {
	for _, set := range policy.Settings() {
		m.apply(topology.SetSetting(set))
	}
}

func (m *planModel) apply(change topology.Command) {
	next, result := m.state.Apply(change)
	if result.Err != nil {
		m.t.Fatalf("%v: %v\n%v", change, result.Err, m.state)
	}
	m.state = next
}

func (m *planModel) condition(id topology.NodeID) Condition { return m.conditions[id] }

func (m *planModel) up(id topology.NodeID) bool { return m.conditions[id].Health == topology.Alive }

func (m *planModel) draining(id topology.NodeID) bool { return slices.Contains(m.state.Draining(), id) }

// safety returns the number of a shard's live in-sync members, and of the domains of those that stay.
func (m *planModel) safety(state *topology.State, id topology.ShardID) (copies, domains int) {
	shard, _ := state.Shard(id)
	seen := map[topology.Domain]bool{}
	for _, member := range shard.InSync {
		if node, _ := state.Node(member); m.up(member) {
			copies++
			if !m.draining(member) {
				seen[node.Domain()] = true
			}
		}
	}
	return copies, len(seen)
}

// plan applies the planner's next change, checks that it is safe, and reports whether there was
// one.
func (m *planModel) plan() bool {
	change := m.options.NewLayout(m.state, m.condition).Next()
	if change == nil {
		return false
	}
	before, members := m.state, m.state.Policy().Members
	m.apply(before.Guard(change.Command))
	if m.state == before || m.conditions[change.Subject].Pinned {
		m.t.Fatalf("%s: no effect, or the node is pinned", change.Text)
	}
	for _, shard := range before.Shards() {
		copies, domains := m.safety(before, shard.ID)
		if now, spread := m.safety(m.state, shard.ID); before.HasCopies(shard.ID) && (now < min(copies, members) || spread < min(domains, members)) {
			m.t.Fatalf("%s: leaves %d of %d copies in %d of %d domains\n%v", change.Text, now, copies, spread, domains, before)
		}
	}
	switch c := change.Command.(type) {
	case topology.Forget:
		shard, _ := before.Shard(c.Shard)
		copies, _ := m.safety(before, c.Shard)
		needed := slices.Contains(shard.InSync, c.Node) || copies < min(members, 2) || !slices.Contains(change.Ask, shard.Primary)
		if m.conditions[c.Node].Health != topology.Failed || before.HasCopies(c.Shard) && needed {
			m.t.Fatalf("%s: it may have the only copy\n%v", change.Text, before)
		}
	case topology.BeginMigration:
		for _, other := range before.Migrations() {
			if other.Source == c.Source || other.Source == c.Target || other.Target == c.Source || other.Target == c.Target {
				m.t.Fatalf("%s: one of the shards is in another migration\n%v", change.Text, before)
			}
		}
		if before.ManualSlots() && NewLayout(before, m.condition).Evens(&c) {
			m.t.Fatalf("%s: the operator has assigned these slots\n%v", change.Text, before)
		}
		from, _ := m.safety(before, c.Source)
		if to, _ := m.safety(before, c.Target); to < min(from, members) {
			m.t.Fatalf("%s: from %d copies to %d\n%v", change.Text, from, to, before)
		}
	}
	return true
}

// react makes one of the changes that the nodes make by themselves: a failover, a change of an
// in-sync set, or the commit of a migration. It reports whether there was one.
func (m *planModel) react() bool {
	for _, shard := range m.state.Shards() {
		for _, id := range shard.Members {
			switch inSync := slices.Contains(shard.InSync, id); {
			case (!m.up(shard.Primary) || m.isRelieved(&shard) && !m.draining(id)) && m.up(id) && inSync:
				m.apply(topology.Promote{Shard: shard.ID, Epoch: shard.Epoch, Node: id, Boot: 1})
			case !m.up(shard.Primary) || inSync == m.up(id):
				continue
			case inSync:
				m.apply(topology.RemoveInSync{Shard: shard.ID, Epoch: shard.Epoch, Node: id})
			default:
				m.apply(topology.AddInSync{Shard: shard.ID, Epoch: shard.Epoch, Node: id, Boot: 1})
			}
			return true
		}
	}
	if moves := m.state.Migrations(); len(moves) > 0 {
		move := moves[0]
		next, result := m.state.Apply(topology.CommitMigration{Name: move.Name, Attempt: 1, TargetBoot: 1})
		if m.state = next; result.Err != nil {
			m.apply(topology.EndMigration{Name: move.Name, Attempt: 1})
		}
		return true
	}
	return false
}

// isRelieved reports whether a shard's primary is draining, and enough other members are in sync.
func (m *planModel) isRelieved(shard *topology.Shard) bool {
	staying := slices.DeleteFunc(slices.Clone(shard.InSync), m.draining)
	return m.draining(shard.Primary) && m.state.HasCopies(shard.ID) && len(staying) >= m.state.Policy().Members
}

// expectDrained checks that no draining node has slots, unless the others are too few for the policy.
func (m *planModel) expectDrained() {
	policy, draining := m.state.Policy(), m.state.Draining()
	if policy.Shards == topology.AutoShards {
		policy.Shards = 1
	}
	suffice := len(m.state.Nodes())-len(draining) >= policy.Shards*policy.Members
	for _, id := range draining {
		if shard, _ := m.state.ShardOf(id); suffice && (m.state.HasCopies(shard.ID) || len(shard.Members) > 1) {
			m.t.Fatalf("node %v is not drained\n%v", id, m.state)
		}
	}
}

// converge runs until nothing changes, which an oscillating planner never reaches. eager says
// whether the planner goes before the nodes.
func (m *planModel) converge(eager bool) {
	for range 30 * len(m.state.Nodes()) {
		if !(eager && m.plan()) && !m.react() && !m.plan() {
			return
		}
	}
	m.t.Fatalf("the planner does not converge: %+v\n%v", Next(m.state, m.condition), m.state)
}

// expectPolicy checks that a cluster whose nodes are all up is as close to its policy as it can be.
// Shards are not dissolved to get replicas for the others.
func (m *planModel) expectPolicy() {
	policy, spares := m.state.Policy(), 0
	var sizes []int
	short := false
	for _, shard := range m.state.Shards() {
		if owned := m.state.SlotsOf(shard.ID).Len(); owned == 0 {
			spares += len(shard.Members)
		} else if sizes, short = append(sizes, owned), short || len(shard.InSync) < policy.Members; len(shard.Members) > policy.Members {
			m.t.Fatalf("shard %v has too many members\n%v", shard.ID, m.state)
		}
	}
	switch {
	case short && spares > 0:
		m.t.Fatalf("a shard lacks a replica beside a spare\n%v", m.state)
	case len(sizes) > policy.Shards:
		m.t.Fatalf("%d shards are too many\n%v", len(sizes), m.state)
	case short:
	case len(sizes) < policy.Shards && spares >= policy.Members:
		m.t.Fatalf("%d shards and %d spares\n%v", len(sizes), spares, m.state)
	case 50*(slices.Max(sizes)-slices.Min(sizes)) > slots.Count/len(sizes):
		m.t.Fatalf("the shards have %v slots", sizes)
	}
}

func drawPolicy(t *rapid.T) topology.Policy {
	return topology.Policy{Shards: rapid.SampledFrom([]int{1, 2, 3, 4, topology.AutoShards}).Draw(t, "shards"), Members: rapid.IntRange(1, 3).Draw(t, "members")}
}

// From any state that failures, returns, drains and changes of the policy lead to, each change is safe and
// the planner converges. Once all nodes are up, it reaches the policy.
func TestPlannerIsSafeAndConverges(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]topology.Node, rapid.IntRange(2, 10).Draw(t, "nodes"))
		zones := rapid.SampledFrom([][]string{{""}, {"a", "b"}, {"a", "b", "c"}, {"a", "a", "b", ""}}).Draw(t, "zones")
		for i := range nodes { // nodes with one hostname are each other's successors
			nodes[i] = topology.Node{
				Zone: rapid.SampledFrom(zones).Draw(t, "zone"), Host: fmt.Sprint("10.0.0.", rapid.IntRange(1, 4).Draw(t, "host")),
				Hostname: fmt.Sprint("n", i/2),
			}
		}
		m := newPlanModel(t, drawPolicy(t), nodes)
		for range rapid.IntRange(0, 12).Draw(t, "events") {
			for range rapid.IntRange(0, 8).Draw(t, "steps") {
				if !rapid.Bool().Draw(t, "planner") || !m.plan() {
					m.react()
				}
			}
			switch id := rapid.SampledFrom(m.state.Nodes()).Draw(t, "node").ID; rapid.IntRange(0, 7).Draw(t, "event") {
			case 0:
				m.setPolicy(drawPolicy(t))
			case 1:
				m.converge(true)
			case 2:
				m.apply(topology.SetDraining(id, !m.draining(id)))
			case 3:
				m.apply(topology.SetManualSlots(!m.state.ManualSlots()))
			default:
				m.conditions[id] = rapid.SampledFrom([]Condition{
					{Health: topology.Failed}, {Health: topology.Failed, Lost: true}, {}, {Health: topology.Suspected}, {Pinned: true},
				}).Draw(t, "condition")
			}
		}
		m.converge(rapid.Bool().Draw(t, "eager"))
		clear(m.conditions)
		m.converge(rapid.Bool().Draw(t, "eager"))
		m.expectDrained()
		m.apply(topology.SetManualSlots(false))
		for _, id := range m.state.Draining() {
			m.apply(topology.SetDraining(id, false))
		}
		m.converge(rapid.Bool().Draw(t, "eager"))
		m.expectPolicy()
	})
}

// Nodes that are spread evenly over at least as many zones as a shard has members form shards that
// have no two members in one zone.
func TestPlannerSpreadsANewCluster(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		policy := topology.Policy{Shards: rapid.IntRange(1, 4).Draw(t, "shards"), Members: rapid.IntRange(1, 3).Draw(t, "members")}
		zones, nodes := rapid.IntRange(policy.Members, 4).Draw(t, "zones"), make([]topology.Node, policy.Shards*policy.Members)
		for i := range nodes {
			nodes[i] = topology.Node{Zone: fmt.Sprint(i % zones), Host: fmt.Sprint("10.0.0.", i+1)}
		}
		m := newPlanModel(t, policy, rapid.Permutation(nodes).Draw(t, "order"))
		m.converge(rapid.Bool().Draw(t, "eager"))
		m.expectPolicy()
		for _, shard := range m.state.Shards() {
			if _, domains := m.safety(m.state, shard.ID); domains != policy.Members {
				t.Fatalf("shard %v is in %d zones\n%v", shard.ID, domains, m.state)
			}
		}
	})
}

// Two new nodes in one zone do not form a shard with each other if an exchange avoids that.
func TestPlannerExchangesASpareForAReplica(t *testing.T) {
	t.Parallel()
	var nodes []topology.Node
	for i, zone := range []string{"b", "c", "a", "a"} {
		nodes = append(nodes, topology.Node{Zone: zone, Host: fmt.Sprint("10.0.0.", i+1)})
	}
	m := newPlanModel(t, topology.Policy{Shards: 2, Members: 2}, nodes)
	m.apply(topology.AddMember{Shard: topology.ShardID{1}, Epoch: 1, Node: topology.NodeID{2}, NodeEpoch: 2})
	m.converge(false)
	m.expectPolicy()
	for _, shard := range m.state.Shards() {
		if _, domains := m.safety(m.state, shard.ID); domains != 2 {
			t.Errorf("shard %v is in one zone\n%v", shard.ID, m.state)
		}
	}
}

// Two shards lose a replica. The first new node returns to its predecessor's shard, even while that
// node is only suspected. In the other shard it would stay beside a primary in its own zone.
func TestPlannerKeepsASuccessorForItsShard(t *testing.T) {
	t.Parallel()
	for _, health := range []topology.Health{topology.Suspected, topology.Failed} {
		var nodes []topology.Node
		for i, name := range []string{"c1", "b1", "a1", "c2", "c2"} {
			nodes = append(nodes, topology.Node{Zone: name[:1], Hostname: name, Host: fmt.Sprint("10.0.0.", i+1)})
		}
		m := newPlanModel(t, topology.Policy{Shards: 2, Members: 2}, nodes)
		m.apply(topology.AddMember{Shard: topology.ShardID{1}, Epoch: 1, Node: topology.NodeID{2}, NodeEpoch: 2})
		m.apply(topology.AddMember{Shard: topology.ShardID{3}, Epoch: 3, Node: topology.NodeID{4}, NodeEpoch: 4})
		m.converge(false)
		m.conditions[topology.NodeID{2}] = Condition{Health: topology.Failed, Lost: true}
		for _, health := range []topology.Health{health, topology.Failed} {
			m.conditions[topology.NodeID{4}] = Condition{Health: health}
			m.converge(false)
		}
		if shard, _ := m.state.ShardOf(topology.NodeID{5}); shard.ID != (topology.ShardID{3}) {
			t.Errorf("%v: the successor is in shard %v\n%v", health, shard.ID, m.state)
		}
	}
}

// newModelWithASuccessor returns two shards that lack a third member. Node 5 is a spare at the address
// of node 3, which is the primary of the second.
func newModelWithASuccessor(t *testing.T) *planModel {
	var nodes []topology.Node
	for _, host := range []int{1, 2, 3, 4, 3} {
		nodes = append(nodes, topology.Node{Host: fmt.Sprint("10.0.0.", host)})
	}
	m := newPlanModel(t, topology.Policy{Shards: 2, Members: 2}, nodes)
	m.apply(topology.AddMember{Shard: topology.ShardID{1}, Epoch: 1, Node: topology.NodeID{2}, NodeEpoch: 2})
	m.apply(topology.AddMember{Shard: topology.ShardID{3}, Epoch: 3, Node: topology.NodeID{4}, NodeEpoch: 4})
	m.converge(false)
	m.setPolicy(topology.Policy{Shards: 2, Members: 3})
	return m
}

// The successor of a primary waits for the failover, because its shard would otherwise keep one copy
// beside another that has three.
func TestPlannerKeepsASuccessorDuringAFailover(t *testing.T) {
	t.Parallel()
	m := newModelWithASuccessor(t)
	m.conditions[topology.NodeID{3}] = Condition{Health: topology.Suspected, FailsOver: true}
	m.converge(true)
	if shard, _ := m.state.ShardOf(topology.NodeID{5}); shard.ID != (topology.ShardID{3}) {
		t.Errorf("the successor is in shard %v\n%v", shard.ID, m.state)
	}
}

// If no replica takes over, the successor of the primary goes to a shard that can use it.
func TestPlannerStopsWaitingForAFailover(t *testing.T) {
	t.Parallel()
	m := newModelWithASuccessor(t)
	m.conditions[topology.NodeID{3}] = Condition{Health: topology.Failed, FailsOver: true}
	if m.plan() || !NewLayout(m.state, m.condition).Waits() {
		t.Fatalf("the planner does not wait for the failover\n%v", m.state)
	}
	m.conditions[topology.NodeID{3}] = Condition{Health: topology.Failed, Lost: true}
	m.plan()
	if shard, _ := m.state.ShardOf(topology.NodeID{5}); shard.ID != (topology.ShardID{1}) {
		t.Errorf("the successor is in shard %v\n%v", shard.ID, m.state)
	}
}

// A loss is critical while the shard has a copy to protect. Nothing that a new node waits for could help it afterwards.
func TestLossIsCriticalOnlyBesideALastCopy(t *testing.T) {
	t.Parallel()
	m := newPlanModel(t, topology.Policy{Shards: 1, Members: 2}, []topology.Node{{Host: "10.0.0.1"}, {Host: "10.0.0.2"}})
	m.converge(false)
	gone := func(id topology.NodeID) bool { return !m.up(id) }
	for i, want := range [][]topology.NodeID{{{1}}, nil} {
		m.conditions[topology.NodeID{byte(i + 1)}] = Condition{Health: topology.Failed}
		if got := NewLayout(m.state, m.condition).CriticalLosses(gone); !slices.Equal(got, want) {
			t.Errorf("after %d failures, the critical losses are %v", i+1, got)
		}
	}
}

// A node that has predecessors in two shards joins one of them.
func TestPlannerUsesASuccessorOfTwoNodes(t *testing.T) {
	t.Parallel()
	var nodes []topology.Node
	for _, host := range []int{1, 3, 2, 3, 3} {
		nodes = append(nodes, topology.Node{Host: fmt.Sprint("10.0.0.", host)})
	}
	m := newPlanModel(t, topology.Policy{Shards: 2, Members: 2}, nodes)
	m.apply(topology.AddMember{Shard: topology.ShardID{1}, Epoch: 1, Node: topology.NodeID{2}, NodeEpoch: 2})
	m.apply(topology.AddMember{Shard: topology.ShardID{3}, Epoch: 3, Node: topology.NodeID{4}, NodeEpoch: 4})
	m.converge(false)
	m.conditions[topology.NodeID{2}] = Condition{Health: topology.Failed}
	m.conditions[topology.NodeID{4}] = Condition{Health: topology.Failed}
	m.converge(false)
	if shard, _ := m.state.ShardOf(topology.NodeID{5}); !m.state.HasCopies(shard.ID) {
		t.Errorf("the successor is still a spare\n%v", m.state)
	}
}

// A replica that only the planner's node cannot reach stays in sync, and is still a copy.
func TestPlannerCountsALostMemberThatIsInSync(t *testing.T) {
	t.Parallel()
	m := newPlanModel(t, topology.Policy{Shards: 2, Members: 2}, []topology.Node{{Host: "10.0.0.1"}, {Host: "10.0.0.2"}, {Host: "10.0.0.3"}})
	move := topology.BeginMigration{
		Name: topology.MigrationName{1}, Attempt: 1, Source: topology.ShardID{1}, SourceEpoch: 1, SourceBoot: 1, Target: topology.ShardID{3}, TargetEpoch: 3,
	}
	move.Slots.Add(0)
	m.apply(move)
	m.apply(topology.AddMember{Shard: topology.ShardID{1}, Epoch: 1, Node: topology.NodeID{2}, NodeEpoch: 2})
	for m.react() {
	}
	m.conditions[topology.NodeID{2}] = Condition{Health: topology.Suspected, Lost: true}
	if change := Next(m.state, m.condition); change != nil {
		t.Errorf("%s\n%v", change.Text, m.state)
	}
}

// Two spares go to two of three shards. The third is then dissolved, even if it has most slots.
func TestPlannerChangesShardsAndReplicasTogether(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]topology.Node, 8)
		for i := range nodes {
			nodes[i] = topology.Node{Zone: fmt.Sprint(i % 3), Host: fmt.Sprint("10.0.0.", i+1)}
		}
		m := newPlanModel(t, topology.Policy{Shards: 3, Members: 2}, rapid.Permutation(nodes).Draw(t, "order"))
		m.converge(true)
		m.setPolicy(topology.Policy{Shards: 2, Members: 3})
		m.converge(rapid.Bool().Draw(t, "eager"))
		m.expectPolicy()
	})
}

// Whichever places the last nodes have, the shards that remain without them are in several zones.
func TestPlannerSpreadsADrainedCluster(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]topology.Node, 2*rapid.IntRange(2, 5).Draw(t, "shards"))
		for i := range nodes {
			nodes[i] = topology.Node{Zone: fmt.Sprint(i % 3), Host: fmt.Sprint("10.0.1.", i)}
		}
		firstDrained := nodes[len(nodes)-2].Host
		m := newPlanModel(t, topology.Policy{Shards: topology.AutoShards, Members: 2}, rapid.Permutation(nodes).Draw(t, "order"))
		m.converge(true)
		for _, node := range m.state.Nodes() {
			m.apply(topology.SetDraining(node.ID, node.Host >= firstDrained))
		}
		m.converge(rapid.Bool().Draw(t, "eager"))
		m.expectDrained()
		for _, shard := range m.state.Shards() {
			if _, domains := m.safety(m.state, shard.ID); domains != 2 && !m.draining(shard.Primary) {
				t.Fatalf("shard %v is in %d zones\n%v", shard.ID, domains, m.state)
			}
		}
	})
}
