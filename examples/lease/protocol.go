package main

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

const (
	lease = 5 * time.Second
	port  = 7201 // the server's port
)

// A server grants a lease on one lock to one client at a time.
type server struct {
	host  *sim.Host
	bus   transport.Bus
	owner transport.Address
	until time.Duration // on the server's clock
}

func bootServer(h *sim.Host) sim.Process {
	return &server{host: h, bus: h.Listen(port), until: h.Now() + lease}
}

func (s *server) Handle(e sim.Event) {
	if e.Kind != sim.EventDatagram {
		return
	}
	if now := s.host.Now(); now >= s.until || e.From == s.owner {
		s.owner, s.until = e.From, now+lease
		s.bus.SendDatagram(e.From, e.Data)
	} else {
		s.host.Mark("refused")
	}
}

func (s *server) NextDeadline() time.Duration { return sim.Never } // it has no timeouts

// A client requests the lock on each input and holds it until the lease expires.
type client struct {
	host   *sim.Host
	bus    transport.Bus
	server transport.Address
	until  time.Duration // on the client's clock
}

func (c *client) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventInput:
		c.bus.SendDatagram(c.server, []byte(c.host.Now().String()))
	case sim.EventDatagram:
		if asked, err := time.ParseDuration(string(e.Data)); err == nil {
			c.until = asked + lease*98/100 // allow for clock drift
			c.host.Mark("locked")
		}
	}
}

func (c *client) NextDeadline() time.Duration { return sim.Never }

func (c *client) hasLock() bool { return c.host.Now() < c.until }
