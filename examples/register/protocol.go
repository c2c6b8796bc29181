package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/transport"
)

const retryAfter = 200 * time.Millisecond

// version is a value of the register, with a timestamp that orders all writes.
type version struct {
	Number int    // one more than the highest that the writer has seen
	Writer string // breaks ties
	Value  string
}

func (v version) after(other version) bool {
	return cmp.Or(cmp.Compare(v.Number, other.Number), cmp.Compare(v.Writer, other.Writer)) > 0
}

// message is what clients and replicas exchange, as text. Round numbers the client's rounds, so
// that the client can ignore late replies.
type message struct {
	Kind  string // "ask" or "keep" from a client, "have" or "kept" from a replica
	Round int
	version
}

func (m message) bytes() []byte {
	return fmt.Appendf(nil, "%s %d %d %q %q", m.Kind, m.Round, m.Number, m.Writer, m.Value)
}

func parse(data []byte) (m message) {
	if _, err := fmt.Sscanf(string(data), "%s %d %d %q %q", &m.Kind, &m.Round, &m.Number, &m.Writer, &m.Value); err != nil {
		return message{} // not our protocol
	}
	return m
}

// replica stores the latest version that it has received.
type replica struct {
	host   *sim.Host
	bus    transport.Bus
	latest version
}

func bootReplica(h *sim.Host, port uint16) sim.Process {
	r := &replica{host: h, bus: h.Listen(port)}
	file, err := h.Disk().Open("latest")
	if err == nil {
		n, content := 0, make([]byte, 1024)
		n, err = file.ReadAt(content, 0)
		r.latest = parse(content[:n]).version
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) {
		h.Crash(err.Error()) // retry after the restart
	}
	return r
}

// Handle implements sim.Process.
func (r *replica) Handle(e sim.Event) {
	if e.Kind != sim.EventDatagram {
		return
	}
	switch m := parse(e.Data); m.Kind {
	case "ask":
		r.bus.SendDatagram(e.From, message{"have", m.Round, r.latest}.bytes())
	case "keep":
		if err := r.keep(m); err != nil {
			r.host.Crash(err.Error()) // r.latest may not be durable, so reload it
			return
		}
		r.bus.SendDatagram(e.From, message{"kept", m.Round, version{}}.bytes())
	}
}

// keep makes a version durable. A crash before the rename leaves the old version intact.
func (r *replica) keep(m message) error {
	if !m.after(r.latest) {
		return nil
	}
	disk := r.host.Disk()
	_ = disk.Remove("next") // a crash may have left it
	file, err := disk.Create("next")
	if err == nil {
		err = errors.Join(file.Append(m.bytes()), file.Sync(), file.Close())
	}
	if err == nil {
		err = errors.Join(disk.Rename("next", "latest"), disk.Sync())
	}
	r.latest = m.version
	return err
}

// NextDeadline implements sim.Process. A replica has no timeouts.
func (r *replica) NextDeadline() time.Duration { return sim.Never }

// client reads and writes in two rounds. The first asks a majority for the latest version, and the
// second stores that version, or a newer one, on a majority. Any two majorities share a replica.
type client struct {
	*history.Client[request, string]
	host     *sim.Host
	bus      transport.Bus
	replicas []transport.Address
	hasty    bool // skips the second round of reads, which is the bug

	queue     []request // the first is in progress
	operation *history.Operation[request, string]
	keeping   bool // in the second round
	round     int
	latest    version
	answered  map[transport.Address]bool
	retry     time.Duration
}

// Handle implements sim.Process.
func (c *client) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventInput:
		// "read" or "write"
		c.queue = append(c.queue, request{strings.Join(e.Args[1:], " "), e.Token})
		c.next()
	case sim.EventDatagram:
		if m := parse(e.Data); c.operation != nil && m.Round == c.round && (m.Kind == "kept") == c.keeping {
			c.answer(e.From, m.version)
		}
	case sim.EventDeadline:
		c.send()
	}
}

// NextDeadline implements sim.Process. The client retransmits, because datagrams can be lost.
func (c *client) NextDeadline() time.Duration {
	if c.operation == nil {
		return sim.Never
	}
	return c.retry
}

// next starts the next operation, unless one is in progress.
func (c *client) next() {
	if c.operation == nil && len(c.queue) > 0 {
		c.operation, c.latest = c.Call(c.queue[0]), version{}
		c.begin(false)
	}
}

// begin starts a round.
func (c *client) begin(keeping bool) {
	c.keeping, c.answered = keeping, map[transport.Address]bool{}
	c.round++
	c.send()
}

func (c *client) send() {
	m := message{"ask", c.round, version{}}
	if c.keeping {
		m = message{"keep", c.round, c.latest}
	}
	for _, to := range c.replicas {
		if !c.answered[to] {
			c.bus.SendDatagram(to, m.bytes())
		}
	}
	c.retry = c.host.Now() + retryAfter
}

// answer records a replica's reply, and ends the round once a majority has replied.
func (c *client) answer(from transport.Address, has version) {
	if has.after(c.latest) && !c.keeping {
		c.latest = has
	}
	c.answered[from] = true
	if len(c.answered) <= len(c.replicas)/2 {
		return
	}
	reading := c.queue[0].write == ""
	if !c.keeping && !reading {
		c.latest = version{c.latest.Number + 1, c.host.Name(), c.queue[0].write}
	}
	if !c.keeping && !(reading && c.hasty) {
		c.begin(true)
		return
	}
	c.operation.Return(c.latest.Value)
	c.host.Reply(c.queue[0].token, c.latest.Value)
	c.queue, c.operation = c.queue[1:], nil
	c.next()
}
