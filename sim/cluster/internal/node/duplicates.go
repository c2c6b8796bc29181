package node

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// duplicates are datagrams that a node will receive a second time, late (Settings.Repeats). They
// exclude gossip, because nearly all datagrams are gossip and the network's own duplication
// therefore rarely hits any other kind.
type duplicates []duplicate

type duplicate struct {
	at    time.Duration
	from  transport.Address
	bytes []byte
	// waits delays the datagram until the node next sends the same kind of message to that peer, so
	// that it arrives as an old reply to a new request.
	waits bool
}

// maxDuplicates limits the pending duplicates of a node. A duplicated request causes a reply that
// may be duplicated too, so their number could grow without bound.
const maxDuplicates = 64

// maxDuplicateDelay limits how late a duplicate arrives.
const maxDuplicateDelay = 10 * time.Second

// maybeDuplicate decides whether a received datagram will arrive again.
func (d *driver) maybeDuplicate(e *sim.Event) {
	rate := d.group.settings.Repeats
	if rate == 0 || wire.KindOf(e.Data) == wire.KindGossip || len(d.duplicates) == maxDuplicates {
		return
	}
	draw := d.wakes.At(d.env.Now())
	if !draw.Chance(rate) {
		return
	}
	again := duplicate{
		at: d.host.Now(), from: e.From, bytes: slices.Clone(e.Data), waits: draw.Chance(random.Million / 2),
	}
	if !again.waits {
		late := draw.Duration(0, maxDuplicateDelay)
		again.at += late
		d.host.After(late, tokenDuplicate)
	}
	d.duplicates = append(d.duplicates, again)
}

// releaseDuplicates schedules, at random, the duplicates that wait for this outgoing message.
func (d *driver) releaseDuplicates(to transport.Address, bytes []byte) {
	for i := range d.duplicates {
		r := &d.duplicates[i]
		if r.waits && r.from == to && wire.KindOf(r.bytes) == wire.KindOf(bytes) &&
			d.wakes.At(d.env.Now()).Chance(random.Million/2) {
			r.waits = false
			d.host.After(0, tokenDuplicate)
		}
	}
}

// deliverDuplicates passes the duplicates that are due to the node.
func (d *driver) deliverDuplicates() {
	due := func(r duplicate) bool { return !r.waits && r.at <= d.host.Now() }
	now := slices.Clone(d.duplicates)
	d.duplicates = slices.DeleteFunc(d.duplicates, due)
	for _, r := range now {
		if due(r) {
			d.step(&core.Datagram{From: r.from, Bytes: r.bytes})
		}
	}
}
