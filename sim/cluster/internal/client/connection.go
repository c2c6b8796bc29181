package client

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/transport"
)

// connection is a client's stream to one node.
type connection struct {
	respconn.Conn
	// name is the name set by HELLO. It is unique in the run, so a name and an ordinal identify a
	// command.
	name    string
	log     *facts.Connection
	address transport.Address
	// leg is set for a connection to the primary port. Its stream and log change with the primary.
	leg *env.Leg
	// id is the connection's CLIENT ID, or 0 until the node has answered HELLO.
	id int64
	purpose
	// inUse is set while a task has reserved the connection.
	inUse bool
	// selected is set if the client has sent SELECT before a WATCH. No other task may use it then.
	selected bool
	// inDatabase is set once a command has run in the database of its purpose, so that later ones
	// need no SELECT.
	inDatabase bool
	// unconfirmed is set, in standalone mode, until the node has said what its role is, and
	// otherwise, with a Policy, until it has accepted the connection. held has the commands that wait
	// for that.
	unconfirmed bool
	held        []byte
	// connectBy is when the client stops waiting for the node to accept the connection, or 0.
	connectBy time.Duration
	// anyRole is set if the node need not be the primary in that mode.
	anyRole bool
	// dropped is set once the client has abandoned the connection and ignores further replies.
	dropped bool
	// notices is set if the client has asked for notices on the connection.
	notices bool
	// listener receives the other push messages.
	listener func(push *resp.Value)
	// file, if not nil, receives all further bytes, which are not RESP.
	file *[]byte
	// sent counts the commands sent.
	sent uint64
	// waiting has the unanswered commands, oldest first.
	waiting []waiter
}

// purpose says which tasks may use a connection. The zero value is that of the shared connection,
// on which the client pipelines its operations.
type purpose struct {
	exclusive bool // one task at a time
	readOnly  bool // the client has sent READONLY
	sentinel  bool // the client asks for the primary
	reloads   bool // the client asks for the slot map, which must not wait for a write
	// database is the one in which a connection to the primary port stays, even when it moves to
	// another primary.
	database int
}

// waiter is an unanswered command. Its task is nil if the reply is ignored, as for HELLO and
// ASKING.
type waiter struct {
	task     *task
	deadline time.Duration
}

// connectionTo returns a free connection to a node for a purpose, and opens one if necessary.
func (c *client) connectionTo(address transport.Address, p purpose) *connection {
	for _, conn := range c.connections {
		if conn.address == address && conn.purpose == p && !conn.inUse && !conn.selected {
			return conn
		}
	}
	conn := c.open(address)
	conn.purpose = p
	conn.anyRole = p.readOnly || p.sentinel
	if p.readOnly {
		conn.write(c, nil, "READONLY")
	}
	if c.notices {
		c.askForNotices(conn)
	}
	return conn
}

// reserveConnection returns an exclusive connection that stays the caller's until it clears inUse.
func (c *client) reserveConnection(address transport.Address) *connection {
	return c.connectionTo(address, purpose{exclusive: true}).reserve()
}

// reserve keeps other tasks from using the connection, and returns it.
func (conn *connection) reserve() *connection {
	conn.exclusive = true
	conn.inUse = true
	return conn
}

func (c *client) open(address transport.Address) *connection {
	return c.openWithProtocol(address, strconv.Itoa(protocolOf(c.number)))
}

// protocolOf returns the version of RESP that the client with a number uses.
func protocolOf(client int) int { return 2 + client%2 }

func (c *client) openWithProtocol(address transport.Address, protocol string) *connection {
	c.opened++
	conn := &connection{name: fmt.Sprintf("%s/%d", c.host.Name(), c.opened), address: address}
	if address == Balancer {
		c.openLeg(conn, c.env.NodeAt(c.randomMember()), "")
	} else {
		conn.Open(c.bus, layout.Route(address))
		c.env.World.Network().SetTCP(conn.Stream, keepAlive)
		conn.log = c.env.Connection(conn.name)
		conn.log.To = address
	}
	c.connections = append(c.connections, conn)
	conn.write(c, nil, "HELLO", protocol, "SETNAME", conn.name)
	conn.unconfirmed = (c.env.Standalone() || c.hasPolicy()) && conn.leg == nil
	if c.hasPolicy() && c.policy.ConnectTimeout > 0 && conn.leg == nil {
		conn.connectBy = c.host.Now() + c.policy.ConnectTimeout
	}
	return conn
}

// deadline returns when the connection times out.
func (conn *connection) deadline() time.Duration {
	deadline := cmp.Or(conn.connectBy, sim.Never)
	if len(conn.waiting) > 0 {
		deadline = min(deadline, conn.waiting[0].deadline)
	}
	return deadline
}

func (c *client) byStream(stream transport.StreamID) *connection {
	for _, conn := range c.connections {
		if conn.Stream == stream {
			return conn
		}
	}
	return nil
}

// Send sends encoded commands, or holds them back while the connection is unconfirmed.
func (conn *connection) Send(encoded []byte) {
	if conn.leg != nil {
		conn.leg.Sent = append(conn.leg.Sent, encoded...)
	}
	if conn.unconfirmed {
		conn.held = append(conn.held, encoded...)
	} else {
		conn.Conn.Send(encoded)
	}
}

// write sends one command. The task that gets its reply may be nil.
func (conn *connection) write(c *client, t *task, args ...string) {
	conn.expect(c, t)
	c.encoded = resp.AppendCommand(c.encoded[:0], args...)
	conn.Send(c.encoded)
}

// writeIn sends one command for a database. A connection that is not kept for that database then
// returns to database 0. It returns the command's ordinal.
func (c *client) writeIn(database int, conn *connection, t *task, args []string) uint64 {
	if database == 0 || conn.inDatabase {
		conn.write(c, t, args...)
		return conn.sent
	}
	var p pipeline
	p.add("SELECT", strconv.Itoa(database))
	p.add(args...)
	conn.expect(c, nil)
	conn.expect(c, t)
	if conn.database == database {
		conn.Send(p.encoded)
		return conn.sent
	}
	p.add("SELECT", "0")
	conn.expect(c, nil)
	conn.Send(p.encoded)
	conn.waiting[len(conn.waiting)-1].deadline += t.timeout
	return conn.sent - 1
}

// sendHalf sends part of a command to a random node, in pieces of random size.
func (c *client) sendHalf(size int) {
	draw := c.random.At(c.env.Now())
	conn := c.reserveConnection(c.env.Addresses[draw.IntN(len(c.env.Addresses))])
	conn.expect(c, nil) // the reply's timeout closes the connection
	rest := resp.AppendCommand(nil, []byte("SET"), []byte("half"), make([]byte, size+1))[:size]
	for len(rest) > 0 {
		piece := min(1+draw.IntN(size), len(rest))
		conn.Send(rest[:piece])
		rest = rest[piece:]
	}
}

// expect counts one command as sent.
func (conn *connection) expect(c *client, t *task) {
	conn.sent++
	conn.await(c, t)
}

// await makes a task wait for the next reply on the connection, or for its closing.
func (conn *connection) await(c *client, t *task) {
	deadline := c.host.Now() + c.replyTimeout()
	if t != nil {
		deadline += t.timeout
	}
	conn.waiting = append(conn.waiting, waiter{task: t, deadline: deadline})
}

// data handles the complete replies in the bytes received so far.
func (c *client) data(stream transport.StreamID, data []byte) {
	conn := c.byStream(stream)
	if conn == nil {
		return // already dropped
	}
	conn.Receive(data)
	for len(conn.Unread()) > 0 {
		if conn.file != nil {
			*conn.file = append(*conn.file, conn.Take()...)
			return
		}
		reply := &c.reply
		complete, err := conn.Next(reply)
		unasked := len(conn.waiting) == 0
		expectsPushes := conn.listener != nil || conn.notices
		if err != nil || (!complete && unasked && !expectsPushes) {
			c.cannotUse(conn.address, strconv.Quote(string(conn.Unread())))
			return
		}
		if !complete {
			return
		}
		if conn.notices && isNotice(reply) {
			c.followNotice(conn, reply)
			continue
		}
		if reply.Kind == resp.KindPush && conn.listener != nil && (unasked || !isSubscribeReply(reply)) {
			conn.listener(reply)
			continue
		}
		if unasked {
			c.cannotUse(conn.address, reply)
			return
		}
		if conn.leg != nil {
			c.env.Facts.Relayed.Emit(facts.RelayedReply{From: conn.log.To, Reply: reply})
		} else if conn.id == 0 {
			conn.id = clientID(reply)
		}
		next := conn.waiting[0].task
		conn.waiting = slices.Delete(conn.waiting, 0, 1)
		if next != nil {
			c.answered(conn, next, reply)
		} else if conn.unconfirmed {
			c.confirmRole(conn, reply)
		}
		if conn.dropped {
			return
		}
	}
}

// isSubscribeReply reports whether a push is the reply to a command of the SUBSCRIBE family.
func isSubscribeReply(push *resp.Value) bool {
	return len(push.Array) > 0 && bytes.HasSuffix(push.Array[0].Str, []byte("subscribe"))
}

// closeConnection closes a connection and drops it.
func (c *client) closeConnection(conn *connection) {
	conn.Close()
	c.drop(conn)
}

// drop forgets a connection and tells its tasks that their replies are lost.
func (c *client) drop(conn *connection) {
	conn.dropped = true
	c.connections = slices.DeleteFunc(c.connections, func(other *connection) bool { return other == conn })
	if !slices.Contains(c.env.Addresses, conn.address) { // the node has moved
		c.cache.forget(conn.address)
	}
	c.leaveHome(conn.address)
	var last *task // a transaction has several consecutive waiters
	for _, w := range conn.waiting {
		if w.task != nil && w.task != last {
			last = w.task
			if conn.unconfirmed { // it may be a replica, so a retry must not return there
				last.target = transport.Address{}
			}
			if conn.unconfirmed && last.op != nil { // nothing was sent
				c.retry(last)
			} else {
				c.replyLost(last)
			}
		}
	}
	// there may have been a failover
	lostRequest := last != nil && (last.op != nil || (last.side != nil && c.env.Standalone()))
	if c.hasPolicy() {
		c.onConnectionFailed(conn, lostRequest)
	} else if lostRequest && c.keepsMap() && c.env.Facts.Replicated {
		c.refresh(c.randomMember())
	}
}

// last identifies the last command that was sent on the connection.
func (conn *connection) last() facts.Sent { return facts.Sent{Log: conn.log, Ordinal: conn.sent} }

// cannotUse reports that a node has sent something with which the client cannot go on.
func (c *client) cannotUse(from, reply any, request ...string) {
	c.env.Facts.Unusable.Emit(facts.UnusableReply{Client: c.host.Name(), From: from, Reply: reply, Request: request})
}
