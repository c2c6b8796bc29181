package cluster

import (
	"fmt"
	"strings"
)

// Dump returns a host's state as text: everything that a node knows, or a client's outstanding
// tasks and slot map.
func (c *Cluster) Dump(host string) (string, error) {
	var b strings.Builder
	for i, h := range c.env.Hosts {
		if h.Name() == host {
			c.dumpNode(&b, i)
			return b.String(), nil
		}
	}
	for _, p := range c.clients {
		if p != nil && p.host.Name() == host {
			p.dump(&b)
			return b.String(), nil
		}
	}
	return "", fmt.Errorf("cluster: host %q does not exist or has not started", host)
}

func (c *Cluster) dumpNode(b *strings.Builder, index int) {
	h, d := c.env.Hosts[index], c.nodes[index]
	fmt.Fprintf(b, "%s at %v: started %d times, up %v, paused %v, monotonic clock %v, wall clock %d ms\n",
		h.Name(), c.World.Now(), h.Boots(), h.Up(), h.Paused(), h.Now(), h.Wall())
	if !d.hasNode() {
		b.WriteString("no process\n")
		return
	}
	b.WriteString(d.node.String())
	if repl := d.node.Replication(); repl != nil {
		b.WriteString(repl.String())
	}
	if err := d.node.Check(); err != nil {
		fmt.Fprintf(b, "invariant violated: %v\n", err)
	}
}

func (c *client) dump(b *strings.Builder) {
	fmt.Fprintf(b, "%s at %v: %d operations in flight, %d queued, %d awaiting a retry, refreshing slot map %v\n",
		c.host.Name(), c.cluster.World.Now(), c.inFlight, c.queue.len(), len(c.retries), c.refreshing)
	for _, conn := range c.connections {
		fmt.Fprintf(b, "connection %s to %v: %d commands sent, %d unanswered\n",
			conn.name, conn.address, conn.sent, len(conn.waiting))
		for _, w := range conn.waiting {
			if w.task != nil {
				fmt.Fprintf(b, "  %s\n", w.task.describe())
			}
		}
	}
	for _, r := range c.retries {
		fmt.Fprintf(b, "%s, retry at %v\n", r.task.describe(), r.at)
	}
	c.cache.dump(b)
}

// describe returns a one-line description of the task.
func (t *task) describe() string {
	switch {
	case t.scan != nil:
		return t.scan.describe()
	case t.side != nil:
		return t.side.describe()
	case t.op == nil:
		return "CLUSTER SLOTS"
	}
	return fmt.Sprintf("%q since %v", t.op.Args, t.op.Call)
}

// dump writes the slot map as ranges.
func (c *slotCache) dump(b *strings.Builder) {
	for first := 0; first < len(c.owners); {
		last := first
		for last+1 < len(c.owners) && c.owners[last+1] == c.owners[first] {
			last++
		}
		owner := "unknown"
		if number := c.owners[first]; number > 0 {
			owner = c.nodes[number-1].String()
		}
		fmt.Fprintf(b, "slots %d-%d: %s\n", first, last, owner)
		first = last + 1
	}
}
