package node

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/transport"
)

// This file serves the clients of the primary port; see primary_port.go in package client.

// guestStream marks the streams of the primary port among those of the client port.
const guestStream transport.StreamID = 1 << 63

// guestInterval is how often the driver looks at the guests that wait for a primary.
const guestInterval = 20 * time.Millisecond

// bothPorts is the client port together with the primary port.
type bothPorts struct {
	transport.Bus
	primary transport.Bus
}

func (b bothPorts) portOf(id transport.StreamID) transport.Bus {
	if id&guestStream != 0 {
		return b.primary
	}
	return b.Bus
}

// SendStream implements transport.Bus.
func (b bothPorts) SendStream(id transport.StreamID, data []byte) {
	b.portOf(id).SendStream(id&^guestStream, data)
}

// CloseStream implements transport.Bus.
func (b bothPorts) CloseStream(id transport.StreamID) { b.portOf(id).CloseStream(id &^ guestStream) }

// guest is a stream of the primary port.
type guest struct {
	stream transport.StreamID
	from   transport.Address
	// input is what has arrived before the node has opened the client. leg is nil until that has a
	// header.
	input []byte
	leg   *env.Leg
	// opened is set once the node has the client, and recalled once it wants to return it.
	opened, recalled bool
}

// guests are a driver's open streams of the primary port, oldest first.
type guests struct {
	all []*guest
	// polling is set while a tokenGuests is due for those that wait.
	polling bool
}

func (s *guests) of(stream transport.StreamID) *guest {
	if i := slices.IndexFunc(s.all, func(g *guest) bool { return g.stream == stream }); i >= 0 {
		return s.all[i]
	}
	return nil
}

func (s *guests) remove(g *guest) {
	s.all = slices.DeleteFunc(s.all, func(other *guest) bool { return other == g })
}

// guestEvent handles an event of the primary port.
func (d *driver) guestEvent(e *sim.Event) {
	e.Stream |= guestStream
	switch g := d.guests.of(e.Stream); {
	case e.Kind == sim.EventStreamOpened:
		d.guests.all = append(d.guests.all, &guest{stream: e.Stream, from: e.From})
	case g == nil:
	case e.Kind == sim.EventStreamClosed:
		d.guests.remove(g)
		d.clientEvent(e)
	case g.opened:
		g.leg.Consumed += len(e.Data)
		d.clientEvent(e)
	default:
		g.input = append(g.input, e.Data...)
		if g.leg == nil && len(g.input) >= env.LegHeaderSize {
			g.leg = d.env.Legs[binary.BigEndian.Uint32(g.input)]
			// The real relay decides in another thread, so the node may have been deposed since.
			d.admitGuest(g, d.wakes.At(d.env.Now()).Chance(random.Million/10))
		}
	}
}

// admitGuest opens a waiting guest's client if the node is the primary, or if hasty is set. It
// gives the guest back if its entry node has learnt of another primary.
func (d *driver) admitGuest(g *guest, hasty bool) {
	entry := d.group.nodes[g.leg.Entry]
	sameCluster := entry.hasNode() && entry.node.State().Cluster == d.node.State().Cluster
	switch _, self := d.node.Primary(); {
	case sameCluster && (self || hasty):
		d.openGuest(g)
	case d.env.PrimaryAccordingTo(g.leg.Entry) != g.leg.To:
		d.returnGuest(g, g.leg.Session)
	case !d.guests.polling:
		d.guests.polling = true
		d.host.After(guestInterval, tokenGuests)
	}
}

func (d *driver) openGuest(g *guest) {
	d.wake()
	client, log := d.conns.open(g.stream), g.leg.Log
	d.conns.logs[client] = log
	log.By = d.facts
	log.To = d.env.Addresses[d.index]
	input := g.input[env.LegHeaderSize:]
	g.opened = true
	g.leg.Consumed = len(input)
	d.step(&core.ClientOpened{
		Client: client, Remote: g.from, Local: netip.AddrPortFrom(d.host.Address(), layout.PrimaryPort),
		PrimaryPort: true, Relay: uint64(g.leg.Entry + 1), Session: g.leg.Session,
	})
	if _, open := d.conns.clients[g.stream]; open && len(input) > 0 {
		d.gather(client, input)
	}
	if source := d.wakes.At(d.env.Now()); source.Chance(random.Million / 20) {
		d.host.After(source.Exponential(3*time.Second), tokenRelayStops)
	}
}

// stopRelay tells the node that the relay of a random guest is about to stop.
func (d *driver) stopRelay() {
	if len(d.guests.all) == 0 {
		return
	}
	source := d.wakes.At(d.env.Now())
	if g := d.guests.all[source.IntN(len(d.guests.all))]; g.opened {
		d.wake()
		d.step(&core.RelayStopping{Relay: uint64(g.leg.Entry + 1), Now: source.Chance(random.Million / 2)})
	}
}

// recall carries out a RecallClient effect. More input may arrive before the driver stops reading.
func (d *driver) recall(client core.ClientID) {
	d.guests.of(d.conns.stream(client)).recalled = true
	d.host.After(d.wakes.At(d.env.Now()).Exponential(100*time.Microsecond), tokenRecalled)
}

// closeRecalled ends the input of the recalled clients. The node answers with ReturnClient.
func (d *driver) closeRecalled() {
	d.wake()
	for _, g := range slices.Clone(d.guests.all) {
		if client, open := d.conns.clients[g.stream]; open && g.recalled {
			d.forgetDrain(client)
			d.step(&core.ClientClosed{Client: client})
			d.conns.close(g.stream)
		}
	}
}

// returnClient carries out a ReturnClient effect, unless the client has gone.
func (d *driver) returnClient(effect *core.Effect) {
	if g := d.guests.of(d.conns.streams[effect.Client]); g != nil {
		d.returnGuest(g, string(effect.Bytes))
	}
}

func (d *driver) returnGuest(g *guest, session string) {
	g.leg.Session = session
	g.leg.Returned = true
	d.guests.remove(g)
	d.clients.CloseStream(g.stream)
}

// pollGuests looks at the guests that wait for a primary.
func (d *driver) pollGuests() {
	d.guests.polling = false
	for _, g := range slices.Clone(d.guests.all) {
		if g.leg != nil && !g.opened {
			d.admitGuest(g, false)
		}
	}
}
