package cluster

import (
	"fmt"
	"time"
)

// Invariant: a read that names no key is never stale at a primary. Its reply cannot be compared
// with the history, because it covers whichever slots the node has. But it is stale whatever it
// says if the client sent it after the node's successor had committed a write.

// deposedPrimary is a node that acted as primary at a time when it had a successor. The zero value
// stands for any other node.
type deposedPrimary struct {
	node, successor *driver
	term            uint64
	at              time.Duration
}

// deposed looks for a node of d's shard that has committed a write as primary in a later epoch.
func (c *Cluster) deposed(d *driver) deposedPrimary {
	if d == nil || d.node.Replication() == nil || d.node.Replication().PrimaryTerm() == 0 {
		return deposedPrimary{}
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	for _, other := range c.nodes {
		if other == nil || other == d || other.node == nil || other.node.Replication() == nil {
			continue
		}
		repl := other.node.Replication()
		if shard, _ := other.node.State().ShardOf(other.node.ID()); shard.ID == own.ID && repl.PrimaryTerm() > 0 && repl.CommittedAt().Epoch > own.Epoch {
			return deposedPrimary{node: d, successor: other, term: d.node.Replication().PrimaryTerm(), at: c.World.Now()}
		}
	}
	return deposedPrimary{}
}

// isStillPrimary reports whether d is the deposed node and has acted as primary ever since.
func (p *deposedPrimary) isStillPrimary(d *driver) bool {
	return d != nil && d == p.node && d.node.Replication() != nil && d.node.Replication().PrimaryTerm() == p.term
}

// checkKeylessReads checks that no deposed primary has answered.
func (c *Cluster) checkKeylessReads() error {
	for _, e := range c.history.sideTasks {
		if k, ok := e.sideTask.(*keylessRead); ok && k.stale > 0 {
			return fmt.Errorf("%s: %s answered as primary at %v, although its successor %s had committed a write by %v",
				k.describe(), k.sent.node.host.Name(), k.stale, k.sent.successor.host.Name(), k.sent.at)
		}
	}
	return nil
}
