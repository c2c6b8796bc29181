package replication

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// client runs one read or write at a time and records the replies. Odd-numbered clients mostly
// read, from a random member.
type client struct {
	index  int
	world  *simulation
	host   *sim.Host
	bus    transport.Bus
	server int

	numbers uint64
	// operation is the history index of the pending operation, or -1.
	operation int
	request   []byte
	deadline  time.Duration
	resend    bool
}

const (
	clientTimeout = 400 * time.Millisecond
	clientRetry   = 30 * time.Millisecond
	thinkTime     = 15 * time.Millisecond
)

func (c *client) NextDeadline() time.Duration { return c.deadline }

func (c *client) Handle(e sim.Event) {
	now := c.host.World().Now()
	switch {
	case e.Kind == sim.EventDatagram && c.operation >= 0 && number(e.Data, 0) == c.numbers:
		if e.Data[9] == refused {
			c.server = (c.server + 1) % len(c.world.addresses)
			c.resend, c.deadline = true, c.host.Now()+clientRetry
			return
		}
		o := &c.world.history[c.operation]
		o.Return, o.Outcome = now, linearizability.OK
		if o.Args[0] == "SET" {
			o.Reply = linearizability.Reply{Kind: linearizability.Status, Text: "OK"}
		} else if len(e.Data) > 10 {
			o.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: string(e.Data[11:])}
		}
		c.world.answered++
		c.think()
	case e.Kind != sim.EventDeadline:
	case c.operation >= 0 && c.resend: // it was refused, so it had no effect
		c.send()
	case c.operation >= 0:
		o := &c.world.history[c.operation]
		o.Return, o.Outcome = now, linearizability.Unknown
		if o.Args[0] == "GET" {
			o.Outcome = linearizability.Failed
		}
		c.server = (c.server + 1) % len(c.world.addresses)
		c.think()
	default:
		c.begin(now)
	}
}

func (c *client) think() {
	c.operation, c.deadline = -1, c.host.Now()+c.host.Random("think").Exponential(thinkTime)
	if c.world.ended && c.operation < 0 {
		c.deadline = sim.Never
	}
}

func (c *client) begin(now time.Duration) {
	if c.world.ended {
		c.deadline = sim.Never
		return
	}
	key := string('a' + rune(c.host.Random("key").IntN(8)))
	args := []string{"GET", key}
	kind := byte('r')
	if c.host.Random("kind").IntN(10) < 8-7*(c.index%2) {
		kind = 'w'
		args = []string{"SET", key, fmt.Sprintf("%s.%d", c.host.Name(), c.numbers)}
	}
	c.operation = len(c.world.history)
	// Each operation has its own client ID, because the previous one's outcome may be unknown.
	c.world.history = append(c.world.history, linearizability.Operation{
		ID: uint64(len(c.world.history) + 1), Client: len(c.world.history), Args: args, Call: now, Return: linearizability.Never, Outcome: linearizability.Unknown,
	})
	if c.index%2 == 1 {
		// It may pick a deposed primary.
		c.server = c.host.Random("server").IntN(len(c.world.addresses))
	}
	c.request = append([]byte{kind}, args[1]...)
	if kind == 'w' {
		c.request = append(c.request, args[2]...)
	}
	c.send()
}

func (c *client) send() {
	c.numbers++
	c.resend, c.deadline = false, c.host.Now()+clientTimeout
	c.bus.SendDatagram(c.world.addresses[c.server], append(say(sayRequest, c.numbers), c.request...))
}
