package clientio

import (
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/config"
)

// Driver moves bytes between the sockets of clients and the loop. All methods but wake and adopt belong to the loop's
// goroutine.
//
// Two designs are behind it: a goroutine for each socket (netDriver), and a loop over epoll (epollDriver).
type Driver interface {
	// Wait returns what has happened since it last returned. It blocks until something has, or wake was called, or the
	// clock has reached the deadline. The round is valid until the next call.
	Wait(deadline time.Duration) *Events
	// Wake makes wait return, now or the next time. It may be called from anywhere.
	Wake()
	// Send queues bytes for a client. They are lent until the next flush, or, if they are kept, never written to again.
	Send(client core.ClientID, bytes []byte, kept bool)
	// ReportDrained asks for the client to be among a later round's drained, once all that is queued for it has left.
	ReportDrained(client core.ClientID)
	// Finish closes a client once all that is queued for it has left. It is not reported as closed, and its number is not
	// used again before the next round.
	Finish(client core.ClientID)
	// Flush writes what is queued, with at most one system call for each client.
	Flush()
	// Adopt serves a client by a connected socket, which it takes over, as if the client had come from there to a listener. It may
	// be called from anywhere. After Shutdown it closes the socket.
	Adopt(socket int, from Origin)
	// Abort closes a client at once, and gives up what is queued for it. The rest is as with finish.
	Abort(client core.ClientID)
	// Queued returns how many bytes have been sent to a client and have not left, unread the sum for all clients.
	Queued(client core.ClientID) int
	TotalQueued() int
	// Configure changes the options: all but the clock and the class.
	Configure(options Options)
	// Rejected returns how many clients were told that there are too many.
	Rejected() uint64
	// OpenSockets returns the number of connections that count toward maxclients.
	OpenSockets() int
	// Shutdown stops listening, waits for what is queued, though not beyond the grace, and closes all clients.
	Shutdown(grace time.Duration)
}

// Events is what has happened to the connections of clients. It is to be taken in the order of the fields: the input of a
// client comes after its opening and before its closing.
type Events struct {
	Opened  []core.ClientOpened
	Drained []core.ClientID
	Batch   core.ClientBatch
	Closed  []core.ClientClosed
}

// Origin is where a client has come from: two ends of a connection, or the path of a Unix socket.
type Origin struct {
	remote, local netip.AddrPort
	Path          string
	TLS           bool
	// Trusted is set for this process's own connections, such as the one that writes the dump. The
	// limits on clients (maxclients, timeout, client-output-buffer-limit) do not apply to them.
	Trusted bool
}

// opened is what the node is told of a client.
func (o *Origin) opened(client core.ClientID) core.ClientOpened {
	return core.ClientOpened{Client: client, Remote: o.remote, Local: o.local, Path: o.Path, TLS: o.TLS, Trusted: o.Trusted}
}

// weight returns what the connection counts toward maxclients.
func (o *Origin) weight() int {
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
	return o.remote.String()
}

func (r *Events) reset() {
	r.Opened, r.Drained, r.Closed = r.Opened[:0], r.Drained[:0], r.Closed[:0]
	r.Batch.Inputs = r.Batch.Inputs[:0]
}

// Options are what a Driver needs to know.
type Options struct {
	// MaxClients bounds the connections; the next one is told so and closed.
	MaxClients int
	// IdleTimeout is how long a client may be silent before it is closed. 0: for ever.
	IdleTimeout time.Duration
	// LocalOnly refuses clients of other hosts (protected-mode).
	LocalOnly bool
	// KeepAlive is the silence after which a client is asked whether it is still there. 0: never. Connections that are there
	// already keep theirs.
	KeepAlive time.Duration
	// OutputLimits bound what waits to be read by a client.
	OutputLimits settings.OutputLimits
	// Throttle is how many bytes may wait to be read by a client before no more is read from it, unless it is stuck: see backlog.
	Throttle int
	// Class returns which of the limits counts for a client.
	Class func(core.ClientID) settings.OutputClass
	// Clock is the node's monotonic clock.
	Clock func() time.Duration
}

// DefaultThrottle lets a client that reads be busy with one large reply while the next one is made.
const DefaultThrottle = 1 << 20

// idleChecks is in how many parts the time is divided for which a client may be idle: it is closed late by one at most.
const idleChecks = 16

// changed returns the options with others in their place, but for what does not change.
func (o *Options) changed(others Options) Options {
	others.Class, others.Clock = o.Class, o.Clock
	return others
}

// mayIdle reports whether a client may be silent for any time: it listens, and others speak.
func (o *Options) mayIdle(client core.ClientID) bool {
	return o.Class(client) == settings.PubSubOutput
}

// What a client is told that may not stay, as Redis tells it.
const (
	tooManyClients = "-ERR max number of clients reached\r\n"
	protectedMode  = "-DENIED Ember is running in protected mode because no password and no bind address are set. In this mode " +
		"connections are only accepted from the loopback interface. To accept others, set a password with requirepass, name " +
		"the addresses to listen on with bind, or, if no stranger can reach this port, set protected-mode no.\r\n"
)

// refusal returns what a client that connects is told instead of being served, or nothing. One that comes by a Unix socket has
// no address.
func (o *Options) refusal(from *Origin, connected int) string {
	switch remote := from.remote.Addr(); {
	case from.Trusted:
	case o.LocalOnly && remote.IsValid() && !remote.Unmap().IsLoopback():
		return protectedMode
	case connected >= o.MaxClients:
		return tooManyClients
	}
	return ""
}

// New serves the clients that connect to the listeners, which it takes over.
func New(kind config.LoopKind, listeners []net.Listener, options Options, log *slog.Logger) (Driver, error) {
	if kind == config.LoopEpoll {
		return newEpollDriver(listeners, options, log)
	}
	return newNetDriver(listeners, options, log), nil
}
