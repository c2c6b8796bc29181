package cluster

import "fmt"

// Invariant: once a node has observed a peer at a new address, it does not return to the address of
// one of the peer's earlier boots.

// observedBoots has, for each peer that a node has observed at an address other than the configured
// one, the peer's boot number at that time. It is 0 for other peers.
type observedBoots struct{ boots []uint64 }

// checkObservedAddresses checks the node's peer addresses after a datagram.
func (d *driver) checkObservedAddresses() error {
	c := d.cluster
	if d.observedBoots.boots == nil {
		d.observedBoots.boots = make([]uint64, len(c.ids))
	}
	for i, id := range c.ids {
		at, boot, elsewhere := d.node.ObservedAddr(id)
		if elsewhere && boot < d.observedBoots.boots[i] {
			return fmt.Errorf("%s has heard from %s in boot %d, but now uses %v, the address of boot %d",
				d.host.Name(), c.hosts[i].Name(), d.observedBoots.boots[i], at, boot)
		}
		d.observedBoots.boots[i] = boot
	}
	return nil
}
