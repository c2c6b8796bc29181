package cluster

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// formerly is an address at which clients found a node, until it moved (sim.FaultMove).
type formerly struct {
	address transport.Address
	index   int
}

// relocate has clients and operators know where a node is that has started, as they would find it by its name.
func (c *Cluster) relocate(index int) {
	address := netip.AddrPortFrom(c.hosts[index].Address(), ClientPort)
	before := c.addresses[index]
	if address == before {
		return
	}
	c.left = append(c.left, formerly{before, index})
	c.addresses[index] = address
	if i := slices.Index(c.members, before); i >= 0 && !c.Config.Nodes[index].Empty {
		c.members[i] = address
	}
}

// nodeAt returns the index of the node at a client port, or of the last one that was there, -1 if none ever was.
func (c *Cluster) nodeAt(address transport.Address) int {
	if i := slices.Index(c.addresses, address); i >= 0 {
		return i
	}
	for _, former := range slices.Backward(c.left) {
		if former.address == address {
			return former.index
		}
	}
	return -1
}

// untold reports whether a node has to learn its own address from others: every other one, in runs in which nodes move.
func (c *Cluster) untold(index int) bool {
	return c.Config.Nodes[index].Number%2 == 0 && c.plans(sim.FaultMove)
}
