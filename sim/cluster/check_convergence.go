package cluster

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// Invariant (liveness): after the heal, the healed nodes are up, consider each other alive, have
// the same configuration, and serve every slot that they can serve without the other nodes.

// expectation is the state that the cluster must reach after the heal. Anything missing is a stall,
// unless this file shows that the healed nodes cannot achieve it alone.
type expectation struct {
	// nodes is set for each node that must be up.
	nodes []bool
	// together is set for those that must also form one cluster. The others have left it or never
	// joined.
	together []bool
	// state is the configuration from which the other fields are derived.
	state *topology.State
	// serving is set if the nodes must serve the slots that they own.
	serving bool
	// served has the slots that must be served. Operations on other slots may fail.
	served slots.Set
	// stuck is set for healthy nodes that cannot serve, because they need an unhealed node or a
	// configuration change that has no quorum.
	stuck []bool
}

// expect returns the current expectation. It is cached, because it is called often and rarely
// changes.
func (c *Cluster) expect() *expectation {
	if c.expected == nil || !c.expected.holds(c) {
		c.expected = c.newExpectation()
	}
	return c.expected
}

func (e *expectation) holds(c *Cluster) bool {
	if e.state != c.reference() {
		return false
	}
	for i := range c.nodes {
		if e.together[i] && (c.leaving[i] || c.leftOut(i, e.state)) {
			return false
		}
	}
	for i, expected := range e.nodes {
		if expected != (c.healed(i) && !c.gone(i)) {
			return false
		}
		if c.partlyHealed && e.together[i] && e.state != nil {
			if shard, _ := e.state.ShardOf(c.ids[i]); e.stuck[i] == c.canServe(e, shard) {
				return false
			}
		}
	}
	return true
}

func (c *Cluster) newExpectation() *expectation {
	e := &expectation{nodes: make([]bool, len(c.nodes)), together: make([]bool, len(c.nodes)), stuck: make([]bool, len(c.nodes)), state: c.reference()}
	for i := range c.nodes {
		e.nodes[i] = c.healed(i) && !c.gone(i)
		e.together[i] = e.nodes[i] && !c.leaving[i] && !c.leftOut(i, e.state)
	}
	for i := range c.nodes {
		if !e.together[i] || e.state == nil {
			continue
		}
		shard, _ := e.state.ShardOf(c.ids[i])
		e.stuck[i] = !c.canServe(e, shard)
		if !e.stuck[i] {
			e.served = e.served.Union(e.state.SlotsOf(shard.ID))
		}
	}
	e.serving = e.served.Len() > 0
	if c.Config.FullCoverage {
		e.serving = e.served.Len() == slots.Count
	}
	return e
}

// canServe reports whether the healed nodes can serve a shard in which they have a member.
//
// With a raft quorum, they can if all in-sync members are among them. Otherwise they need an
// in-sync member that has not restarted, because a missing member may have more data than a
// restarted one. If the primary is missing, that member's settings must also let it take over.
//
// Without a quorum the configuration cannot change. No member may then be missing, have restarted,
// or wait for the outcome of its proposal to take over.
func (c *Cluster) canServe(e *expectation, shard topology.Shard) bool {
	if !c.partlyHealed && !slices.ContainsFunc(c.Config.Nodes, func(n NodeConfig) bool { return n.Unhealed }) {
		return true
	}
	missing := func(id topology.NodeID) bool {
		i := slices.Index(c.ids, id)
		return i < 0 || !e.together[i]
	}
	unchanged := func(id topology.NodeID) bool {
		d := c.driverOf(id)
		if d == nil || missing(id) {
			return false
		}
		known, _ := e.state.Node(id)
		replica, inSync := shard.InSyncReplica(id)
		return known.Boot == d.node.Boot() && (!inSync || shard.Revision == 0 || replica.Boot == known.Boot)
	}
	if c.needsTakeover(c.driverOf(shard.Primary)) {
		return false
	}
	// A primary with an empty or restored log waits for every member, until an operator steps in.
	if d := c.driverOf(shard.Primary); d != nil && d.node.Replication() != nil && (c.facts.LostSynced(d.index) || d.node.Replication().End().Epoch == 0) {
		if awaited, waits := d.node.Replication().AwaitedMember(); waits && missing(awaited) {
			return false
		}
	}
	if c.hasQuorum(e) {
		return !slices.ContainsFunc(shard.InSync, missing) ||
			slices.ContainsFunc(shard.InSync, func(id topology.NodeID) bool {
				return unchanged(id) && (!missing(shard.Primary) || c.driverOf(id).takesOver())
			})
	}
	return !slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		return !unchanged(id) || c.driverOf(id).proposesItself()
	})
}

// proposesItself reports whether a replica awaits the outcome of its takeover. It renews no lease
// until then, because the proposal may still commit.
func (d *driver) proposesItself() bool {
	repl := d.node.Replication()
	return repl != nil && repl.TakesOver() && repl.AwaitsProposal()
}

// takesOver reports whether a node's settings let it replace a silent primary.
func (d *driver) takesOver() bool {
	_, automatic := d.facts.Settings.Takeover()
	return automatic || d.cluster.Config.Unchecked // an unchecked run does not follow the settings
}

// needsTakeover reports whether a restarted primary has only part of a full sync, and no other
// member has any log. Only an operator may accept those data.
func (c *Cluster) needsTakeover(d *driver) bool {
	if !d.isUp() {
		return false
	}
	repl := d.node.Replication()
	return repl != nil && repl.PrimaryTerm() > 0 && repl.Incomplete() &&
		!slices.ContainsFunc(repl.Shard().Members, func(id topology.NodeID) bool {
			return c.driverOf(id).mayHaveLog()
		})
}

// mayHaveLog reports whether a node has a position in its shard's log, or may find one when it has
// recovered. The keys of a dump have one until they change.
func (d *driver) mayHaveLog() bool {
	if d == nil || d.node.Replication() == nil {
		return true
	}
	repl := d.node.Replication()
	return !repl.Incomplete() && d.facts.OrDump(repl.End()).Epoch > 0
}

// leftOut reports whether a new node is excused from joining, because its log has failed, it was
// never told to join, or the node that it was told to meet has left the cluster.
func (c *Cluster) leftOut(index int, state *topology.State) bool {
	if !c.Config.Nodes[index].Empty || state == nil {
		return false
	}
	_, member := state.Node(c.ids[index])
	return !member && (c.logFailed(index) || c.abandoned[index] || c.joinedFormerMember(index, state))
}

// joinedFormerMember reports whether a node has formed a separate cluster with a node that was
// removed or has lost its disk, and has no seed peers that would lead it out again.
func (c *Cluster) joinedFormerMember(index int, state *topology.State) bool {
	d := c.nodes[index]
	if !d.hasNode() || d.node.State().Cluster == state.Cluster || len(c.Config.Nodes[index].Seeds) > 0 {
		return false
	}
	return slices.ContainsFunc(c.nodes, func(other *driver) bool {
		if !other.hasNode() || other == d {
			return false
		}
		if !c.leaving[other.index] && !c.gone(other.index) {
			return false
		}
		_, member := d.node.State().Node(other.node.ID())
		return member
	})
}

// healed reports whether the heal includes a node.
func (c *Cluster) healed(index int) bool { return !c.Config.Nodes[index].Unhealed }

// gone reports whether a node is permanently lost: a fault destroyed synced data on its disk, and
// it now refuses to start or has a new identity.
func (c *Cluster) gone(index int) bool {
	d := c.nodes[index]
	refused := c.startErrors[index] != nil && isDamage(c.startErrors[index])
	reborn := d.isUp() && d.node.ID() != c.ids[index]
	return (refused || reborn) && c.diskDamaged(index)
}

// isGone is like gone, but takes a node's ID.
func (c *Cluster) isGone(id topology.NodeID) bool {
	index := slices.Index(c.ids, id)
	return index >= 0 && c.gone(index)
}

func isDamage(refusal error) bool {
	var damage *storage.DamageError
	var data badDataError
	return errors.As(refusal, &damage) || errors.As(refusal, &data) || errors.Is(refusal, core.ErrIdentityLost)
}

// heal ends the chaos phase for all clients and operators, and for all nodes but the unhealed ones.
func (c *Cluster) heal() {
	core := append(c.Config.ClientNames(), c.Config.OperatorNames()...)
	if c.prober != nil {
		core = append(core, proberHost)
	}
	for i, h := range c.hosts {
		if c.healed(i) {
			core = append(core, h.Name())
		}
	}
	if len(core) == len(c.World.Hosts()) {
		c.World.Heal()
		c.oracle.Heal(c.World.Now())
		c.partlyHealed = c.replicated() && c.hasFault(sim.FaultWipe)
		return
	}
	c.World.HealAmong(core...)
	c.partlyHealed = true
}

// worthTrying reports whether an operation that starts now can be answered. Clients skip the
// others, because each would cost many timeouts.
func (c *Cluster) worthTrying(t *task) bool {
	if c.dropsBacklog() || (t.keyed && c.stuckOpen(t.slot)) {
		return false
	}
	if !c.partlyHealed && !c.hasOrphanedSlots() {
		return true
	}
	e := c.expect()
	return e.serving && (!t.keyed || e.served.Contains(t.slot))
}

// unhealedAddress reports whether an address belongs to a node that stayed unhealed, that cannot
// serve without one, or that is outside the cluster. Clients go there only when redirected.
func (c *Cluster) unhealedAddress(address transport.Address) bool {
	return c.partlyHealed && c.cannotServeAt(address)
}

// cannotServeAt reports whether the node at an address is outside the healed cluster or stuck.
func (c *Cluster) cannotServeAt(address transport.Address) bool {
	i := c.nodeAt(address)
	return i >= 0 && (!c.expect().together[i] || c.expect().stuck[i])
}

// hasOrphanedSlots reports whether some slots will never be served after the heal. Either their
// owner is gone, or operators left them unassigned, for example by a DELSLOTS that seemed to fail
// and committed later.
func (c *Cluster) hasOrphanedSlots() bool {
	if c.World.Now() < c.Config.Chaos {
		return false
	}
	e := c.expect()
	if c.reconfigures() && c.operatorsDone() && e.state != nil && e.state.AssignedSlots() < slots.Count {
		return true
	}
	if c.Config.AppendFsync == "" {
		return false
	}
	for i := range c.nodes {
		if c.Config.Nodes[i].Share > 0 && c.gone(i) {
			return true
		}
	}
	return false
}

// stuckOpen reports whether a slot stays open forever with keys that no node serves: its target's
// shard is down for good, or it has stopped importing and failed logs leave no quorum to close it.
func (c *Cluster) stuckOpen(slot slots.Slot) bool {
	if c.World.Now() < c.Config.Chaos {
		return false
	}
	e := c.expect()
	if e.state == nil {
		return false
	}
	open, isOpen := e.state.OpenSlotOf(slot)
	if !isOpen {
		return false
	}
	shard, _ := e.state.Shard(open.Target)
	target := slices.Index(c.ids, shard.Primary)
	present := target >= 0 && e.together[target]
	if !c.canServe(e, shard) || (!present && len(shard.Members) == 1) {
		return true
	}
	return !c.hasQuorum(e) && present && c.nodes[target].node != nil && !c.nodes[target].node.Imports(slot)
}

// operatorsDone reports whether the world is healed and all operators have finished.
func (c *Cluster) operatorsDone() bool {
	return c.World.Now() >= c.Config.Chaos && !slices.ContainsFunc(c.operators, func(o *operator) bool {
		return o == nil || !o.idle()
	})
}

// whyNotConverged describes how a node falls short of the expectation, or returns "".
func (c *Cluster) whyNotConverged(e *expectation, index int) string {
	d := c.nodes[index]
	switch {
	case c.shouldFence(e, index) && !core.Inspect(d.node).Fenced():
		return "has lost its disk and has not fenced itself, although its old cluster still sends to it"
	case !e.nodes[index]:
		return ""
	case !d.isUp():
		return "is down"
	case d.host.Paused():
		return "is paused"
	case d.mayBeDeparting():
		return "may be shutting down"
	case c.isForgotten(e, index):
		return "has not learned that the cluster forgot it"
	case !e.together[index]:
		return ""
	case e.serving && !e.stuck[index] && !d.node.Serving():
		return "is not serving"
	}
	for i, id := range c.ids {
		if _, member := d.node.State().Node(id); e.together[i] && !member {
			return "is in a cluster without " + c.hosts[i].Name()
		}
		if e.together[i] && d.node.Health(id) != topology.Alive {
			return fmt.Sprintf("sees %s as %v", c.hosts[i].Name(), d.node.Health(id))
		}
	}
	if problem := c.wrongAddress(e, d); problem != "" {
		return problem
	}
	return c.disagreement(e, d)
}

// shouldFence reports whether a node must fence itself. It has lost its disk, has started again
// with cluster-init, and is now alone in a new cluster. Its old cluster still lists it, and keeps
// sending to its address.
func (c *Cluster) shouldFence(e *expectation, index int) bool {
	foundsAgain := c.Config.Nodes[index].Init && c.gone(index) && c.startErrors[index] == nil
	if !foundsAgain || e.state == nil || c.hasFault(sim.FaultMove) {
		return false
	}
	_, member := e.state.Node(c.ids[index])
	return member && e.state.AssignedSlots() > 0 && slices.Contains(e.together, true) &&
		len(c.nodes[index].node.State().Nodes()) == 1
}

// isForgotten reports whether a node still considers itself a member of a cluster that has
// forgotten it. Any member that it contacts should tell it.
func (c *Cluster) isForgotten(e *expectation, index int) bool {
	if e.state == nil || !c.leaving[index] || c.logFailed(index) {
		return false
	}
	state := c.nodes[index].node.State()
	_, member := e.state.Node(c.ids[index])
	return !member && state.Cluster == e.state.Cluster && !state.Stamp().Newer(e.state.Stamp()) &&
		c.canFindMember(e, index)
}

// canFindMember reports whether a node has seed peers, or knows an address at which a healthy
// member still is. Only it can make contact, because members send nothing to a forgotten node.
func (c *Cluster) canFindMember(e *expectation, index int) bool {
	if !c.hasFault(sim.FaultMove) || len(c.Config.Nodes[index].Seeds) > 0 {
		return true
	}
	for i := range c.nodes {
		if e.together[i] && c.knowsAddress(index, i) {
			return true
		}
	}
	return false
}

// disagreement describes how a healthy node's configuration has not converged, or returns "".
// Without a quorum, the healthy nodes need only have the same version.
func (c *Cluster) disagreement(e *expectation, d *driver) string {
	for i, other := range c.nodes {
		if e.together[i] && other != nil && other.node != nil && other.node.State().Stamp() != d.node.State().Stamp() {
			return fmt.Sprintf("has configuration version %d, but %s has %d",
				d.node.State().Version, other.host.Name(), other.node.State().Version)
		}
	}
	leader := c.driverOf(d.node.Consensus().Leader())
	behindLeader := leader == nil || d.node.Consensus().Applied() < leader.node.Consensus().Applied()
	if c.restoredVoters[d.index] && d.inRaftGroup() && c.hasQuorum(e) && behindLeader {
		return "was restored, and has not caught up with the raft leader"
	}
	// A node whose disk has lost synced records is exempt, because raft guarantees nothing once a
	// voter has forgotten entries that it acknowledged.
	if !d.node.Idle() && !c.facts.LostSynced(d.index) && !c.logFailed(d.index) && c.hasQuorum(e) {
		return "has a pending configuration change"
	}
	return ""
}

// inRaftGroup reports whether a node is a raft member and has not learned of its removal. A removed
// one has no leader, and stays Leaving for as long as a voter is gone.
func (d *driver) inRaftGroup() bool {
	role := d.node.Consensus().Role()
	return role != consensus.Observer && role != consensus.Leaving
}

// hasQuorum reports whether a quorum of the raft voters is healthy.
func (c *Cluster) hasQuorum(e *expectation) bool {
	well := func(voter topology.NodeID) bool {
		j := slices.Index(c.ids, voter)
		return j >= 0 && e.nodes[j] && !c.logFailed(j)
	}
	// A voter that has learned of its removal no longer votes, even if the others still count it.
	removed := func(voter topology.NodeID) bool {
		d := c.driverOf(voter)
		return d != nil && e.state != nil && !slices.Contains(e.state.Voters(), voter) && !d.inRaftGroup()
	}
	members := 0
	for i, d := range c.nodes {
		if !e.together[i] || !d.hasNode() || d.node.Consensus().Role() == consensus.Observer {
			continue
		}
		members++
		if !d.node.Consensus().Quorum(func(voter topology.NodeID) bool { return well(voter) && !removed(voter) }) {
			return false
		}
	}
	return members > 0
}

// wrongAddress describes a peer whose address is outdated in a node's configuration, or returns "".
// That is allowed without a quorum, and for a peer whose log is damaged or has failed. A single
// node may have no address, because it has no peer to learn it from.
func (c *Cluster) wrongAddress(e *expectation, d *driver) string {
	if !c.hasQuorum(e) {
		return ""
	}
	for i, id := range c.ids {
		if !e.together[i] || c.facts.LostSynced(i) || c.logFailed(i) {
			continue
		}
		address := c.announced(i, BusPort).Addr()
		node, _ := d.node.State().Node(id)
		if node.Host != address.String() && (node.Host != "" || !c.mustLearnAddress(i)) {
			return fmt.Sprintf("has %s at address %s instead of %v", c.hosts[i].Name(), node.Host, address)
		}
	}
	return ""
}

// divergedReplica describes a replica whose data differ from its primary's, or returns "". A
// replica whose primary was not healed is exempt.
func (c *Cluster) divergedReplica() string {
	if !c.replicated() {
		return ""
	}
	e := c.expect()
	for i, d := range c.nodes {
		if !e.together[i] || e.stuck[i] {
			continue
		}
		own, _ := d.node.State().ShardOf(d.node.ID())
		at := slices.Index(c.ids, own.Primary)
		if at < 0 || at == i || !e.together[at] {
			continue
		}
		// This runs after each event, so it computes the digests only if the sizes agree.
		primary, replica := c.nodes[at].node.Space(), d.node.Space()
		if primary.Len() != replica.Len() || primary.Digest() != replica.Digest() {
			return d.host.Name() + " has different data than its primary"
		}
	}
	return ""
}
