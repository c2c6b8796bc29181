package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// connection is a client's stream to one node.
type connection struct {
	// name is what the client has called the connection in HELLO, unique in the run, so that what a node did can be
	// told by connection and ordinal.
	name    string
	log     *connectionLog
	address transport.Address
	stream  transport.StreamID
	// id is what CLIENT ID says, 0 as long as the node has not answered HELLO.
	id int64
	// own is set for a connection that transactions have to themselves, one at a time, held while one has it.
	own, held bool
	// dropped says that the client has given it up: what it still hears there counts for nothing.
	dropped bool
	// listener is told what nobody has asked for.
	listener listener
	// sent counts the commands on it.
	sent uint64
	// waiting are those without a reply, oldest first.
	waiting []waiter
	// buffer is the beginning of a reply whose end has not arrived, and parser what has been seen of it.
	buffer []byte
	parser resp.ValueParser
}

// waiter is a command that waits for its reply. Task is nil for those whose reply nobody needs: HELLO and ASKING.
type waiter struct {
	task     *task
	deadline time.Duration
}

// connectionTo returns the connection to a node that all commands share, a new one if there is none.
func (c *client) connectionTo(address transport.Address) *connection {
	for _, conn := range c.connections {
		if conn.address == address && !conn.own {
			return conn
		}
	}
	return c.open(address)
}

// connectionOfItsOwn returns a connection to a node that nobody else uses now.
func (c *client) connectionOfItsOwn(address transport.Address) *connection {
	for _, conn := range c.connections {
		if conn.address == address && conn.own && !conn.held {
			return conn
		}
	}
	conn := c.open(address)
	conn.own = true
	return conn
}

func (c *client) open(address transport.Address) *connection {
	return c.openSpeaking(address, "23"[c.number%2:][:1]) // both protocols are spoken
}

// openFor opens a connection on which a listener is told what nobody has asked for.
func (c *client) openFor(l listener, address transport.Address) *connection {
	conn := c.openSpeaking(address, "3")
	conn.own, conn.held, conn.listener = true, true, l
	return conn
}

func (c *client) openSpeaking(address transport.Address, protocol string) *connection {
	c.opened++
	conn := &connection{
		name: fmt.Sprintf("%s/%d", c.host.Name(), c.opened), address: address, stream: c.bus.OpenStream(address),
	}
	conn.log = c.cluster.history.log(conn.name)
	conn.log.to = address
	c.connections = append(c.connections, conn)
	conn.write(c, c.encode("HELLO", protocol, "SETNAME", conn.name), nil)
	return conn
}

func (c *client) byStream(stream transport.StreamID) *connection {
	for _, conn := range c.connections {
		if conn.stream == stream {
			return conn
		}
	}
	return nil
}

// write sends one encoded command.
func (conn *connection) write(c *client, encoded []byte, t *task) {
	conn.expect(c, t)
	c.bus.SendStream(conn.stream, encoded)
}

// expect counts one command as sent.
func (conn *connection) expect(c *client, t *task) {
	conn.sent++
	conn.await(c, t)
}

// await has a task wait for what comes next on the connection, be it its end.
func (conn *connection) await(c *client, t *task) {
	deadline := c.host.Now() + replyTimeout
	if t != nil {
		deadline += t.patience
	}
	switch {
	case c.awaited == 0:
		c.deadline, c.stale = deadline, false
	case !c.stale:
		c.deadline = min(c.deadline, deadline)
	}
	c.awaited++
	conn.waiting = append(conn.waiting, waiter{task: t, deadline: deadline})
}

// data takes whole replies off a connection.
func (c *client) data(stream transport.StreamID, data []byte) {
	conn := c.byStream(stream)
	if conn == nil {
		return // given up meanwhile
	}
	rest := data
	if len(conn.buffer) > 0 {
		conn.buffer = append(conn.buffer, data...)
		rest = conn.buffer
	}
	for len(rest) > 0 {
		reply := &c.reply
		var size int
		var err error
		*reply, size, err = conn.parser.Next(rest)
		if err == nil && size > 0 && reply.Kind == resp.KindPush && conn.listener != nil && (len(conn.waiting) == 0 || !confirms(reply)) {
			rest = rest[size:]
			conn.listener.pushed(c, reply)
			continue
		}
		if err != nil || len(conn.waiting) == 0 && (size > 0 || conn.listener == nil) {
			c.cluster.World.Fail(sim.Violation, "reply", fmt.Sprintf("%v sent what is no reply, or one too many: %q (%v)", conn.address, rest, err))
			return
		}
		if size == 0 {
			break
		}
		rest = rest[size:]
		if conn.id == 0 {
			conn.id = idIn(reply)
		}
		next := conn.waiting[0].task
		c.awaited--
		c.stale = c.stale || conn.waiting[0].deadline == c.deadline
		if len(conn.waiting) == 1 {
			conn.waiting = conn.waiting[:0]
		} else {
			conn.waiting = append(conn.waiting[:0], conn.waiting[1:]...) // few, and no new array
		}
		if next != nil {
			c.answered(conn, next, reply)
		}
		if conn.dropped {
			return
		}
	}
	conn.buffer = append(conn.buffer[:0], rest...)
}

// confirms reports whether a push answers SUBSCRIBE or its kin.
func confirms(push *resp.Value) bool {
	return len(push.Array) > 0 && bytes.HasSuffix(push.Array[0].Str, []byte("subscribe"))
}

// drop forgets a connection, and what was under way on it.
func (c *client) drop(conn *connection) {
	conn.dropped = true
	c.connections = slices.DeleteFunc(c.connections, func(other *connection) bool { return other == conn })
	c.awaited -= len(conn.waiting)
	c.stale = true
	if !slices.Contains(c.cluster.addresses, conn.address) { // the node has moved: others know where to
		c.cache.forget(conn.address)
	}
	c.leaveHome(conn.address)
	var last *task // the commands of a transaction wait one behind the other
	for _, w := range conn.waiting {
		if w.task != nil && w.task != last {
			last = w.task
			c.lost(w.task)
		}
	}
	if last != nil && last.op != nil && c.keepsMap() && c.cluster.replicated() { // somebody may have taken the node's place
		c.refresh(c.anyone())
	}
}
