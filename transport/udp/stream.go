package udp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// A stream is one TCP connection, including the attempt to make it.
type stream struct {
	bus     *Bus
	id      transport.StreamID
	peer    transport.Address
	inbound bool
	// silent is set for an inbound stream until its first bytes or the end of its TLS handshake. It is
	// never set if the bus reports inbound streams without waiting for those.
	silent atomic.Bool
	// dialing is cancelled when the stream is aborted, whether or not it is connected.
	dialing context.Context
	cancel  context.CancelFunc

	mutex sync.Mutex
	// changed signals the writer that a field below has changed.
	changed *sync.Cond
	// connection is nil until the stream is open.
	connection socket
	// queue holds the bytes waiting to be sent, in a buffer from Bus.queues. It is nil when empty.
	queue []byte
	// sending is the number of bytes that the writer has taken from queue and not yet written.
	// Invariant: len(queue) + sending <= Options.SendQueue.
	sending int
	// idle is set while the writer is waiting, so that SendStream can write directly.
	idle bool
	// closing is set by CloseStream. Queued bytes are still sent, and incoming bytes are dropped.
	closing bool
	// aborted is set when the stream must end immediately, with reason as the cause.
	aborted bool
	reason  error
}

// maxKeptQueue is the capacity of the largest buffer that is recycled.
const maxKeptQueue = 1 << 20

// queues is a pool of send buffers, so that a busy stream does not allocate for each message and an
// idle one holds no buffer.
type queues struct{ pool sync.Pool }

func (q *queues) get() []byte {
	if kept, ok := q.pool.Get().(*[]byte); ok {
		return *kept
	}
	return nil
}

func (q *queues) put(empty []byte) {
	if size := cap(empty); size > 0 && size <= maxKeptQueue {
		empty = empty[:0]
		q.pool.Put(&empty)
	}
}

// OpenStream implements transport.Bus.
func (b *Bus) OpenStream(to transport.Address) transport.StreamID {
	s := b.add(to, nil)
	if s == nil {
		return 0
	}
	return s.id
}

// add creates and starts a stream, which is inbound if connection is not nil. It returns nil if the
// bus is closed or has too many inbound streams.
func (b *Bus) add(peer transport.Address, connection *net.TCPConn) *stream {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	inbound := connection != nil
	if inbound && b.inbound == b.options.MaxInbound {
		b.streamsTooMany.Add(1)
		if !b.evictSilent() {
			return nil
		}
	}
	if b.closed {
		return nil
	}
	if inbound {
		b.inbound++
	}
	b.last++
	s := &stream{bus: b, id: b.last, peer: peer, inbound: inbound}
	s.silent.Store(inbound && b.readsFirstBytes())
	s.changed = sync.NewCond(&s.mutex)
	s.dialing, s.cancel = context.WithCancel(b.stopping)
	b.streams[s.id] = s
	if inbound {
		b.running.Go(func() { s.run(connection) })
	} else {
		b.running.Go(s.open)
	}
	return s
}

// evictSilent ends the oldest silent stream, and reports whether there was one. Otherwise connections
// that send nothing would keep the peers out. The caller must hold the mutex, which is released until
// the stream has closed its socket.
func (b *Bus) evictSilent() bool {
	var oldest *stream
	for _, s := range b.streams {
		if s.silent.Load() && (oldest == nil || s.id < oldest.id) {
			oldest = s
		}
	}
	if oldest == nil {
		return false
	}
	oldest.abort(transport.ErrReset)
	for b.streams[oldest.id] != nil {
		b.removed.Wait()
	}
	return true
}

// readsFirstBytes reports whether the bus must read from an inbound connection to know its kind.
func (b *Bus) readsFirstBytes() bool { return b.security.Load() != nil || b.plainTunnels.Load() != nil }

// remove unregisters a stream's ID.
func (b *Bus) remove(s *stream) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	delete(b.streams, s.id)
	if s.inbound {
		b.inbound--
	}
	b.removed.Signal()
}

// find returns the stream with the given ID, or nil.
func (b *Bus) find(id transport.StreamID) *stream {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.streams[id]
}

// SendStream implements transport.Bus.
func (b *Bus) SendStream(id transport.StreamID, data []byte) {
	s := b.find(id)
	if s == nil || !s.enqueue(data) {
		return
	}
	b.streamsTooSlow.Add(1)
	s.abort(transport.ErrTooSlow)
}

// enqueue writes what the socket accepts without blocking and queues the rest. It returns true if
// the queue has no room.
func (s *stream) enqueue(data []byte) (full bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.closing || s.aborted {
		return false
	}
	if len(data) > s.bus.options.SendQueue-len(s.queue)-s.sending {
		return true
	}
	if s.idle && len(s.queue) == 0 { // writing directly is faster than waking the writer
		if data = data[s.connection.tryWrite(data):]; len(data) == 0 {
			return false
		}
	}
	if s.queue == nil {
		s.queue = s.bus.queues.get()
	}
	s.queue = append(s.queue, data...)
	s.changed.Signal()
	return false
}

// CloseStream implements transport.Bus.
func (b *Bus) CloseStream(id transport.StreamID) {
	s := b.find(id)
	if s == nil {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.closing || s.aborted {
		return
	}
	s.closing = true
	if s.connection != nil {
		s.limitClose()
	}
	s.changed.Signal()
}

// limitClose starts the CloseTimeout of a closing stream. The caller must hold the mutex.
func (s *stream) limitClose() { s.connection.expireAt(time.Now().Add(s.bus.options.CloseTimeout)) }

// abort ends a stream immediately.
func (s *stream) abort(reason error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.aborted {
		return
	}
	s.aborted, s.reason = true, reason
	s.cancel()
	if s.connection != nil {
		_ = s.connection.Close()
	}
	s.changed.Signal()
}

// open dials and then runs as the stream's reader.
func (s *stream) open() {
	connection, err := s.bus.dial(s.dialing, s.peer)
	if err != nil {
		s.end(err)
		return
	}
	s.run(connection)
}

// newSocket makes a connection the kind of socket that the bus's options ask for.
func (s *stream) newSocket(connection *net.TCPConn) (made socket, err error) {
	b := s.bus
	security := b.security.Load()
	switch {
	case s.inbound && b.readsFirstBytes():
		made, err = b.acceptSocket(s.dialing, connection, security)
		plain, isPlain := made.(*netSocket)
		s.silent.Store(err != nil || (isPlain && len(plain.first) == 0))
	case security.sendsTLS():
		made, err = b.dialTLS(s.dialing, connection, security.dialStream)
	default:
		made = newNetSocket(connection)
	}
	if err != nil {
		connection.Close()
		// A health check connects and says nothing, which is no failure of TLS.
		if silent := errors.Is(err, io.EOF) || isTimeout(err); !silent && s.dialing.Err() == nil {
			security.report(s.peer, err)
		}
	}
	if err != nil || b.options.Poller == nil {
		return made, err
	}
	if b.isTunnel(made) {
		return made, nil // a tunnel keeps its goroutine
	}
	defer connection.Close()
	if encrypted, ok := made.(*tlsSocket); ok {
		return b.newPolledTLSSocket(encrypted)
	}
	return b.newPolledSocket(made.(*netSocket))
}

// attach gives the stream its socket.
func (s *stream) attach(connection *net.TCPConn) error {
	attached, err := s.newSocket(connection)
	if isTimeout(err) {
		return fmt.Errorf("%w: %w", transport.ErrTimeout, err)
	} else if err != nil {
		return fmt.Errorf("%w: %w", transport.ErrReset, err)
	}
	defer s.resetIfForbidden() // SetTLS may have run meanwhile
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.connection = attached
	if s.aborted {
		_ = attached.Close()
	} else if s.closing {
		s.limitClose()
	}
	return nil
}

// dial makes a connection. Its error is the reason for StreamClosed.
func (b *Bus) dial(ctx context.Context, peer transport.Address) (*net.TCPConn, error) {
	dialer := net.Dialer{Timeout: b.options.ConnectTimeout}
	if local := b.local.Addr(); !local.IsUnspecified() {
		// On a host with several addresses, connect from the one that the bus listens on.
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(local, 0))
		dialer.Control = deferPortChoice
	}
	connection, err := dialer.DialContext(ctx, "tcp", peer.String())
	switch {
	case err == nil:
	case isTimeout(err):
		return nil, fmt.Errorf("%w: %w", transport.ErrTimeout, err)
	case errors.Is(err, syscall.ECONNRESET):
		return nil, fmt.Errorf("%w: %w", transport.ErrReset, err)
	default:
		return nil, fmt.Errorf("%w: %w", transport.ErrRefused, err)
	}
	// The kernel may pick the dialled port as the local port, which connects the socket to itself.
	if connection.LocalAddr().String() == connection.RemoteAddr().String() {
		connection.Close()
		return nil, fmt.Errorf("%w: connected to itself", transport.ErrRefused)
	}
	return connection.(*net.TCPConn), nil
}

func isTimeout(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

// accept accepts inbound connections.
func (b *Bus) accept() {
	for b.stopping.Err() == nil {
		connection, err := b.listener.AcceptTCP()
		if err != nil {
			b.pause()
			continue
		}
		s := b.add(unmap(connection.RemoteAddr().(*net.TCPAddr).AddrPort()), connection)
		if s == nil {
			_ = connection.SetLinger(0) // reset, so that the peer does not see an orderly close
			connection.Close()
		}
	}
}

// run starts the writer and reads a connected stream until it ends.
func (s *stream) run(connection *net.TCPConn) {
	if err := s.attach(connection); err != nil {
		if s.inbound { // the receiver has not heard of it
			s.cancel()
			s.bus.remove(s)
		} else {
			s.end(err)
		}
		return
	}
	if s.bus.isTunnel(s.connection) {
		s.bus.receiveTunnel(s.connection.(tunnelSocket), s.peer.Addr())
		s.abort(nil)
		s.bus.remove(s)
		return
	}
	s.bus.deliver(func(r transport.Receiver) {
		if s.isOpen() || s.inbound {
			r.StreamOpened(s.id, s.peer, s.inbound)
		}
	})
	var writer sync.WaitGroup
	writer.Go(s.write)
	err := s.connection.receive(s.deliver)
	s.abort(s.reasonOf(err))
	writer.Wait()
	s.end(nil)
}

// isOpen reports whether the receiver still wants to hear of the stream.
func (s *stream) isOpen() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return !s.closing && !s.aborted
}

// deliver passes incoming bytes to the receiver.
func (s *stream) deliver(data []byte) {
	if s.silent.Load() {
		s.silent.Store(false)
	}
	s.bus.deliver(func(r transport.Receiver) {
		if s.isOpen() {
			r.StreamData(s.id, data)
		}
	})
}

// reasonOf converts the final read error to the reason for StreamClosed.
func (s *stream) reasonOf(err error) error {
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case isTimeout(err):
		return fmt.Errorf("%w: %w", transport.ErrTimeout, err)
	}
	return fmt.Errorf("%w: %w", transport.ErrReset, err)
}

// write sends queued bytes until the stream ends.
func (s *stream) write() {
	for {
		data, ok := s.next()
		if !ok {
			return
		}
		if len(data) == 0 { // closing, and the queue is empty
			_ = s.connection.CloseWrite()
			return
		}
		if _, err := s.connection.Write(data); err != nil {
			// Let the reader determine the reason: the unread data may end with an orderly close.
			s.connection.expireAt(time.Now().Add(s.bus.options.CloseTimeout))
			return
		}
		s.bus.queues.put(data)
	}
}

// next waits for queued bytes and takes all of them. It returns no data if the stream is closing,
// and false if it was aborted.
func (s *stream) next() (data []byte, ok bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.sending = 0
	for len(s.queue) == 0 && !s.closing && !s.aborted {
		s.idle = true
		s.changed.Wait()
	}
	data, s.queue, s.idle = s.queue, nil, false
	s.sending = len(data)
	return data, !s.aborted
}

// end calls StreamClosed. If the stream was aborted, that reason overrides the given one.
func (s *stream) end(reason error) {
	s.mutex.Lock()
	if s.aborted {
		reason = s.reason
	}
	s.aborted = true
	s.queue = nil
	s.mutex.Unlock()
	s.cancel()
	s.bus.remove(s)
	s.bus.deliver(func(r transport.Receiver) { r.StreamClosed(s.id, reason) })
}
