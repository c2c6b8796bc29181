package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// oldAddress is a client port that a node had before it moved (sim.FaultMove).
type oldAddress struct {
	address transport.Address
	index   int
}

// updateAddress tells clients and operators the address of a node that has started, as DNS would.
func (c *Cluster) updateAddress(index int) {
	address := c.announced(index, ClientPort)
	before := c.addresses[index]
	if address == before {
		return
	}
	c.oldAddresses = append(c.oldAddresses, oldAddress{before, index})
	c.addresses[index] = address
	if i := slices.Index(c.members, before); i >= 0 && !c.Config.Nodes[index].Empty {
		c.members[i] = address
	}
}

// nodeAt returns the index of the node that has or last had a client port, or -1.
func (c *Cluster) nodeAt(address transport.Address) int {
	if i := slices.Index(c.addresses, address); i >= 0 {
		return i
	}
	for _, former := range slices.Backward(c.oldAddresses) {
		if former.address == address {
			return former.index
		}
	}
	return -1
}

// mustLearnAddress reports whether a node must learn its own address from peers. That applies to
// every second node in runs in which nodes move.
func (c *Cluster) mustLearnAddress(index int) bool {
	return c.Config.Nodes[index].Number%2 == 0 && c.hasFault(sim.FaultMove)
}
