package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// handover sees to it that clients are not sent to and fro while a slot changes hands. Its source and its target learn of a mark, and
// of the end of the slot's way, one after the other; a client that both send to the other has followed as many redirects as it will
// before the second one knows:
//
//	source                                          target
//	the end is in force: ASK, not MOVED, until ───► imports still, or owns: serves what comes behind ASKING
//	the target tells of a configuration with it
//	the mark is in force: ASK ────────────────────► means to import: holds what comes behind ASKING until the mark is in force
//
// ASK is right for both: whoever owns the slot takes no notice of ASKING.
type handover struct {
	// given are slots that this node has given away, of which the new owner has not told yet that it knows.
	given slots.Set
	// since has the version of the configuration in which each of them went. Invariant: has the slots of given, in their order.
	since []givenSlot
	// hasNews says that the configuration has changed since the clients were looked at last.
	hasNews bool
}

type givenSlot struct {
	slot    slots.Slot
	version uint64
}

// configTimeout is how long a client waits for a configuration update that is about to arrive. An
// update normally takes a few round trips.
const newsPatience = time.Second

// onConfig records which of the slots that were migrating now belong to another shard.
func (n *Node) giveAway(migrated slots.Set) {
	n.hasNews = true
	if len(n.since) == 0 && migrated.Empty() {
		return
	}
	own, _ := n.State().ShardOf(n.ID())
	stays := func(slot slots.Slot) bool {
		owner, assigned := n.State().Owner(slot)
		return assigned && owner.ID != own.ID
	}
	n.since = slices.DeleteFunc(n.since, func(g givenSlot) bool { return !stays(g.slot) })
	for slot, ok := migrated.Next(0); ok; slot, ok = migrated.Next(slot + 1) {
		if stays(slot) && !n.given.Contains(slot) {
			at, _ := slices.BinarySearchFunc(n.since, slot, func(g givenSlot, slot slots.Slot) int { return int(g.slot) - int(slot) })
			n.since = slices.Insert(n.since, at, givenSlot{slot, n.State().Version})
		}
	}
	n.regiven()
}

// onPeerVersion ends the handover of the slots whose new owner has the configuration that says so.
func (n *Node) ownerKnows(peer wire.NodeID, stamp topology.Stamp) {
	if len(n.since) == 0 {
		return
	}
	n.since = slices.DeleteFunc(n.since, func(g givenSlot) bool {
		owner, _ := n.State().PrimaryOf(g.slot)
		return owner.ID == peer && stamp.Version >= g.version
	})
	n.regiven()
}

// rebuildSet recomputes given from since.
func (n *Node) regiven() {
	n.given = slots.Set{}
	for _, g := range n.since {
		n.given.Add(g.slot)
	}
}

// holdForOpenSlot holds a client that ASK sent here for a slot that this node intends to import but
// does not import yet.
func (n *Node) awaitsMark(c *client, p *parsed) bool {
	if len(n.intents) == 0 || p.keys != oneSlot || !asks(c, p.row) || n.importing.Contains(p.slot) {
		return false
	}
	_, means := slices.BinarySearchFunc(n.intents, p.slot, func(m topology.OpenSlot, slot slots.Slot) int { return int(m.Slot) - int(slot) })
	if !means || c.hasWaited {
		c.hasWaited = false
		return false
	}
	n.holdFor(heldByNews, c, n.at.Now+newsPatience)
	return true
}

// bootTimeout is how long after a start clients wait for the configuration to have this boot. If a
// majority of the voters is up, they have elected a leader by then.
const startPatience = 2 * time.Second

// starting reports whether the node has yet to learn which slots it owns.
func (n *Node) starting() bool { return !n.cluster.BootRegistered() || n.cluster.Bootstrapping() }

// holdForBoot holds a client whose command has keys while the node is starting.
func (n *Node) awaitsStart(c *client, p *parsed) bool {
	end := n.loaded.begun + startPatience
	if !n.starting() || p.err != nil || p.row == nil || p.keys != oneSlot || n.at.Now >= end || !c.session.Admitted(n.users) {
		return false
	}
	n.options.Marks.Hit(marks.StartAwaited)
	n.holdFor(heldByNews, c, end)
	return true
}

// holdForPromotion holds a client whose command is for this shard while this node is about to
// become its primary. The old primary may already know that, and would redirect the client back
// here.
func (n *Node) awaitsOffice(c *client, p *parsed) bool {
	if !n.assumes || p.err != nil || p.row == nil || p.keys != oneSlot || !n.inShardOf(p.slot) || n.shows(c, p) || !c.session.Admitted(n.users) {
		return false
	}
	if c.hasWaited {
		c.hasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.OfficeAwaited)
	n.holdFor(heldByNews, c, n.at.Now+newsPatience)
	return true
}

// resumeAfterConfig resumes the clients that wait for a configuration update: all of them if one
// has arrived, otherwise those that have timed out.
func (n *Node) endUncertainty() {
	changed := n.hasNews
	n.hasNews = false
	if len(n.waits) > 0 {
		n.releaseTimely(heldByNews, changed)
	}
}

func (n *Node) checkHandover() error {
	if n.given.Len() != len(n.since) {
		return fmt.Errorf("core: %d slots are given away, %d are listed", n.given.Len(), len(n.since))
	}
	if !n.given.Intersect(n.owned).Empty() {
		return fmt.Errorf("core: slots %v are given away and owned", n.given.Intersect(n.owned))
	}
	return nil
}
