package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/seal"
)

// clusterSecret is what the nodes of a sealed cluster know and nobody else does.
const clusterSecret = "known-to-simulated-nodes-only"

// sealedPort is a node's port for other nodes in a cluster that has a secret (Config.Sealed): package seal on the host's socket.
//
//	node ◄──► seal.Bus ◄──► eavesdropper ◄──► the host's socket ◄──► network
//
// The eavesdropper has heard all that was sent anywhere, and says it once more to whom it likes. What it is to have of that is nothing: a packet is
// opened by the life of the node that it was sealed for, whatever its address is by now, and once.
type sealedPort struct {
	driver *driver
	// arriving takes what arrives at the host.
	arriving transport.Receiver
	// opened says that the datagram which arrived last was opened.
	opened bool
	// session is that of this life of the node, zero until it has said something.
	session seal.Session
	// arrived counts the datagrams that have come.
	arrived int
	// said are the tags of what it has sent last.
	said  []sealTag
	draws *random.Moments
}

// overheard is a datagram that was sent under a seal.
type overheard struct {
	from, to transport.Address
	bytes    []byte
	opened   bool
}

// A sealTag is the end of a sealed datagram, which no two have in common.
type sealTag [16]byte

func tagOf(packet []byte) (t sealTag) {
	copy(t[:], packet[max(len(packet)-len(t), 0):])
	return t
}

// sessionsOf returns the sessions between which a sealed datagram goes, by their places in its header.
func sessionsOf(packet []byte) (sender, receiver seal.Session) {
	copy(sender[:], packet[8:])
	copy(receiver[:], packet[24:])
	return sender, receiver
}

// eavesdropper remembers the latest datagrams of the whole cluster.
type eavesdropper struct {
	ring  *seal.Ring
	byTag map[sealTag]*overheard
	// latest are their tags, of which the one at next is the oldest once there are as many as it remembers.
	latest []sealTag
	next   int
}

// overheardAtMost is how many datagrams the eavesdropper remembers, repeatRate how many it says again for a million that arrive.
const (
	overheardAtMost = 4096
	repeatRate      = 50_000
	// newcomerArrivals is for how many datagrams a node that has started is told more: it knows nobody yet, and may believe anything.
	newcomerArrivals = 40
	// saidAtMost is how many of its own datagrams a node is told again before others have answered.
	saidAtMost = 4
)

// sealPort puts a sealed bus on the node's port for others.
func (d *driver) sealPort() {
	c := d.cluster
	if c.eavesdropper.ring == nil {
		ring, err := seal.ParseRing(clusterSecret)
		if err != nil {
			panic("cluster: " + err.Error())
		}
		c.eavesdropper = eavesdropper{ring: ring, byTag: map[sealTag]*overheard{}}
	}
	d.sealed = &sealedPort{driver: d, draws: d.host.Moments("eavesdropper")}
	source := d.host.Moments("seal").At(c.World.Now())
	bus, err := seal.Listen(d.sealed, seal.Options{Ring: c.eavesdropper.ring, Random: source.Fill}, func(inner transport.Receiver) (transport.Bus, error) {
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
	c := b.port.driver.cluster
	e, t := &c.eavesdropper, tagOf(data)
	sender, receiver := sessionsOf(data)
	b.port.session = sender
	if sender == receiver {
		c.World.Fail(sim.Violation, "seal", fmt.Sprintf("%s seals for itself what is for %v", b.port.driver.host.Name(), to))
	}
	if b.port.said = append(b.port.said, t); len(b.port.said) > saidAtMost {
		b.port.said = b.port.said[1:]
	}
	if len(e.latest) < overheardAtMost {
		e.latest = append(e.latest, t)
	} else {
		delete(e.byTag, e.latest[e.next])
		e.latest[e.next] = t
		e.next = (e.next + 1) % overheardAtMost
	}
	e.byTag[t] = &overheard{from: b.LocalAddress(), to: to, bytes: append([]byte(nil), data...)}
	b.Bus.SendDatagram(to, data)
}

// arrives takes what the host's socket has for the sealed bus.
func (p *sealedPort) arrives(e *sim.Event) {
	switch e.Kind {
	case sim.EventDatagram:
		p.datagram(e.From, e.Data)
		p.repeat()
	case sim.EventStreamOpened:
		p.arriving.StreamOpened(e.Stream, e.From, e.Inbound)
	case sim.EventStreamData:
		p.arriving.StreamData(e.Stream, e.Data)
	case sim.EventStreamClosed:
		p.arriving.StreamClosed(e.Stream, e.Reason)
	}
}

// repeat has the eavesdropper say something again, now and then.
func (p *sealedPort) repeat() {
	e, draw := &p.driver.cluster.eavesdropper, p.draws.At(p.driver.cluster.World.Now())
	rate := repeatRate
	if p.arrived++; p.arrived <= newcomerArrivals {
		rate = random.Million / 2
	}
	if len(e.latest) == 0 || !draw.Chance(rate) {
		return
	}
	from := e.latest
	if len(p.said) > 0 && draw.Chance(random.Million/2) {
		from = p.said
	}
	if heard := e.byTag[from[draw.IntN(len(from))]]; heard != nil {
		p.datagram(heard.from, append([]byte(nil), heard.bytes...))
	}
}

// datagram hands a datagram to the sealed bus, and checks that it is opened only if it may be.
func (p *sealedPort) datagram(from transport.Address, packet []byte) {
	c, t := p.driver.cluster, tagOf(packet)
	p.opened = false
	p.arriving.Datagram(from, packet)
	heard := c.eavesdropper.byTag[t]
	if !p.opened || heard == nil {
		return
	}
	switch _, receiver := sessionsOf(heard.bytes); {
	case heard.opened:
		c.World.Fail(sim.Violation, "seal", fmt.Sprintf("%s takes a datagram of %v that was taken before", p.driver.host.Name(), heard.from))
	case p.session != seal.Session{} && receiver != p.session:
		c.World.Fail(sim.Violation, "seal", fmt.Sprintf("%s takes a datagram that %v has sealed for another life, or another node, at %v",
			p.driver.host.Name(), heard.from, heard.to))
	}
	heard.opened = true
}

// What the sealed bus has opened goes to the node as if it had just arrived.

// Datagram implements transport.Receiver.
func (p *sealedPort) Datagram(from transport.Address, data []byte) {
	p.opened = true
	p.driver.fromPeer(&sim.Event{Kind: sim.EventDatagram, Port: BusPort, From: from, Data: data})
}

// StreamOpened implements transport.Receiver.
func (p *sealedPort) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamOpened, Port: BusPort, From: peer, Stream: id, Inbound: inbound})
}

// StreamData implements transport.Receiver.
func (p *sealedPort) StreamData(id transport.StreamID, data []byte) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamData, Port: BusPort, Stream: id, Data: data})
}

// StreamClosed implements transport.Receiver.
func (p *sealedPort) StreamClosed(id transport.StreamID, reason error) {
	p.driver.fromPeer(&sim.Event{Kind: sim.EventStreamClosed, Port: BusPort, Stream: id, Reason: reason})
}
