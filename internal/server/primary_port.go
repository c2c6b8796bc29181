package server

import (
	"errors"
	"net/netip"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/relay"
	"github.com/ember-cluster/ember/transport"
)

// primaryPort connects package relay to the loop, which owns it. A node without a primary port has
// one too, because it may become the primary of other nodes' clients.
type primaryPort struct {
	loop  *loop
	relay *relay.Relay
	// unreachable is set while the port is closed because no primary can be reached.
	unreachable bool
	// standalone is set in standalone mode. Otherwise the relay stays idle.
	standalone bool
	// accepts is set while other nodes may relay clients to this one.
	accepts bool
	// route is what the relay was last told.
	route relay.Route
	// links are the streams of the bus that belong to the relay. undecided are the inbound streams
	// whose first byte has yet to show whether they do, with their peers.
	links     map[portStream]*relay.Link
	undecided map[portStream]netip.AddrPort

	// deadline is when the loop must run next for the relay's sake, or core.Never.
	deadline time.Duration
	// drainEnd is when a node that stops has waited long enough for its clients, or 0 before that
	// wait. exitAt is when it gives up on the clients that are on their way to its successor.
	drainEnd, exitAt time.Duration
	// closed is set once that wait has begun, and dismissed once it has ended.
	closed, dismissed bool
}

const (
	// drainTime is how long a node that stops lets each busy client finish one more command.
	drainTime = 250 * time.Millisecond
	// dismissTime is how long it then waits for the replies to the commands that have run.
	dismissTime = time.Second
	// exitPoll is how often a node that stops checks whether the relay is done.
	exitPoll = 10 * time.Millisecond
	// moveTime is how long a former primary stays for the clients that it has recalled.
	moveTime = 2 * time.Second
)

var errOpenBus = errors.New("primary-port relays clients over the cluster bus, which must be authenticated: " +
	"set cluster-secret-file or tls-cluster, and leave its mode at require")

// busAuthenticated reports whether only members of the cluster can use or read a bus that listens
// on the given addresses.
func busAuthenticated(addresses config.BindList, current *settings.Settings) bool {
	return !exposed(addresses) || current.AuthenticatesBus()
}

// openPrimaryPort opens the primary port, if there is one. No client is accepted before Start. In
// standalone mode it extends the loop's driver, which has the given options, to relayed clients.
func (s *Server) openPrimaryPort(l *loop, driver clientio.Options) (*primaryPort, error) {
	c := s.config
	listeners, err := listenOnAll(s.clientFlags(&s.settings), namedPort{"primary-port", c.PrimaryPort})
	if err != nil {
		return nil, err
	}
	p := &primaryPort{
		loop: l, standalone: bool(c.Standalone), deadline: core.Never,
		links: map[portStream]*relay.Link{}, undecided: map[portStream]netip.AddrPort{},
	}
	host := relay.Host{
		Adopt: l.clients.Adopt, Post: l.mail.post, Dial: p.dial, Probed: s.onPrimaryProbed, Log: l.log,
		BeginRelay: l.clients.BeginRelay, EndRelay: l.clients.EndRelay,
		PeerStopping: func(link uint64, now bool) { l.step(&core.RelayStopping{Relay: link, Now: now}) },
	}
	if p.standalone {
		pipes := clientio.WithPipes(l.clients, driver, l.log)
		l.clients = pipes
		host.OpenPipe = pipes.Open
	}
	p.relay = relay.New(listeners, host)
	s.configurePrimaryPort(p)
	return p, nil
}

// onPrimaryProbed keeps the primary port open only while it leads to a primary. Otherwise a load
// balancer would keep sending clients to a node that is cut off.
func (s *Server) onPrimaryProbed(reachable bool) {
	p := s.loop.primary
	switch {
	case p.closed || reachable != p.unreachable:
	case !reachable:
		s.log.Warn("closing the primary port until a primary can be reached")
		p.unreachable = true
		p.stopListening()
	default:
		if err := p.listen(s.clientFlags(&s.settings)); err != nil { // the next probe tries again
			s.log.Warn("cannot open the primary port again", "error", err)
			return
		}
		s.log.Info("the primary port is open again")
		p.unreachable = false
	}
}

func (p *primaryPort) stopListening() {
	p.relay.Relisten(nil)
	if ports := p.loop.tlsPorts; ports != nil {
		ports.closePrimaryPort()
	}
}

// listen opens the port again, with and without TLS, or else neither.
func (p *primaryPort) listen(flags *config.Flags) error {
	plain, err := listenOnAll(flags, namedPort{"primary-port", flags.PrimaryPort})
	if err != nil {
		return err
	}
	encrypted, err := listenOnAll(flags, namedPort{"tls-primary-port", flags.TLSPrimaryPort})
	if err != nil {
		clientio.CloseListeners(plain)
		return err
	}
	p.relay.Relisten(plain)
	if ports := p.loop.tlsPorts; ports != nil {
		ports.accept(encrypted)
	}
	return nil
}

// configurePrimaryPort applies the current settings.
func (s *Server) configurePrimaryPort(p *primaryPort) {
	driver, timing := s.driverOptions(), s.config.Replication()
	outage := 2 * timing.Grace
	p.relay.Configure(relay.Limits{
		MaxClients: driver.MaxClients, KeepAlive: driver.KeepAlive, QueryBuffer: s.settings.QueryBuffer,
		Wait: time.Duration(s.settings.NodeTimeout)*time.Millisecond + outage, Outage: outage, Silence: timing.Lease,
	})
	p.accepts = p.standalone && busAuthenticated(s.config.Bind, &s.settings)
}

// follow tells the relay where the primary is. The loop calls it after each iteration.
func (p *primaryPort) follow(now time.Duration) {
	route := relay.Route{Cluster: p.loop.node.State().Cluster}
	if route.Bus, route.Self = p.loop.node.Primary(); route != p.route {
		p.route = route
		p.relay.SetRoute(route)
	}
	if p.deadline <= now {
		p.deadline = core.Never
	}
}

// drained reports whether a node that was asked to stop may begin to. Its first call closes the
// primary port, and has the primary close each of this node's clients with its next reply. After
// drainTime it has the primary close the others.
func (p *primaryPort) drained() bool {
	now := p.loop.clock.now()
	if p.drainEnd == 0 {
		p.closed = true
		p.stopListening()
		if !p.relay.Drain() {
			return true
		}
		p.drainEnd = now + drainTime
		p.loop.step(&core.RelayStopping{})
	}
	if now < p.drainEnd {
		p.deadline = p.drainEnd
		return false
	}
	if !p.dismissed {
		p.dismissed = true
		p.relay.Dismiss()
		p.loop.step(&core.RelayStopping{Now: true})
	}
	p.deadline = now + exitPoll
	return !p.relay.Relays() || now >= p.drainEnd+dismissTime
}

// onRecall notes that a client has begun to move to another primary.
func (p *primaryPort) onRecall() { p.exitAt = p.loop.clock.now() + moveTime }

// delaysExit reports whether the loop must go on, because it still has clients of other nodes to
// give back.
func (p *primaryPort) delaysExit() bool {
	now := p.loop.clock.now()
	if p.loop.fatal != nil || p.route.Self || now >= p.exitAt || !p.relay.HasGuests() {
		return false
	}
	p.deadline = now + exitPoll
	return true
}

// linkStream is a stream of the bus. It implements relay.Stream.
type linkStream struct {
	port transport.Bus
	id   transport.StreamID
}

func (s linkStream) Send(data []byte) { s.port.SendStream(s.id, data) }
func (s linkStream) Close()           { s.port.CloseStream(s.id) }

func (p *primaryPort) dial(to netip.AddrPort, link *relay.Link) relay.Stream {
	port := p.loop.bus.portTo(to.Addr())
	stream := linkStream{port: p.loop.bus.ports[port]}
	stream.id = stream.port.OpenStream(to)
	p.links[portStream{port, stream.id}] = link
	return stream
}

// streamOpened notes an inbound stream. The node has it until its first byte arrives.
func (p *primaryPort) streamOpened(stream portStream, peer netip.AddrPort) {
	if p.standalone {
		p.undecided[stream] = peer
	}
}

// receive reports whether a stream belongs to the relay, and passes its bytes on if so.
func (p *primaryPort) receive(stream portStream, data []byte) bool {
	if !p.standalone {
		return false
	}
	if peer, first := p.undecided[stream]; first {
		delete(p.undecided, stream)
		if p.accepts && relay.BeginsLink(data) {
			p.takeFromNode(stream, peer)
		}
	}
	link := p.links[stream]
	if link != nil {
		link.Receive(data)
	}
	return link != nil
}

func (p *primaryPort) takeFromNode(stream portStream, peer netip.AddrPort) {
	if id, open := p.loop.bus.forget(stream); open {
		p.loop.step(&core.StreamClosed{Stream: id})
		p.links[stream] = p.relay.Accept(linkStream{p.loop.bus.ports[stream.port], stream.id}, peer)
	}
}

func (p *primaryPort) streamClosed(stream portStream) {
	delete(p.undecided, stream)
	if link := p.links[stream]; link != nil {
		delete(p.links, stream)
		link.Fail()
	}
}

// stats returns the relay's fields of INFO.
func (p *primaryPort) stats() []command.Field {
	if !p.standalone {
		return nil
	}
	field := func(name string, value int64) command.Field {
		return command.Field{Name: "relay_" + name, Value: strconv.FormatInt(value, 10)}
	}
	counters := &p.relay.Counters
	return []command.Field{
		field("clients", int64(p.relay.Clients())), field("moves", counters.Moves.Load()),
		field("timeouts", counters.Timeouts.Load()), field("protocol_errors", counters.ProtocolErrors.Load()),
	}
}
