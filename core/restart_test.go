package core

import "github.com/ember-cluster/ember/core/random"

// restart crashes a node and starts it again.
func (g *testGroup) restart(node int) *harness {
	g.t.Helper()
	h := g.nodes[node]
	options := h.node.options
	options.Random = random.New(h.node.Boot() + 100)
	again := h.restart(options)
	again.clock.Wall = h.clock.Wall
	g.nodes[node] = again
	for end, other := range g.links {
		if end.node == node {
			delete(g.links, end)
			delete(g.links, other)
			g.nodes[other.node].step(&StreamClosed{Stream: other.stream})
		}
	}
	again.persist()
	again.open(0)
	return again
}

const clusterDown = "-CLUSTERDOWN The cluster is down\r\n"
