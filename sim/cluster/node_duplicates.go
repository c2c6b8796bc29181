package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// repeated are datagrams that come to a node once more, late (Config.Repeats). Nearly all datagrams are of failure detection, so a network that doubles
// any of them hardly ever doubles one that decides something. These are of the other kinds.
type repeated []repeatedDatagram

type repeatedDatagram struct {
	at    time.Duration
	from  transport.Address
	bytes []byte
	// waits says that it comes when the node next says something of that kind to the same peer: as an old answer to a new question.
	waits bool
}

// maxRepeated bounds how many wait at a node. An old question brings an answer, which may come once more too: without a bound they could become ever more.
const maxRepeated = 64

// repeatWithin is how late a datagram may come once more.
const repeatWithin = 10 * time.Second

// repeatLater decides whether a datagram that has arrived comes once more.
func (d *driver) repeatLater(e *sim.Event) {
	rate := d.cluster.Config.Repeats
	if rate == 0 || wire.KindOf(e.Data) == wire.KindGossip || len(d.repeated) == maxRepeated {
		return
	}
	draw := d.wakes.At(d.cluster.World.Now())
	if !draw.Chance(rate) {
		return
	}
	again := repeatedDatagram{at: d.host.Now(), from: e.From, bytes: slices.Clone(e.Data), waits: draw.Chance(random.Million / 2)}
	if !again.waits {
		late := draw.Duration(0, repeatWithin)
		again.at += late
		d.host.After(late, tokenRepeated)
	}
	d.repeated = append(d.repeated, again)
}

// answerOld lets old answers come that wait for the node to say something like this. Some wait for the next time.
func (d *driver) answerOld(to transport.Address, bytes []byte) {
	for i := range d.repeated {
		r := &d.repeated[i]
		if r.waits && r.from == to && wire.KindOf(r.bytes) == wire.KindOf(bytes) && d.wakes.At(d.cluster.World.Now()).Chance(random.Million/2) {
			r.waits = false
			d.host.After(0, tokenRepeated)
		}
	}
}

// repeat hands the node what comes once more now.
func (d *driver) repeat() {
	due := func(r repeatedDatagram) bool { return !r.waits && r.at <= d.host.Now() }
	now := slices.Clone(d.repeated)
	d.repeated = slices.DeleteFunc(d.repeated, due)
	for _, r := range now {
		if due(r) {
			d.step(&core.Datagram{From: r.from, Bytes: r.bytes})
		}
	}
}

// maxRepeats bounds Config.Repeats.
const maxRepeats = random.Million
