package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: the cluster makes progress while faults last, as far as they allow. A shard serves
// again in bounded time if one of its in-sync members reaches a majority of the voters. Nodes that
// agree on the configuration do not pass a client around. And a blocked client is answered when its
// key gets data or leaves the node.

// progressInterval is the time between two checks of the shards and the blocked clients.
const progressInterval = 100 * time.Millisecond

// progressAccount tracks the shards that do not serve although they could.
type progressAccount struct {
	nextAt  time.Duration
	outages map[topology.ShardID]outage
}

// outage is a period in which a shard has not served, and the same nodes were healthy.
type outage struct {
	since   time.Duration
	healthy string
}

// checkProgress is called after each step.
func (m *monitor) checkProgress() {
	c := m.d.cluster
	a, now := &c.promises.progress, c.World.Now()
	if now < a.nextAt {
		return
	}
	a.nextAt = now + progressInterval
	for _, d := range c.nodes {
		if d != nil && d.node != nil && d.host.Up() && !d.host.Paused() {
			d.monitor.checkBlocked()
		}
	}
	state := c.commitsOf(m.d.node.State()).state
	if state == nil || c.Config.Network.Loss+c.Config.Network.Corrupt > 0 || c.Config.Network.Bandwidth > 0 || c.anyLostSynced() {
		return
	}
	if a.outages == nil {
		a.outages = map[topology.ShardID]outage{}
	}
	for _, shard := range state.Shards() {
		healthy, limit := "", time.Duration(0)
		if shard.Revision > 0 && !c.serves(&shard) {
			healthy, limit = c.couldServe(state, &shard)
		}
		switch o := a.outages[shard.ID]; {
		case healthy == "":
			delete(a.outages, shard.ID)
		case o.healthy != healthy:
			a.outages[shard.ID] = outage{now, healthy}
		case now-o.since > limit:
			c.World.Fail(sim.Stalled, "failover", fmt.Sprintf("the shard of %s has not served for %v, although %s are healthy and include an in-sync member and a majority of the voters",
				m.nameOf(shard.Primary), now-o.since, healthy))
		}
	}
}

// serves reports whether a shard's primary executes commands.
func (c *Cluster) serves(shard *topology.Shard) bool {
	d := c.driverOf(shard.Primary)
	if d == nil || d.monitor.now.epoch == 0 || d.host.Paused() {
		return false
	}
	_, lacking := d.monitor.withoutLease(d.monitor.now.shard.InSync, d.monitor.now.epoch)
	return !lacking && d.node.Replication().Serves()
}

// couldServe returns the names of a group of healthy nodes that can make a shard serve, and how
// long they may take. It returns "" if there is none, or if a member or voter outside the group is
// impaired but not gone, because such a node can delay the others for any length of time.
func (c *Cluster) couldServe(state *topology.State, shard *topology.Shard) (names string, limit time.Duration) {
	var active []*sim.Fault
	for i := range c.plan.Faults {
		if f := &c.plan.Faults[i]; c.isActive(f) {
			active = append(active, f)
		}
	}
	for _, id := range shard.InSync {
		d := c.driverOf(id)
		if d == nil || !d.healthy(active) || !d.monitor.intact(shard) {
			continue
		}
		group := c.healthyGroup(d, active)
		if c.suffices(group, state, shard, active) {
			all := make([]string, len(group))
			for i, member := range group {
				all[i] = fmt.Sprintf("%s/%d", member.host.Name(), member.node.Boot())
				limit = max(limit, member.host.MeanDiskLatency())
			}
			return strings.Join(all, " "), d.monitor.outageLimit(limit)
		}
	}
	return "", 0
}

// outageLimit returns how long a shard may take to serve again, given the slowest disk: a restarted
// primary's wait or two failovers, some raft elections, and the syncs for those.
func (m *monitor) outageLimit(sync time.Duration) time.Duration {
	wait := 2*m.options.Grace + 2*m.options.Lease
	if m.now.term > 0 && m.now.epoch == 0 {
		wait += intactWait * m.options.Lease
	}
	return wait + 6*m.raft.ElectionTimeout + 20*sync
}

// isActive reports whether a fault disturbs its hosts now.
func (c *Cluster) isActive(f *sim.Fault) bool {
	now := c.World.Now()
	delaysCommits := f.Point == points.LostProposal.String() || f.Point == points.HastyProposal.String()
	if f.Kind == sim.FaultPoint && !delaysCommits || f.Kind == sim.FaultWallJump || f.At > now || now >= c.Config.Chaos && !c.partlyHealed {
		return false
	}
	return f.For == 0 && !f.Kind.Instant() || now <= f.At+f.For+progressInterval
}

// healthy reports whether a node runs and no fault affects its host.
func (d *driver) healthy(active []*sim.Fault) bool {
	return d.node != nil && d.host.Up() && !d.host.Paused() && d.logFailure == nil && d.data.failure == nil && !d.monitor.awaitsScript() &&
		!d.stopping && !d.syncOutlastsFault() &&
		!slices.ContainsFunc(active, func(f *sim.Fault) bool { return !f.Kind.Network() && slices.Contains(f.Hosts, d.host.Name()) })
}

// intact reports whether an in-sync member may become the primary without an operator.
func (m *monitor) intact(shard *topology.Shard) bool {
	listed, _ := shard.InSyncReplica(m.d.node.ID())
	_, automatic := m.settings.Takeover()
	return m.now.repl != nil && m.now.repl.IntactSince(listed) && !m.now.incomplete && automatic && m.trusted()
}

// healthyGroup returns first and other healthy nodes, such that no fault affects a link among them.
func (c *Cluster) healthyGroup(first *driver, active []*sim.Fault) []*driver {
	group := []*driver{first}
	for _, d := range c.nodes {
		if d == nil || d == first || !d.healthy(active) || d.node.State().Cluster != first.node.State().Cluster {
			continue
		}
		if !slices.ContainsFunc(group, func(member *driver) bool {
			return slices.ContainsFunc(active, func(f *sim.Fault) bool { return disturbs(f, d.host.Name(), member.host.Name()) })
		}) {
			group = append(group, d)
		}
	}
	return group
}

// suffices reports whether a group has a majority of the voters and enough in-sync members, and all
// other voters and members of the shard are gone.
func (c *Cluster) suffices(group []*driver, state *topology.State, shard *topology.Shard, active []*sim.Fault) bool {
	count := func(ids []topology.NodeID) (inGroup int) {
		for _, id := range ids {
			if d := c.driverOf(id); slices.Contains(group, d) {
				inGroup++
			} else if d != nil && !d.gone(group, active) {
				return 0
			}
		}
		return inGroup
	}
	least := 1
	for _, d := range group {
		least = max(least, int(d.monitor.settings.MinInSync))
	}
	intact := slices.DeleteFunc(slices.Clone(shard.InSync), func(id topology.NodeID) bool {
		d := c.driverOf(id)
		return d == nil || !d.monitor.intact(shard)
	})
	return 2*count(state.Voters()) > len(state.Voters()) && count(shard.Members) > 0 && count(intact) >= least && c.hasRaftQuorum(group)
}

// hasRaftQuorum reports whether a group has a quorum of the newest raft voters that it knows.
// During a change of voters, those are not the configured ones.
func (c *Cluster) hasRaftQuorum(group []*driver) bool {
	newest := slices.MaxFunc(group, func(a, b *driver) int {
		return cmp.Compare(a.node.Consensus().Applied(), b.node.Consensus().Applied())
	})
	return newest.node.Consensus().Quorum(func(id topology.NodeID) bool { return slices.Contains(group, c.driverOf(id)) })
}

// gone reports whether a running node is paused, or cut off from a whole group in both directions.
func (d *driver) gone(group []*driver, active []*sim.Fault) bool {
	has := func(kind sim.FaultKind, other string) bool {
		return slices.ContainsFunc(active, func(f *sim.Fault) bool { return f.Kind == kind && disturbs(f, d.host.Name(), other) })
	}
	if has(sim.FaultBusy, d.host.Name()) {
		return false // it says that it is alive
	}
	return d.host.Paused() || !slices.ContainsFunc(group, func(member *driver) bool {
		return !has(sim.FaultPartition, member.host.Name()) && !has(sim.FaultClog, member.host.Name())
	})
}

// checkBlocked checks the clients that wait in a blocking command. A reply may be parked while any
// write is uncommitted, so a client counts as left behind only if it is so at two checks at which
// none is.
func (m *monitor) checkBlocked() {
	node := m.d.node
	if node.DataLog().Written() > 0 || node.ScriptSuspended() || m.settings.ReadConsistency == settings.ReadQuorum {
		return
	}
	for _, conn := range m.clients.connections {
		if conn == nil || len(conn.requests) == 0 {
			continue
		}
		if r := &conn.requests[0]; r.executions > 0 && len(r.keys) > 0 && r.spec.Flags.Has(command.Blocking) {
			reason := m.whyUnblock(r)
			if reason != "" && r.suspected {
				m.fail("blocked client", "keeps a client blocked in %s %q, although %s", r.name(), r.keys, reason)
			}
			r.suspected = reason != ""
		}
	}
}

// whyUnblock returns why a blocked command must be answered, or "".
func (m *monitor) whyUnblock(r *request) string {
	node := m.d.node
	own, _ := node.State().ShardOf(node.ID())
	owner, _ := node.State().Owner(r.slot)
	open, isOpen := node.State().OpenSlotOf(r.slot)
	if owner.ID != own.ID && (!isOpen || open.Target != own.ID) || own.Primary != node.ID() && r.spec.Flags.Has(command.Write) {
		return "the node no longer serves the slot"
	}
	wanted, waitsOn := keyspace.List, r.keys
	switch name := r.name(); {
	case strings.HasPrefix(name, "bz"):
		wanted = keyspace.SortedSet
	case strings.HasPrefix(name, "x"):
		waitsOn = nil // a stream may have no new entry
	case name == "blmove" || name == "brpoplpush":
		waitsOn = r.keys[:1]
	}
	present := func(key string) bool {
		_, found := node.Space().Peek(r.slot, []byte(key))
		return found
	}
	if isOpen && open.Source == own.ID && !slices.ContainsFunc(r.keys, present) {
		return "the slot is migrating and the target has the keys"
	}
	for _, key := range waitsOn {
		if value, found := node.Space().Peek(r.slot, []byte(key)); found && value.Type() == wanted && !value.Expired(node.Wall()) && !node.Sends(r.slot, []byte(key)) {
			return fmt.Sprintf("the key %q has an element", key)
		}
	}
	return ""
}

// checkRedirects checks an operation that has used up its redirects. That is a violation if all
// nodes that redirected it have had the same configuration since before the first redirect.
func (c *Cluster) checkRedirects(t *task) {
	op := t.op
	if c.Config.Unchecked || c.hasFault(sim.FaultMove) || t.transaction != nil || len(op.Attempts) <= maxRedirects {
		return
	}
	chain := op.Attempts[len(op.Attempts)-maxRedirects-1:]
	// The client does not know the keys of every command, so the slot is taken from a redirect.
	var (
		kind  string
		slot  slots.Slot
		first *driver
	)
	if _, err := fmt.Sscan(chain[len(chain)-1].Refusal, &kind, &slot); err != nil {
		slot = op.slot
	}
	for i := range chain {
		at := slices.Index(c.addresses, chain[i].To())
		if at < 0 || at >= len(c.nodes) {
			return
		}
		d := c.nodes[at]
		if first == nil {
			first = d
		}
		applied := d.observed.applied
		if d.began > chain[0].At || len(applied) == 0 || applied[len(applied)-1].at > chain[0].At || d.node.State().Stamp() != first.node.State().Stamp() ||
			!d.node.BootRegistered() || d.monitor.migrations.refusedAt[slot] >= chain[0].At {
			return
		}
	}
	c.World.Fail(sim.Stalled, "redirects", fmt.Sprintf("%q was redirected %d times in a row, last with %q, although the nodes agree on the configuration",
		op.Args, len(chain), chain[len(chain)-1].Refusal))
}

// recordRefusedImports records the open slots whose clients the node, as their target, sends back
// to the source: it is closing the slot, or it is loading and refuses ASKING.
func (m *monitor) recordRefusedImports() {
	a, node := &m.migrations, m.d.node
	for _, open := range node.State().OpenSlots() {
		if target, _ := node.State().Shard(open.Target); target.Primary == node.ID() && (!node.Imports(open.Slot) || node.Loading()) {
			if a.refusedAt == nil {
				a.refusedAt = map[slots.Slot]time.Duration{}
			}
			a.refusedAt[open.Slot] = m.d.cluster.World.Now()
		}
	}
}
