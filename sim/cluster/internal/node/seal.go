package node

import (
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/transport"
)

// clusterSecret is the shared secret of a sealed cluster.
const clusterSecret = "known-to-simulated-nodes-only"

// sealedPort is a node's bus port if Settings.Sealed is set: package seal on top of the host's
// socket.
//
//	node ◄──► seal.Bus ◄──► eavesdropper ◄──► the host's socket ◄──► network
//
// The eavesdropper records the datagrams of all nodes and replays them to any node.
type sealedPort struct {
	driver *driver
	// arriving is the sealed bus's receiver for the host's socket.
	arriving transport.Receiver
	// opened is set if the latest datagram was accepted.
	opened bool
	// arrived counts the received datagrams.
	arrived int
	// sent has the tags of the node's latest datagrams.
	sent  []sealTag
	draws *random.Moments
}

// overheard is a recorded sealed datagram.
type overheard struct {
	facts.SealedDatagram
	bytes []byte
}

// A sealTag is the unique end of a sealed datagram.
type sealTag [16]byte

func tagOf(packet []byte) (t sealTag) {
	copy(t[:], packet[max(len(packet)-len(t), 0):])
	return t
}

// sessionsOf returns the sessions in a sealed datagram's header.
func sessionsOf(packet []byte) (sender, receiver seal.Session) {
	copy(sender[:], packet[8:])
	copy(receiver[:], packet[24:])
	return sender, receiver
}

// eavesdropper remembers the latest datagrams of the whole cluster.
type eavesdropper struct {
	ring  *seal.Ring
	byTag map[sealTag]*overheard
	// latest is a ring buffer of their tags. Once it is full, next is the index of the oldest.
	latest []sealTag
	next   int
	// count is the number of all datagrams so far.
	count int
}

const (
	// maxOverheard is the number of datagrams that the eavesdropper remembers.
	maxOverheard = 4096
	// replayRate is the number of replays per million received datagrams.
	replayRate = 50_000
	// newcomerArrivals is for how many datagrams after its start a node gets more replays, because
	// it knows no sessions yet and is most vulnerable.
	newcomerArrivals = 40
	// maxOwnReplays is how many of a node's latest datagrams may be reflected back to it.
	maxOwnReplays = 4
)

// sealPort wraps the node's bus port in a sealed bus.
func (d *driver) sealPort() {
	g := d.group
	if g.eavesdropper.ring == nil {
		ring, err := seal.ParseRing(clusterSecret)
		if err != nil {
			panic("cluster: " + err.Error())
		}
		g.eavesdropper = eavesdropper{ring: ring, byTag: map[sealTag]*overheard{}}
	}
	d.sealed = &sealedPort{driver: d, draws: d.host.Moments("eavesdropper")}
	source := d.host.Moments("seal").At(g.env.Now())
	options := seal.Options{Ring: g.eavesdropper.ring, Random: source.Fill}
	bus, err := seal.Listen(d.sealed, options, func(inner transport.Receiver) (transport.Bus, error) {
		d.sealed.arriving = inner
		return tappedBus{d.bus, d.sealed}, nil
	})
	if err != nil {
		panic("cluster: " + err.Error())
	}
	d.bus = bus
}

// tappedBus is a host's socket on which the eavesdropper listens.
type tappedBus struct {
	transport.Bus
	port *sealedPort
}

// SendDatagram implements transport.Bus.
func (b tappedBus) SendDatagram(to transport.Address, data []byte) {
	g := b.port.driver.group
	e, t := &g.eavesdropper, tagOf(data)
	sealed := &overheard{facts.SealedDatagram{Number: e.count, From: b.LocalAddress(), To: to}, slices.Clone(data)}
	sealed.Sender, sealed.Receiver = sessionsOf(data)
	e.count++
	b.port.driver.facts.Seals.Emit(&sealed.SealedDatagram)
	b.port.sent = append(b.port.sent, t)
	if len(b.port.sent) > maxOwnReplays {
		b.port.sent = b.port.sent[1:]
	}
	if len(e.latest) < maxOverheard {
		e.latest = append(e.latest, t)
	} else {
		delete(e.byTag, e.latest[e.next])
		e.latest[e.next] = t
		e.next = (e.next + 1) % maxOverheard
	}
	e.byTag[t] = sealed
	b.Bus.SendDatagram(to, data)
}

// arrives passes an event from the host's socket to the sealed bus.
func (p *sealedPort) arrives(e *sim.Event) {
	switch e.Kind {
	case sim.EventDatagram:
		p.datagram(e.From, e.Data)
		p.replay()
	case sim.EventStreamOpened:
		p.arriving.StreamOpened(e.Stream, e.From, e.Inbound)
	case sim.EventStreamData:
		p.arriving.StreamData(e.Stream, e.Data)
	case sim.EventStreamClosed:
		p.arriving.StreamClosed(e.Stream, e.Reason)
	}
}

// replay occasionally replays a recorded datagram to the node.
func (p *sealedPort) replay() {
	e, draw := &p.driver.group.eavesdropper, p.draws.At(p.driver.env.Now())
	rate := replayRate
	p.arrived++
	if p.arrived <= newcomerArrivals {
		rate = random.Million / 2
	}
	if len(e.latest) == 0 || !draw.Chance(rate) {
		return
	}
	from := e.latest
	if len(p.sent) > 0 && draw.Chance(random.Million/2) {
		from = p.sent
	}
	if heard := e.byTag[from[draw.IntN(len(from))]]; heard != nil {
		p.datagram(heard.From, append([]byte(nil), heard.bytes...))
	}
}

// datagram passes a datagram to the sealed bus, and reports it if that accepts it.
func (p *sealedPort) datagram(from transport.Address, packet []byte) {
	g, t := p.driver.group, tagOf(packet)
	p.opened = false
	p.arriving.Datagram(from, packet)
	if heard := g.eavesdropper.byTag[t]; p.opened && heard != nil {
		p.driver.facts.Unseals.Emit(&heard.SealedDatagram)
	}
}

// The methods below pass what the sealed bus accepts to the node.

// Datagram implements transport.Receiver.
func (p *sealedPort) Datagram(from transport.Address, data []byte) {
	p.opened = true
	p.driver.fromPeer(&sim.Event{Kind: sim.EventDatagram, Port: layout.BusPort, From: from, Data: data})
}

// StreamOpened implements transport.Receiver.
func (p *sealedPort) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamOpened, Port: layout.BusPort, From: peer, Stream: id, Inbound: inbound})
}

// StreamData implements transport.Receiver.
func (p *sealedPort) StreamData(id transport.StreamID, data []byte) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamData, Port: layout.BusPort, Stream: id, Data: data})
}

// StreamClosed implements transport.Receiver.
func (p *sealedPort) StreamClosed(id transport.StreamID, reason error) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamClosed, Port: layout.BusPort, Stream: id, Reason: reason})
}
