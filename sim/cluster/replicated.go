package cluster

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
)

// Nodes can be replicas from the start (NodeConfig.Follows). Then what a node has executed may come to nothing: another one takes its place without it. So
// the nodes' word of what they have done is no evidence of what clients can see, and the clients' history is judged by itself: an operation without an
// answer may have taken effect, or not. Nor does a node that starts anew without its keys excuse anything.

// replicated reports whether shards have several nodes.
func (c *Cluster) replicated() bool {
	return slices.ContainsFunc(c.Config.Nodes, func(n NodeConfig) bool { return n.Follows > 0 })
}

// addReplicas makes nodes the replicas of others.
func (c *Cluster) addReplicas(state *topology.State) (*topology.State, error) {
	for i, node := range c.Config.Nodes {
		if node.Follows == 0 {
			continue
		}
		of := slices.IndexFunc(c.Config.Nodes, func(other NodeConfig) bool { return other.Number == node.Follows })
		if of < 0 || node.Share > 0 || node.Empty {
			return nil, fmt.Errorf("cluster: node %d cannot follow node %d", node.Number, node.Follows)
		}
		shard, _ := state.ShardOf(c.ids[of])
		own, _ := state.ShardOf(c.ids[i])
		next, result := state.Apply(topology.AddMember{Shard: shard.ID, Epoch: shard.Epoch, Node: c.ids[i], NodeEpoch: own.Epoch})
		if result.Err != nil {
			return nil, result.Err
		}
		state = next
	}
	return state, nil
}

// checkReign checks that no two nodes answer for the same shard at one time, each by its own clock.
func (c *Cluster) checkReign(d *driver) error {
	if !d.node.Reigns(d.host.Now()) {
		return nil
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	for _, other := range c.nodes {
		if other == nil || other == d || other.node == nil || !other.host.Up() {
			continue
		}
		if shard, _ := other.node.State().ShardOf(other.node.ID()); shard.ID == own.ID && other.node.Reigns(other.host.Now()) {
			return fmt.Errorf("%s and %s both answer for a shard, in the epochs %d and %d", d.host.Name(), other.host.Name(), own.Epoch, shard.Epoch)
		}
	}
	return nil
}

// revocableModel returns the history in the terms of the checker, but for slots whose data were lost in a way that nobody can help. An operation without an answer
// has taken effect if what a node has executed of it has survived. If that is not known, it may have.
func (c *Cluster) revocableModel() []linearizability.Operation {
	operations := c.history.model()
	for i, op := range c.history.Operations {
		o := &operations[i]
		if o.Outcome != linearizability.Unknown {
			continue
		}
		switch attempt := op.applied(); {
		case attempt == nil || c.fate(attempt) == forgotten && !c.mayHaveLeft(attempt, op.slot):
			o.Outcome, o.Return = linearizability.Failed, op.Call
		case c.fate(attempt) == survived:
			o.Outcome, o.Return = linearizability.Applied, attempt.command().executed
		}
	}
	return slices.DeleteFunc(operations, func(o linearizability.Operation) bool { return c.forfeited.Contains(c.history.Operations[o.ID].slot) })
}

// unlike names a replica that has other data than its primary, as one has that lags behind. One that was not healed with its primary stays so.
func (c *Cluster) unlike() string {
	if !c.replicated() {
		return ""
	}
	e := c.expect()
	for i, d := range c.nodes {
		if !e.together[i] || e.stuck[i] {
			continue
		}
		own, _ := d.node.State().ShardOf(d.node.ID())
		if at := slices.Index(c.ids, own.Primary); at >= 0 && e.together[at] && c.nodes[at].node.Space().Digest() != d.node.Space().Digest() {
			return d.host.Name() + " has other data than the primary of its shard"
		}
	}
	return ""
}

// checkReplicated checks what must hold when everything has come to rest.
func (c *Cluster) checkReplicated() (check string, err error) {
	for _, d := range c.nodes {
		if err := d.node.Check(); err != nil {
			return "node state", fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	if err := c.checkAcknowledged(); err != nil {
		return "acknowledged write", err
	}
	return "agreement", c.checkAgreement()
}
