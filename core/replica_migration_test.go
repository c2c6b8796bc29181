package core

import "time"

// replicasOf returns a node's replicas as another node sees them.
func (g *testGroup) replicasOf(node, asked int) (replicas []int) {
	shard, _ := g.nodes[asked].node.State().ShardOf(g.nodes[node].node.ID())
	for i, h := range g.nodes {
		if member, _ := g.nodes[asked].node.State().Node(h.node.ID()); i != node && member.Shard == shard.ID {
			replicas = append(replicas, i)
		}
	}
	return replicas
}

// pass advances time by some seconds.
func (g *testGroup) pass(seconds int) {
	for range seconds * 10 {
		g.advance(100 * time.Millisecond)
	}
}
