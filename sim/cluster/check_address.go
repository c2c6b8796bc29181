package cluster

import "fmt"

// Invariant: once a node has observed a peer at a new address, it does not return to the address of
// one of the peer's earlier boots.

// sightingsHeld are in which of their starts a node has heard its peers elsewhere than the
// configuration has them, by index: 0 for those it has not.
type sightingsHeld struct{ boots []uint64 }

// checkSightings checks that a node, behind a datagram, does not go back to looking for a peer
// where an earlier life of it was.
func (d *driver) checkSightings() error {
	c := d.cluster
	if d.sighted.boots == nil {
		d.sighted.boots = make([]uint64, len(c.ids))
	}
	for i, id := range c.ids {
		at, boot, elsewhere := d.node.HeardAt(id)
		if elsewhere && boot < d.sighted.boots[i] {
			return fmt.Errorf("%s has heard %s in its start %d, and now looks for it at %v, where start %d was",
				d.host.Name(), c.hosts[i].Name(), d.sighted.boots[i], at, boot)
		}
		d.sighted.boots[i] = boot
	}
	return nil
}
