package clientio

import (
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
)

// Driver moves bytes between client sockets and the event loop. Only the loop may call its methods,
// except Wake, Adopt, and those that begin and end a handshake or a relay.
//
// netDriver uses a goroutine for each socket, and epollDriver polls on the loop's thread.
// PipeDriver adds clients without a socket to either.
type Driver interface {
	// Wait blocks until there are events, Wake is called or the clock reaches deadline. It returns
	// the events since its last call, which are valid until its next call.
	Wait(deadline time.Duration) *Events
	// Wake makes the current or next Wait return. Any goroutine may call it, even after Shutdown.
	Wake()
	// Send queues bytes for a client. They are borrowed until the next Flush. If kept is set, the
	// caller never modifies them again, so the driver need not copy them.
	Send(client core.ClientID, bytes []byte, kept bool)
	// ReportDrained lists the client in Events.Drained once its output has drained. If resetWait is
	// positive, it probes the client: it reads nothing for that long after it has written the output, and
	// lists the client in Events.Closed instead if the connection has been reset by then.
	ReportDrained(client core.ClientID, resetWait time.Duration)
	// PauseInput sets whether the driver leaves a client's input unread, from the next Flush on.
	PauseInput(client core.ClientID, paused bool)
	// Finish closes a client after its queued output is written. The client is not listed in
	// Events.Closed, and its ID is not reused before the next Wait.
	Finish(client core.ClientID)
	// Flush writes the queued output, as far as the sockets accept it without blocking.
	Flush()
	// Adopt takes ownership of a connected socket and serves it as a client from the given origin.
	// Any goroutine may call it. After Shutdown it closes the socket.
	Adopt(socket Socket, from Origin)
	// BeginHandshake counts a connection toward maxclients until EndHandshake. If it reports false,
	// there is no room, and the caller closes the connection. Any goroutine may call both.
	BeginHandshake() bool
	EndHandshake()
	// BeginRelay and EndRelay do the same for a socket of the relay and Options.MaxSockets.
	BeginRelay() bool
	EndRelay()
	// Abort is like Finish but discards the queued output.
	Abort(client core.ClientID)
	// Recall stops reading from a client once its output is written, and lists it in Events.Closed
	// after its last input. It cannot stop sooner, because some clients read nothing until they
	// have written their whole pipeline.
	Recall(client core.ClientID)
	// Return passes a client of the current Events.Closed to its Origin.Return once its output is
	// written, instead of closing it.
	Return(client core.ClientID, session []byte)
	// Queued returns the number of unwritten bytes for a client.
	Queued(client core.ClientID) int
	// TotalQueued returns the sum of Queued over all clients.
	TotalQueued() int
	// Configure changes all options except the functions.
	Configure(options Options)
	// Relisten closes the TCP listeners, and takes ownership of the given ones, even if it fails.
	Relisten(listeners []net.Listener) error
	// Rejected returns the number of clients rejected because of maxclients.
	Rejected() uint64
	// OpenSockets returns the number of connections that count toward maxclients.
	OpenSockets() int
	// Shutdown stops listening, waits up to grace for queued output, and closes all clients.
	Shutdown(grace time.Duration)

	// reserve admits a client that the driver does not serve itself. It returns an unused ID and
	// counts the client toward maxclients until unreserve, or else returns an error reply.
	reserve(from *Origin) (client core.ClientID, refusal string)
	unreserve(client core.ClientID, from *Origin)
}

// ReadSize limits one connection's input per iteration, in bytes, and so the delay that a long
// pipeline causes other clients.
type ReadSize int

const (
	// ShortRead is for requests that take long for their size. It is the size of Redis's reads.
	ShortRead ReadSize = 16 << 10
	// UsualRead is for other small requests.
	UsualRead ReadSize = 64 << 10
	// LongRead is for large requests. The node need not copy a request that arrives in one read.
	LongRead ReadSize = 256 << 10
)

// ThreadWaker is a Driver whose loop can wait in the kernel while a goroutine often wakes it.
type ThreadWaker interface {
	// WakeFromThread is Wake for a goroutine that keeps a thread and a processor of its own. The loop
	// need not free its processor for such a goroutine.
	WakeFromThread()
}

// MinEpollProcessors is how many of Go's processors suit the epoll driver, even on fewer cores. The
// loop and the data log's syncer each hold one while they wait in a system call. Unless a third is
// idle, the runtime takes theirs at each wait, and its monitor thread polls every 20 µs.
const MinEpollProcessors = 3

// StreamPoller is a Driver that can also wait for the streams of the cluster bus, so that the loop
// reads them itself. It is a udp.Poller.
type StreamPoller interface {
	// Watch makes Wait call read while the socket has input. Any goroutine may call it.
	Watch(socket int, read func()) (stop func(), err error)
	// ReadStreams calls the read function of every watched socket.
	ReadStreams()
}

// Events holds the client events of one loop iteration. They must be handled in field order, so
// that a client's input follows its opening and precedes its closing.
type Events struct {
	Opened  []core.ClientOpened
	Drained []core.ClientID
	Batch   core.ClientBatch
	// Ended lists the clients whose input has ended, because they have closed or reset their
	// connection or its sending side. They stay open until Finish.
	Ended []core.ClientID
	// Closed lists the clients that the driver has cut off. Their remaining commands must not run.
	Closed []core.ClientClosed
}

// Origin describes a client's connection: its two addresses, or the path of a Unix socket.
type Origin struct {
	Remote, Local netip.AddrPort
	Path          string
	TLS           bool
	// Trusted is set for this process's own connections, such as the one that writes the dump. The
	// limits on clients (maxclients, timeout, client-output-buffer-limit) do not apply to them.
	Trusted bool

	// Return is set for a client of this node's primary port. The loop calls it to give the
	// connection back, with its output written, when the client must move to another primary. It
	// must not block. The connection of a TLS client is a *TLSConn.
	Return func(socket net.Conn, session []byte)
	// Relay, Session and Certified are as in core.ClientOpened.
	Relay     uint64
	Session   string
	Certified string
}

// opened returns the event that announces the client to the node, which takes over Session.
func (o *Origin) opened(client core.ClientID) core.ClientOpened {
	event := core.ClientOpened{
		Client: client, Remote: o.Remote, Local: o.Local, Path: o.Path, TLS: o.TLS, Trusted: o.Trusted,
		PrimaryPort: o.Return != nil || o.Relay != 0, Relay: o.Relay, Session: o.Session, Certified: o.Certified,
	}
	o.Session = ""
	return event
}

// weight returns what the connection counts toward maxclients.
func (o *Origin) weight() int64 {
	if o.Trusted {
		return 0
	}
	return 1
}

// String names the client in the log.
func (o *Origin) String() string {
	if o.Path != "" {
		return o.Path
	}
	return o.Remote.String()
}

func (r *Events) reset() {
	r.Opened, r.Drained, r.Closed = r.Opened[:0], r.Drained[:0], r.Closed[:0]
	r.Batch.Inputs, r.Ended = r.Batch.Inputs[:0], r.Ended[:0]
}

// Options configure a Driver.
type Options struct {
	// MaxClients limits the connections. Further clients get an error and are closed.
	MaxClients int
	// MaxSockets limits those and the relay's together, because of the open file limit. 0 is no limit.
	MaxSockets int64
	// IdleTimeout is how long a client may be idle before it is closed. 0 is no limit.
	IdleTimeout time.Duration
	// LocalOnly rejects clients from other hosts (protected-mode).
	LocalOnly bool
	// KeepAlive is the idle time before TCP keepalive probes. 0 disables them. A change affects
	// only new connections.
	KeepAlive time.Duration
	// OutputLimits is client-output-buffer-limit.
	OutputLimits settings.OutputLimits
	// Throttle is the output queue, in bytes, above which the driver stops reading from a client
	// that is not stuck. See outputLimiter.
	Throttle int
	// MinResetWait lengthens a probe (see Driver.ReportDrained), for tests on a busy machine.
	MinResetWait time.Duration
	// Coalesce lets the epoll driver delay input briefly under a high load (coalesce-input).
	Coalesce bool
	// Class returns which of OutputLimits applies to a client.
	Class func(core.ClientID) settings.OutputClass
	// Unauthenticated reports whether maxUnauthenticatedOutput applies to a client. It may be nil.
	Unauthenticated func(core.ClientID) bool
	// Blocked reports whether a client waits for the node. It is optional.
	Blocked func(core.ClientID) bool
	// ReadSize, unless nil, returns the size of read that suits the latest requests.
	ReadSize func() ReadSize
	// Clock is the node's monotonic clock.
	Clock func() time.Duration
}

// iterationSpace is the total input after which an iteration reads no further connection.
const iterationSpace = 192 << 10

// readSize returns how much to read from one connection.
func (o *Options) readSize() int {
	if o.ReadSize == nil {
		return int(UsualRead)
	}
	return int(o.ReadSize())
}

// DefaultThrottle lets a client read one large reply while the node produces the next.
const DefaultThrottle = 1 << 20

// idleChecks is the number of checks per IdleTimeout. A client is closed at most one check late.
const idleChecks = 16

// changed returns updated with the functions of o, which never change.
func (o *Options) changed(updated Options) Options {
	updated.Class, updated.ReadSize, updated.Clock = o.Class, o.ReadSize, o.Clock
	updated.Blocked, updated.Unauthenticated = o.Blocked, o.Unauthenticated
	return updated
}

// mayIdle reports whether a client is exempt from IdleTimeout, as subscribers and blocked clients
// are.
func (o *Options) mayIdle(client core.ClientID) bool {
	return o.Class(client) == settings.PubSubOutput || (o.Blocked != nil && o.Blocked(client))
}

// Error replies for rejected connections, modelled on Redis's.
const (
	tooManyClients = "-ERR max number of clients reached\r\n"
	protectedMode  = "-DENIED Ember is running in protected mode because the default user has no password. In this mode " +
		"connections are only accepted from the loopback interface. To accept others, set a password with requirepass " +
		"or, if only trusted hosts can reach this port, set protected-mode no.\r\n"
)

// refusal returns the error reply for a new connection, or "" if it is accepted. A connection over
// a Unix socket has no remote address.
func (o *Options) refusal(from *Origin, connected int) string {
	switch remote := from.Remote.Addr(); {
	case from.Trusted:
	case o.LocalOnly && remote.IsValid() && !remote.Unmap().IsLoopback():
		return protectedMode
	case connected >= o.MaxClients:
		return tooManyClients
	}
	return ""
}

// New returns a driver that takes ownership of the listeners and serves their clients.
func New(kind config.LoopKind, listeners []net.Listener, options Options, log *slog.Logger) (Driver, error) {
	if kind == config.LoopEpoll {
		return newEpollDriver(listeners, options, log)
	}
	return newNetDriver(listeners, options, log), nil
}
