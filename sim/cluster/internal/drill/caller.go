package drill

import (
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/transport"
)

// caller is the process of LifetimeHost, sessionHost or proberHost. It collects the steps, and
// sends one command at a time for code that runs outside the world.
type caller struct {
	env *env.Env
	// steps are the inputs from the plan that the operator has not taken yet.
	steps [][]string

	host *sim.Host
	bus  transport.Bus
	to   transport.Address
	conn *respconn.Conn // nil unless it is open
	// relayed is set if the next connection goes to the primary port, and leg while the open one
	// does.
	relayed bool
	leg     *env.Leg
	// reply is nil while a call is in progress.
	reply *callReply
}

// callReply is the outcome of a call. The zero value stands for no reply.
type callReply struct {
	ok   bool
	text string
}

// lost reports whether there was no reply.
func (r callReply) lost() bool { return r == callReply{} }

const (
	callTimeout = time.Second
	// callInput begins the inputs that close the connection, and send their command, if any, on a
	// new one. againInput begins those that send it on the same connection.
	callInput, againInput = "CALL", "AGAIN"
	// sessionHost is a second client of the drills, which keeps its connection while they go on.
	sessionHost = "session"
)

func newCaller(e *env.Env, name string, number byte) *caller {
	c := &caller{env: e}
	boot := func(h *sim.Host) sim.Process {
		c.bus = h.Listen(1)
		return c
	}
	c.host = e.World.AddHost(name, report.Program(boot), sim.HostOptions{Address: netip.AddrFrom4([4]byte{10, 0, 3, number})})
	return c
}

// These stand in place of a node's index.
const (
	// sameNode is the node of a caller's last command, which must have been answered.
	sameNode = -1
	// primaryPort is the primary, through the primary port of the first node. The connection
	// follows a handover.
	primaryPort = -2
)

// send sends a command as soon as the world runs: to sameNode on the open connection, and to any
// other on a new one.
func (c *caller) send(node int, words ...string) {
	if node == sameNode {
		c.input(againInput, words)
		return
	}
	c.relayed = node == primaryPort
	if !c.relayed {
		c.to = layout.Route(c.env.Addresses[node])
	}
	c.input(callInput, words)
}

// hangUp closes the connection.
func (c *caller) hangUp() {
	c.input(callInput, nil)
	c.host.World().Run(c.host.World().Now())
}

func (c *caller) input(kind string, words []string) {
	c.reply = nil
	input := sim.Input{At: c.host.World().Now(), Host: c.host.Name(), Args: append([]string{kind}, words...)}
	c.env.Load(sim.Plan{Inputs: []sim.Input{input}})
}

// awaitReply runs the world until the reply or the timeout.
func (c *caller) awaitReply(timeout time.Duration) callReply {
	world := c.host.World()
	if !world.RunUntil(world.Now()+timeout, func() bool { return c.reply != nil }) {
		return callReply{}
	}
	return *c.reply
}

// Handle implements sim.Process.
func (c *caller) Handle(e sim.Event) {
	switch {
	case e.Kind == sim.EventInput && e.Args[0] == againInput:
		c.write(e.Args[1:])
	case e.Kind == sim.EventInput && e.Args[0] != callInput:
		c.steps = append(c.steps, e.Args)
	case e.Kind == sim.EventInput:
		c.reconnect(e.Args[1:])
	case c.conn == nil || e.Stream != c.conn.Stream:
	case e.Kind == sim.EventStreamClosed && c.leg != nil && c.leg.Returned:
		c.followPrimary()
	case e.Kind == sim.EventStreamClosed:
		c.conn = nil
		c.reply = &callReply{}
	case e.Kind == sim.EventStreamData:
		c.received(e.Data)
	}
}

// reconnect closes the connection, and sends a command, if there is one, on a new one.
func (c *caller) reconnect(words []string) {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
	c.leg = nil
	if len(words) == 0 {
		return
	}
	c.conn = &respconn.Conn{}
	if c.relayed {
		c.openLeg("")
	} else {
		c.conn.Open(c.bus, c.to)
	}
	c.write(words)
}

// openLeg gives the connection a stream to the primary port; see package client.
func (c *caller) openLeg(session string) {
	leg, to, header := c.env.NewLeg(c.host.Name(), 0, session)
	c.leg = leg
	c.conn.Open(c.bus, to)
	c.conn.Send(header)
}

// followPrimary continues a session that a node has returned.
func (c *caller) followPrimary() {
	old := c.leg
	c.openLeg(old.Session)
	if unread := old.Sent[old.Consumed:]; len(unread) > 0 {
		c.transmit(unread)
	}
}

// received keeps the latest reply or message.
func (c *caller) received(data []byte) {
	c.conn.Receive(data)
	for {
		var value resp.Value
		complete, err := c.conn.Next(&value)
		if err != nil {
			c.env.Facts.Unusable.Emit(facts.UnusableBytes(c.host.Name(), c.conn.Unread()))
		}
		if !complete {
			return
		}
		c.reply = &callReply{ok: value.Kind != resp.KindError, text: textOf(&value)}
	}
}

// write sends a command. On a closed connection its reply is lost at once.
func (c *caller) write(words []string) {
	if c.conn == nil {
		c.reply = &callReply{}
		return
	}
	c.reply = nil
	c.transmit(resp.AppendCommand(nil, words...))
}

func (c *caller) transmit(encoded []byte) {
	if c.leg != nil {
		c.leg.Sent = append(c.leg.Sent, encoded...)
	}
	c.conn.Send(encoded)
}

// textOf returns a reply as text, with spaces between the elements of an array.
func textOf(value *resp.Value) string {
	if value.Kind == resp.KindInteger {
		return strconv.FormatInt(value.Int, 10)
	}
	if len(value.Array) == 0 {
		return string(value.Str)
	}
	var elements []string
	for i := range value.Array {
		elements = append(elements, textOf(&value.Array[i]))
	}
	return strings.Join(elements, " ")
}

// NextDeadline implements sim.Process.
func (c *caller) NextDeadline() time.Duration { return sim.Never }
