package core

import (
	"fmt"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
)

// clientTable owns the connections and the totals of the memory that they use.
type clientTable struct {
	// byID is indexed by ClientID. Unused entries are nil.
	byID []*client
	// connected counts the open clients.
	connected int
	// lastSession is the last CLIENT ID given out. IDs are never reused.
	lastSession int64
	// unexecuted is the size of all clients' pending input.
	unexecuted int
	// reserved is the room set aside for large arguments that have not arrived yet.
	reserved int
	// queued is the size of all queued transactions and blocked commands.
	queued int
	// largeArgument is the constant of that name, after Options.Scale.
	largeArgument int
	// unread is the size of the driver's output queues at the last pollUnread.
	unread int

	options  *Options
	sessions *session.Registry
	settings *settings.Settings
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
	reserved int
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
	closing bool
	transaction
	proposals
}

func (n *Node) clientOpened(e *ClientOpened) {
	for int(e.Client) >= len(n.clients.byID) {
		n.clients.byID = append(n.clients.byID, nil)
	}
	if n.clients.byID[e.Client] != nil {
		panic(fmt.Sprintf("core: client %d is open already", e.Client))
	}
	n.clients.lastSession++
	n.clients.connected++
	n.counters.Connections++
	c := &client{id: e.Client, input: -1}
	c.session = session.Session{
		ID: n.clients.lastSession, Connection: uint32(e.Client), Protocol: 2, CreatedWall: n.at.Wall, UsedWall: n.at.Wall,
		TLS: e.TLS,
	}
	if e.Trusted {
		c.session.LogIn(nil)
		c.session.NoEvict = true
	} else {
		c.session.LogOut(n.access.users)
	}
	c.out = replies.NewQueue(e.Client, &c.session)
	c.parser.Limits.MaxBulk = n.clients.maxBulk()
	if e.Path != "" {
		c.session.Address, c.session.LocalAddress, c.session.Unix = e.Path+":0", e.Path+":0", true
	}
	if e.Remote.IsValid() {
		c.session.Address = e.Remote.String()
	}
	if e.Local.IsValid() {
		c.session.LocalAddress = e.Local.String()
	}
	n.clients.byID[e.Client] = c
	n.sessions.Open(&c.session)
}

func (n *Node) clientClosed(e *ClientClosed) {
	if c := n.clients.get(e.Client); c != nil {
		if e.Overrun {
			n.counters.OutputOverruns++
		}
		n.removeClient(c)
	}
}

// get returns an open client, or nil, because a driver may read input before it carries out a
// CloseClient.
func (ct *clientTable) get(id ClientID) *client {
	if int(id) >= len(ct.byID) || ct.byID[id] == nil {
		ct.options.Marks.Hit(marks.UnknownClient)
		return nil
	}
	return ct.byID[id]
}

// removeClient frees all state of a client. Its proposals continue without it.
func (n *Node) removeClient(c *client) {
	c.closed = true
	if c.waiter != nil {
		n.blocking.remove(c.waiter)
	}
	n.clients.unexecuted -= len(c.pending)
	n.clients.setReserved(c, 0)
	c.pending = nil
	c.out.Drop()
	n.sessions.Close(&c.session)
	n.clients.dropQueue(c)
	n.clients.byID[c.id] = nil
	n.clients.connected--
}

// closeClient closes a connection after the replies already sent to it.
func (n *Node) closeClient(c *client) {
	n.out.Flush()
	n.at.Emit(Effect{Kind: CloseClient, Client: c.id})
	n.removeClient(c)
}

func (n *Node) clientBatch(batch *ClientBatch) {
	n.memory.pollUnread()
	if n.settings.ClientMemory != 0 {
		n.evictClients()
	}
	for i := range batch.Inputs {
		input := &batch.Inputs[i]
		if c := n.clients.get(input.Client); c != nil {
			n.counters.Inputs++
			n.counters.InputBytes += uint64(len(input.Bytes))
			c.session.Received += uint64(len(input.Bytes))
			n.receive(c, input.Bytes)
		}
	}
	n.finishInputs()
}

func (n *Node) clientDrained(e *ClientDrained) {
	if c := n.clients.get(e.Client); c != nil {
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
func (n *Node) rejectHTTP(c *client) {
	n.at.Log(LogEvent{Event: HTTPRefused, Details: []LogField{{Name: "client", Value: c.session.Address}}})
	c.session.CloseAfterReply = true
}
