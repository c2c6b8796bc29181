package membership

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// description is how the node sees to it that the configuration tells the truth about it: its addresses and its boot number. The node
// proposes what differs, until it does not.
type description struct {
	describing bool
	// describeAt is when the node tries next, after an attempt that came to nothing; 0 before there was one.
	describeAt time.Duration
	// trueIn is the configuration that was found to tell the truth, of a node that was seen where trueAt says: the question is asked
	// after every event, and the answer seldom changes.
	trueIn *topology.State
	trueAt string
	// untold says that it tells the truth but perhaps for the host, which the node has to be told by a peer, and none has done so yet.
	untold bool
	// seenAt is the host at which peers see this node, for one that does not know its own; seer has told so.
	seenAt string
	seer   wire.NodeID
}

// describeInterval is the pause behind an attempt that came to nothing.
const describeInterval = time.Second

// describe proposes what the configuration should say of the node, if it says something else.
func (n *Node) describe() {
	if n.trueIn == n.state && n.trueAt == n.seenAt {
		return
	}
	if !n.started || n.persisted < n.openingPosition || n.describing || n.at.Now < n.describeAt || n.Joining() {
		return
	}
	if !n.tenured() {
		return // the node of that address may be the true one
	}
	changes := n.misdescribed()
	if len(changes) == 0 {
		n.trueIn, n.trueAt = n.state, n.seenAt
		known, _ := n.state.Node(n.self)
		n.untold = n.seenAt == "" && n.announced().Host == "" && !n.leadsHere(known.Host)
		return
	}
	n.describing = true
	again := func(result topology.Result, err error) {
		n.describing, n.describeAt = false, n.at.Now
		if err != nil || !result.Changed {
			n.describeAt += describeInterval
		}
	}
	if err := n.ProposeOwn(topology.Batch{Commands: changes}, again); err != nil {
		again(topology.Result{}, err)
	}
}

// misdescribed returns the changes by which the configuration would say of the node what it says of itself.
func (n *Node) misdescribed() []topology.Command {
	known, ok := n.state.Node(n.self)
	if !ok {
		return nil
	}
	shard, _ := n.state.Shard(known.Shard)
	var changes []topology.Command
	address := n.address(known.Host)
	address.Node, address.Epoch = n.self, shard.Epoch
	if address != (topology.SetAddress{
		Node: n.self, Epoch: shard.Epoch, Host: known.Host, Hostname: known.Hostname, Zone: known.Zone,
		ClientPort: known.ClientPort, BusPort: known.BusPort, TLSPort: known.TLSPort,
	}) {
		changes = append(changes, address)
	}
	if known.Boot < n.boot {
		changes = append(changes, topology.SetBoot{Node: n.self, Epoch: shard.Epoch, Boot: n.boot})
	}
	return changes
}

// announced returns what others are told of the node, as far as it knows.
func (n *Node) announced() Announce { return n.options.Announce.Override(n.settings) }

// address returns what the node announces. Where it does not know its own host it has the one that it was seen at, or is known by.
func (n *Node) address(known string) topology.SetAddress {
	announce := n.announced()
	host := announce.Host
	if host == "" {
		host = n.foundAt(known)
	}
	return topology.SetAddress{
		Host: host, Hostname: announce.Hostname, Zone: announce.Zone, ClientPort: announce.ClientPort, BusPort: announce.BusPort, TLSPort: announce.TLSPort,
	}
}

// foundAt returns the host of a node that does not know its own: the one that it is known by, as long as that leads to it, else the one at
// which others see it.
func (n *Node) foundAt(known string) string {
	if n.seenAt == "" || n.leadsHere(known) {
		return known
	}
	return n.seenAt
}

// leadsHere reports whether peers find this node at the host that it is known by, as far as it can tell.
func (n *Node) leadsHere(known string) bool {
	at, _ := n.recorded()
	seen, _ := netip.ParseAddr(n.seenAt)
	switch {
	case known == "", n.vacant == at && !n.back:
		return false
	case at.Addr().IsLoopback(): // which leads everybody to himself
		return seen.IsLoopback()
	}
	return true
}

// foundBy notes at which host a peer finds this node. Peers may see it at different ones: what one has said can only be corrected by the
// same one, or by one for whom it is not on the same machine.
func (n *Node) foundBy(peer wire.NodeID, seen netip.Addr) {
	before, err := netip.ParseAddr(n.seenAt)
	told := seen.String()
	if !seen.IsValid() || seen.IsUnspecified() || told == n.seenAt || err == nil && peer != n.seer && (!before.IsLoopback() || seen.IsLoopback()) {
		return
	}
	n.seenAt, n.seer = told, peer
	if n.announced().Host == "" {
		n.vacant = netip.AddrPort{} // does its recorded address still lead here?
	}
	n.describe()
}

// describeDeadline returns when the node has to try again.
func (n *Node) describeDeadline() time.Duration {
	if n.describing || n.describeAt <= n.at.Now {
		return step.Never
	}
	return n.describeAt
}
