package relay

import (
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/clientio"
)

// Host is the server, as the relay sees it.
type Host struct {
	// Adopt is clientio.Driver.Adopt.
	Adopt func(socket clientio.Socket, from clientio.Origin)
	// BeginRelay and EndRelay are those of clientio.Driver.
	BeginRelay func() bool
	EndRelay   func()
	// OpenPipe is clientio.PipeDriver.Open. It runs on the loop.
	OpenPipe func(pipe clientio.Pipe, from clientio.Origin) (wake func())
	// Post runs a task on the loop. It never blocks.
	Post func(task func())
	// Dial opens a stream for a link, and reports its input and its end to the link. It runs on the
	// loop.
	Dial func(to netip.AddrPort, link *Link) Stream
	// PeerStopping reports that the node at the other end of a link is about to stop. now is as in
	// core.RelayStopping. It runs on the loop.
	PeerStopping func(link uint64, now bool)
	// Probed reports whether a new client would reach a primary. It runs on the loop.
	Probed func(reachable bool)
	Log    *slog.Logger
}

// Route says where the primary is: this node if Self is set, or else the one with the address Bus,
// if that is valid.
type Route struct {
	Cluster wire.ClusterID
	Self    bool
	Bus     netip.AddrPort
}

// Limits are the relay's settings.
type Limits struct {
	// MaxClients limits the clients of this node that wait or are relayed.
	MaxClients int
	// KeepAlive is tcp-keepalive.
	KeepAlive time.Duration
	// Wait is how long a client waits for a primary.
	Wait time.Duration
	// Outage is how long a probe waits for one, and how long the primary may be silent. It exceeds
	// the time of a failover.
	Outage time.Duration
	// Silence is how long any other node may be silent before its link is closed.
	Silence time.Duration
	// QueryBuffer is client-query-buffer-limit. It also limits the session of a client that moves.
	QueryBuffer int64
}

// Counters count what has happened since the start.
type Counters struct {
	// Moves counts this node's clients that a primary has returned, and Timeouts those that were
	// closed because they found none.
	Moves, Timeouts atomic.Int64
	// ProtocolErrors counts the links that were closed because of invalid bytes.
	ProtocolErrors atomic.Int64
}

// Relay leads this node's clients to the primary, and serves those of other nodes, its guests,
// while this node is the primary. Any goroutine may call its methods, unless they say otherwise.
type Relay struct {
	Counters Counters

	host      Host
	listeners []net.Listener
	// accepting waits for the listeners' goroutines, and running for all others.
	accepting, running sync.WaitGroup
	// dismissed is closed by Dismiss or Close, whichever comes first.
	dismissed chan struct{}
	dismiss   sync.Once

	// mutex guards the following fields. It may be locked while a link's is, but not the reverse.
	mutex sync.Mutex
	state state
	// clients are those that wait or are relayed. It is nil once the relay is closed.
	clients map[Conn]struct{}
	// used is set once there has been a client.
	used     bool
	links    []*Link
	lastLink uint64
}

// state is what the relay knows of the primary, and its settings.
type state struct {
	route  Route
	limits Limits
	// outdated is closed when the route changes.
	outdated chan struct{}
	// down is set if the last probe has failed.
	down bool
	// cutOffAt is when a link to the primary last failed.
	cutOffAt time.Time
}

// tooManyClients is the reply to a client for which the relay has no room. One that finds no
// primary gets no reply: clients of a single server retry after a closed connection, but some exit
// on an error that they do not know.
const tooManyClients = "-ERR max number of clients reached\r\n"

// New returns a relay that owns the listeners of the primary port.
func New(listeners []net.Listener, host Host) *Relay {
	return &Relay{
		host: host, listeners: listeners, dismissed: make(chan struct{}),
		state: state{outdated: make(chan struct{})}, clients: map[Conn]struct{}{},
	}
}

// Relisten closes the listeners, and accepts clients on the given ones instead. It must not run
// concurrently with Start or Close.
func (r *Relay) Relisten(listeners []net.Listener) {
	clientio.CloseListeners(r.listeners)
	r.listeners = listeners
	r.Start()
}

// Start begins accepting clients.
func (r *Relay) Start() {
	for _, listener := range r.listeners {
		r.accepting.Go(func() {
			clientio.AcceptLoop(listener, r.host.Log, func(accepted net.Conn) {
				socket := accepted.(*net.TCPConn)
				// Best effort.
				_ = socket.SetKeepAliveConfig(clientio.KeepAliveConfig(r.current().limits.KeepAlive))
				if r.countSocket(socket) {
					go r.serve(socket, clientio.OriginOf(socket), nil)
				}
			})
		})
	}
}

// Configure changes the limits.
func (r *Relay) Configure(limits Limits) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.state.limits = limits
}

// SetRoute says where the primary is now. Only the loop may call it.
func (r *Relay) SetRoute(route Route) {
	r.mutex.Lock()
	close(r.state.outdated)
	r.state.route, r.state.outdated = route, make(chan struct{})
	r.mutex.Unlock()
	if route.Self {
		for _, l := range r.linksWhere((*Link).inbound) {
			l.refuseWaiting()
		}
	}
}

func (r *Relay) current() state {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.state
}

// Clients returns the number of this node's clients that wait or are relayed.
func (r *Relay) Clients() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.clients)
}

// HasGuests reports whether clients of other nodes are connected to this one, or wait for it.
func (r *Relay) HasGuests() bool {
	return slices.ContainsFunc(r.linksWhere((*Link).inbound), (*Link).inUse)
}

// Serve leads a new client to the primary. It returns when it has closed the connection or passed
// it to the driver.
func (r *Relay) Serve(connection Conn, from clientio.Origin) { r.admit(connection, from, nil) }

func (r *Relay) admit(connection Conn, from clientio.Origin, session []byte) {
	if r.countSocket(connection) {
		r.serve(connection, from, session)
	}
}

// countSocket counts a connection toward the open file limit, and reports whether there was room. If
// not, it closes the connection without lingering.
func (r *Relay) countSocket(connection Conn) bool {
	if r.host.BeginRelay() {
		return true
	}
	_ = connection.SetWriteDeadline(time.Now().Add(clientio.LingerTime))
	_, _ = io.WriteString(connection, tooManyClients) // the client is closed anyway
	connection.Close()
	return false
}

// serve leads a client whose socket has been counted to the primary.
func (r *Relay) serve(connection Conn, from clientio.Origin, session []byte) {
	defer r.host.EndRelay()
	defer connection.Close()
	if refusal, ok := r.track(connection); !ok {
		refuse(connection, refusal)
		return
	}
	defer r.untrack(connection)
	for {
		up := r.connect(connection, from, session)
		if up == nil {
			return
		}
		if session = pump(connection, up); session == nil {
			return
		}
		r.Counters.Moves.Add(1)
		if connection.SetReadDeadline(time.Time{}) != nil {
			return
		}
	}
}

// refuse sends a client an error, if any, and gives it time to read its last replies.
func refuse(connection Conn, reply string) {
	_ = connection.SetWriteDeadline(time.Now().Add(clientio.LingerTime))
	_, _ = io.WriteString(connection, reply) // the client is closed anyway
	linger(connection)
	_ = clientio.Copy(io.Discard, connection)
}

// track registers a client. It fails if the relay is closed, or with an error reply if there is no
// room.
func (r *Relay) track(connection Conn) (refusal string, ok bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	switch {
	case r.clients == nil:
		return "", false
	case len(r.clients) >= r.state.limits.MaxClients:
		return tooManyClients, false
	}
	r.clients[connection], r.used = struct{}{}, true
	r.running.Add(1)
	return "", true
}

func (r *Relay) untrack(connection Conn) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	delete(r.clients, connection)
	r.running.Done()
}

// adopt passes a client's own socket to the driver.
func (r *Relay) adopt(connection Conn, from clientio.Origin, session []byte) {
	socket, err := clientio.SocketOf(connection)
	if err != nil {
		r.host.Log.Warn("cannot accept a client", "error", err)
		return
	}
	adopted := from
	adopted.Session = string(session)
	adopted.Return = func(returned net.Conn, session []byte) {
		r.Counters.Moves.Add(1)
		go r.admit(returned.(Conn), from, session)
	}
	r.host.Adopt(socket, adopted)
}

// linkTo returns the link to an address, which it dials if necessary. It returns nil if the address
// is invalid or the relay is closed.
func (r *Relay) linkTo(peer netip.AddrPort) *Link {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !peer.IsValid() || r.clients == nil {
		return nil
	}
	if i := slices.IndexFunc(r.links, func(l *Link) bool { return l.peer == peer }); i >= 0 {
		return r.links[i]
	}
	l := r.addLink()
	l.peer, l.remote, l.output = peer, peer, []byte(greeting)
	r.host.Post(func() {
		l.stream = r.host.Dial(peer, l)
		r.running.Go(l.write)
	})
	return l
}

// Accept returns the link for a stream that another node has opened. Only the loop may call it.
func (r *Relay) Accept(stream Stream, from netip.AddrPort) *Link {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	l := r.addLink()
	l.stream, l.remote, l.expected = stream, from, greeting
	r.running.Go(l.write)
	return l
}

// addLink adds a link. The mutex must be held.
func (r *Relay) addLink() *Link {
	r.lastLink++
	l := &Link{
		relay: r, number: r.lastLink, wake: make(chan struct{}, 1), failed: make(chan struct{}),
		credit: linkWindow, channels: map[uint64]*channel{},
	}
	l.credited.L = &l.mutex
	r.links = append(r.links, l)
	return l
}

func (r *Relay) forgetLink(l *Link) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.links = slices.DeleteFunc(r.links, func(other *Link) bool { return other == l })
	if l.outbound() && l.peer == r.state.route.Bus {
		r.state.cutOffAt = time.Now()
	}
}

// Drain tells the primary that this node is about to stop. It reports whether the node has had any
// client.
func (r *Relay) Drain() (used bool) {
	for _, l := range r.linksWhere((*Link).outbound) {
		l.signal(frameStopping, 0)
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.used
}

// Dismiss follows Drain. It refuses the clients that wait, and makes the primary close the others
// once they have their replies.
func (r *Relay) Dismiss() {
	r.dismiss.Do(func() { close(r.dismissed) })
	for _, l := range r.linksWhere((*Link).outbound) {
		l.signal(frameDismiss, 0)
	}
}

// Relays reports whether another node may still send a reply to a client of this one.
func (r *Relay) Relays() bool {
	return slices.ContainsFunc(r.linksWhere((*Link).outbound), (*Link).inUse)
}

func (r *Relay) linksWhere(wanted func(*Link) bool) []*Link {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(r.links), func(l *Link) bool { return !wanted(l) })
}

// Close ends all connections, after the loop and the driver have ended. The output that has reached
// this node has grace to be sent.
func (r *Relay) Close(grace time.Duration) {
	clientio.CloseListeners(r.listeners)
	r.accepting.Wait()
	r.mutex.Lock()
	links, clients := slices.Clone(r.links), slices.Collect(maps.Keys(r.clients))
	r.clients = nil
	r.mutex.Unlock()
	r.dismiss.Do(func() { close(r.dismissed) })
	for _, l := range links {
		l.Fail()
	}
	late := time.AfterFunc(grace, func() {
		for _, connection := range clients {
			connection.Close()
		}
	})
	defer late.Stop()
	r.running.Wait()
}
