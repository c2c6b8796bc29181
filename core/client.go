package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/step"
)

// clients is the node's side of its connections.
type clients struct {
	// byID is indexed by ClientID; nil where there is no client.
	byID []*client
	// connected counts the entries of byID that are not nil.
	connected int
	// lastSession is the number of the newest client in CLIENT ID, which is never reused.
	lastSession int64
	// unexecuted is the sum of all clients' pending input, in bytes; promised is what of it there is room for beyond that.
	unexecuted, promised int
	// current is the client whose command is being executed.
	current *client
	// sessions are the clients' sessions and the tables between them.
	sessions *session.Registry
	// queued is the sum of all clients' queues, in bytes; unreadOutput is what the driver had for all clients when it was last asked.
	queued, unreadOutput int
	deliveries
	pause
}

// client is one connection.
type client struct {
	id      ClientID
	session session.Session
	parser  resp.Parser
	// pending is unexecuted input: an incomplete command, or what arrived while the client was
	// held.
	pending []byte
	// reserved is how many bytes of pending's capacity are set aside for a large argument.
	promised int
	// ordinal counts the commands executed on this connection.
	ordinal uint64
	held    hold
	closed  bool
	// hasWaited is set if the next command has used up its wait for a configuration update.
	hasWaited bool
	// out holds the replies and pushes that cannot be sent yet.
	out replies.Queue
	// input is the client's index in batch.inputs while a batch runs, or -1.
	input int
	// waiter is set while the client is blocked on keys.
	waiter *waiter
	// closing is set once the client has been passed to closeLater.
	doomed bool
	transaction
	unsettled
}

func (n *Node) clientOpened(e *ClientOpened) {
	for int(e.Client) >= len(n.byID) {
		n.byID = append(n.byID, nil)
	}
	if n.byID[e.Client] != nil {
		panic(fmt.Sprintf("core: client %d is open already", e.Client))
	}
	n.lastSession++
	n.connected++
	n.counters.Connections++
	c := &client{id: e.Client, input: -1}
	c.session = session.Session{
		ID: n.lastSession, Connection: uint32(e.Client), Protocol: 2, CreatedWall: n.at.Wall, UsedWall: n.at.Wall,
		TLS: e.TLS,
	}
	if e.Trusted {
		c.session.LogIn(nil)
		c.session.NoEvict = true
	} else {
		c.session.LogOut(n.users)
	}
	c.out = replies.NewQueue(e.Client, &c.session)
	c.parser.Limits.MaxBulk = n.maxBulk()
	if e.Path != "" {
		c.session.Address, c.session.LocalAddress, c.session.Unix = e.Path+":0", e.Path+":0", true
	}
	if e.Remote.IsValid() {
		c.session.Address = e.Remote.String()
	}
	if e.Local.IsValid() {
		c.session.LocalAddress = e.Local.String()
	}
	n.byID[e.Client] = c
	n.sessions.Open(&c.session)
}

func (n *Node) clientClosed(e *ClientClosed) {
	if c := n.client(e.Client); c != nil {
		if e.Overrun {
			n.counters.OutputOverruns++
		}
		n.forget(c)
	}
}

// get returns an open client, or nil, because a driver may read input before it carries out a
// CloseClient.
func (n *Node) client(id ClientID) *client {
	if int(id) >= len(n.byID) || n.byID[id] == nil {
		n.options.Marks.Hit(marks.UnknownClient)
		return nil
	}
	return n.byID[id]
}

// removeClient frees all state of a client. Its proposals continue without it.
func (n *Node) forget(c *client) {
	c.closed = true
	if c.waiter != nil {
		n.unblock(c.waiter)
	}
	n.unexecuted -= len(c.pending)
	n.promise(c, 0)
	c.pending = nil
	c.out.Drop()
	n.sessions.Close(&c.session)
	n.dropQueue(c)
	n.byID[c.id] = nil
	n.connected--
}

// closeClient closes a connection after the replies already sent to it.
func (n *Node) close(c *client) {
	n.out.Flush()
	n.at.Emit(Effect{Kind: CloseClient, Client: c.id})
	n.forget(c)
}

func (n *Node) clientBatch(batch *ClientBatch) {
	n.noteUnread()
	if n.settings.ClientMemory != 0 {
		n.evictClients()
	}
	for i := range batch.Inputs {
		input := &batch.Inputs[i]
		if c := n.client(input.Client); c != nil {
			n.received(c, len(input.Bytes))
			n.receive(c, input.Bytes)
		}
	}
	n.finishInputs()
}

func (n *Node) clientDrained(e *ClientDrained) {
	if c := n.client(e.Client); c != nil {
		c.out.Drained()
		n.resume(c)
	}
}

// resume executes the input that arrived while the client was held.
func (n *Node) resume(c *client) {
	if c.waits() || c.closed || len(c.pending) == 0 {
		return
	}
	n.options.Marks.Hit(marks.HeldClientResumed)
	n.receive(c, nil)
	n.finishInputs()
}

// rejectHTTP closes a client that speaks HTTP, after its earlier replies. A web page can make a
// browser send a request with commands in its body to any address that the browser can reach, so
// none of them may run.
func (n *Node) expel(c *client) {
	var event step.LogEvent = News{Event: HTTPRefused, Details: []NewsDetail{{Name: "client", Value: c.session.Address}}}
	n.at.Log(event)
	c.session.CloseAfterReply = true
}
