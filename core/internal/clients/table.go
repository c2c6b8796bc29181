package clients

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/tally"
	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Host is the node, as the table sees it.
type Host interface {
	// Condition returns the current state of what a listed reason waits for.
	Condition(reason Hold) Condition
	// Resume executes the input that arrived while a client was held, unless it still is.
	Resume(*Client)
	// ResumeOne is Resume for only the next command.
	ResumeOne(*Client)
	// IsOutOfTime reports whether the step may execute no more commands.
	IsOutOfTime() bool
	// Unblock forgets a client that is removed while it is blocked on keys.
	Unblock(*Client)
	// Fits reports whether the process has memory to receive and execute that many bytes of input,
	// of which it holds own already.
	Fits(bytes, own int, copying Copying) bool
}

// Options configure a table. core.Options and core.Limits document them.
type Options struct {
	// Waits records how long clients are held.
	Waits         *waits.Meter
	QueryBuffers  int
	Queued        func(step.ClientID) int
	Unread        func() int
	SentinelPorts [2]uint16
}

// Table owns the connections of a node.
type Table struct {
	// ByID is indexed by ClientID. Unused entries are nil.
	ByID []*Client
	// Current is the client whose command is running, or nil.
	Current *Client
	// WaitPosition is the data log position that must be committed before the pushes and published
	// messages of the current command may be sent.
	WaitPosition uint64
	// LargeArgument is the size from which an argument's room is allocated in advance, and from
	// which copying it is worth avoiding.
	LargeArgument int
	// InputRoom holds the capacity of each open client's Pending, by its ClientID.
	InputRoom tally.Tally

	// connected counts the open clients.
	connected int
	// lastSession is the last CLIENT ID given out. IDs are never reused.
	lastSession int64
	// unexecuted is the size of all clients' pending input.
	unexecuted int
	// reserved is the room set aside for large arguments that have not arrived yet.
	reserved int
	// spare holds input buffers for reuse.
	spare spareBuffers
	// queued is the size of all queued transactions and blocked commands.
	queued int
	// unread is the size of the driver's output queues at the last PollUnread.
	unread int

	// waits is in the order in which Retest resumes them. An open client has one entry for each listed
	// reason that holds it.
	waits []wait
	// stepBegan is the time at the start of the step, which DEBUG SLEEP does not advance.
	stepBegan time.Duration
	// contended is set when a client has to wait for its turn, and cleared by Rest.
	contended bool
	// deferred are pushes for the current client, to be sent after its reply. It is empty between
	// commands.
	deferred [][]byte
	// interrupted takes the place of Current for deferred, if InterruptCommand is called inside a reply.
	interrupted *Client
	// closing are the clients to close after the current command.
	closing []*Client
	// leavers are the clients whose relay is about to stop.
	leavers []leaver
	// ended are the clients whose input has ended.
	ended []*endedClient
	// room is how many more pushes clients may cause in this step.
	room int

	host     Host
	options  Options
	users    *acl.List
	at       *step.Current
	settings *settings.Settings
	sessions *session.Registry
	space    *keyspace.Space
	cluster  *membership.Node
	out      *replies.Out
	counters *env.Counters
	dirty    *env.Dirty
	marks    *marks.Set

	// spareQueue is empty. Its capacity holds the commands of an ended transaction, with cleared arguments.
	spareQueue []Queued
}

// NewTable returns an empty table.
func NewTable(e *env.Env, host Host, users *acl.List, options Options) Table {
	return Table{
		LargeArgument: e.At.Scale.Of(largeArgument), host: host, options: options, users: users, at: e.At, settings: e.Settings,
		sessions: e.Sessions, space: e.Space, cluster: e.Cluster, out: e.Replies, counters: e.Counters, dirty: e.Dirty, marks: e.Marks,
	}
}

// Opened describes a new connection; see core.ClientOpened.
type Opened struct {
	Client        step.ClientID
	Remote, Local netip.AddrPort
	Path          string
	TLS, Trusted  bool
	PrimaryPort   bool
	Relay         uint64
	Session       string
	Certified     string
}

// Open adds a client.
func (t *Table) Open(e Opened) *Client {
	for int(e.Client) >= len(t.ByID) {
		t.ByID = append(t.ByID, nil)
	}
	if t.ByID[e.Client] != nil {
		panic(fmt.Sprintf("core: client %d is open already", e.Client))
	}
	if e.PrimaryPort {
		t.skipEarlierPrimariesIDs()
	}
	t.lastSession++
	t.connected++
	t.counters.Connections++
	c := &Client{ID: e.Client, Input: -1}
	c.Session = session.Session{
		ID: t.lastSession, Connection: uint32(e.Client), Protocol: 2, CreatedWall: t.at.Wall, UsedWall: t.at.Wall,
		TLS: e.TLS, PrimaryPort: e.PrimaryPort, Relay: e.Relay,
	}
	if e.Trusted {
		c.Session.LogIn(nil)
		c.Session.NoEvict = true
	} else {
		c.Session.LogOut(t.users)
	}
	c.Out = replies.NewQueue(e.Client, &c.Session)
	c.Parser.Limits.MaxBulk = t.MaxBulk()
	if e.Path != "" {
		c.Session.Address = e.Path + ":0"
		c.Session.LocalAddress = e.Path + ":0"
		c.Session.Unix = true
	}
	if e.Remote.IsValid() {
		c.Session.Address = e.Remote.String()
	}
	if e.Local.IsValid() {
		c.Session.LocalAddress = e.Local.String()
		c.Session.Sentinel = !e.PrimaryPort && e.Local.Port() != 0 && slices.Contains(t.options.SentinelPorts[:], e.Local.Port())
	}
	t.ByID[e.Client] = c
	t.sessions.Open(&c.Session)
	return c
}

// Get returns an open client, or nil, because a driver may read input before it carries out a
// CloseClient.
func (t *Table) Get(id step.ClientID) *Client {
	if int(id) >= len(t.ByID) || t.ByID[id] == nil {
		t.marks.Hit(marks.UnknownClient)
		return nil
	}
	return t.ByID[id]
}

// Len returns the number of open clients.
func (t *Table) Len() int { return t.connected }

// Admitted reports whether a client has authenticated, or need not.
func (t *Table) Admitted(c *Client) bool { return c.Session.Admitted(t.users) }

// Remove frees all state of a client. Its proposals continue without it.
func (t *Table) Remove(c *Client) {
	c.Closed = true
	if c.Held&HeldByKeys != 0 {
		t.host.Unblock(c)
	}
	t.unexecuted -= len(c.Pending)
	t.setReserved(c, 0)
	c.Pending = nil
	c.Out.Drop()
	t.InputRoom.Set(int(c.ID), 0)
	t.out.Sizes.Parked.Set(int(c.ID), 0)
	t.out.Sizes.LargestSent.Set(int(c.ID), 0)
	t.sessions.Close(&c.Session)
	t.DropQueue(c)
	t.ByID[c.ID] = nil
	t.connected--
}

// Close closes a connection after the replies already sent to it.
func (t *Table) Close(c *Client) {
	t.out.Flush()
	t.at.Emit(step.Effect{Kind: step.CloseClient, Client: c.ID})
	t.Remove(c)
}

// Abort closes a connection and discards the replies that it has not read.
func (t *Table) Abort(c *Client) {
	t.out.Flush()
	t.at.Emit(step.Effect{Kind: step.CloseClient, Client: c.ID, Abort: true})
	t.Remove(c)
}

// RejectHTTP closes a client that speaks HTTP, after its earlier replies. A web page can make a
// browser send a request with commands in its body to any address that the browser can reach, so
// none of them may run.
func (t *Table) RejectHTTP(c *Client) {
	t.at.Log(step.LogEvent{Event: step.HTTPRefused, Details: []step.LogField{{Name: "client", Value: c.Session.Address}}})
	c.Session.CloseAfterReply = true
}

// EndCommand ends a command of the current client, and sends it the pushes that the command caused.
func (t *Table) EndCommand(c *Client) {
	t.Current = nil
	if len(t.deferred) > 0 {
		t.sendDeferred(c)
	}
	t.sessions.End()
}

// InterruptCommand attributes the following changes to the node instead of the current client,
// which matters for tracking. It returns that client, or nil. inReply says that a part of the
// client's reply has been written, so that its pushes must still wait for the rest.
func (t *Table) InterruptCommand(inReply bool) *Client {
	c := t.Current
	if c != nil {
		if inReply {
			t.interrupted = c
		}
		t.Current = nil
		t.sessions.Begin(nil)
	}
	return c
}

// ResumeCommand undoes InterruptCommand.
func (t *Table) ResumeCommand(c *Client) {
	if c != nil {
		t.Current = c
		t.interrupted = nil
		t.sessions.Begin(&c.Session)
	}
}

func (t *Table) String() string {
	b := new(strings.Builder)
	fmt.Fprintf(b, "%d clients, %d bytes of input not executed, %d bytes queued\n", t.connected, t.unexecuted, t.queued)
	for _, c := range t.ByID {
		if c != nil {
			fmt.Fprintf(b, "client %d %q: %d commands, %d bytes pending, %d replies parked, held %05b, proposals %d\n",
				c.ID, c.Session.Name, c.Ordinal, len(c.Pending), c.Out.Len(), c.Held, len(c.Changes))
		}
	}
	return b.String()
}
