package clientio

import (
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core"
)

// netConnection is the connection of one client. Its states are:
//
//	reading ──► finishing ──► released ──► closed
//
// A recall, an exceeded limit or Finish makes it finishing. EOF or a reset is only reported to the
// node. It is released once its output is written, and the reader goroutine then closes it.
type netConnection struct {
	driver *netDriver
	socket streamSocket
	raw    syscall.RawConn

	// The following fields belong to the loop. The goroutines may read from, and use session and tls
	// once done is closed. The connection is blocked while a writer goroutine runs.

	clientState
	netOutput
	released bool

	// The driver's mutex guards the following fields.

	// chunks counts the chunks that the loop has not released yet. It is at most maxChunks, which
	// limits the client's share of an iteration.
	chunks int
	// throttled is the reader's copy of slowed.
	throttled bool
	// stopped is set when reading has ended for good.
	stopped bool
	// waiting is set while the reader waits on resume.
	waiting bool
	// filledBuffer is set if the last read filled its buffer.
	filledBuffer bool
	resume       chan struct{}

	// done is closed when the loop has released the connection. linger is set before that.
	done   chan struct{}
	linger bool
}

// streamSocket is a TCP or Unix socket connection.
type streamSocket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
}

const (
	// maxChunks allows one chunk to be read while another is executed. The second is needed anyway,
	// because only a further read shows that the socket is drained or closed.
	maxChunks = 2
	// LingerTime is how long a connection closed by the node keeps discarding input. Closing a
	// socket with unread input resets it, and the client could lose the last reply.
	LingerTime = time.Second
	// lastReplyTimeout is how long a closing client has to read its remaining output.
	lastReplyTimeout = 10 * time.Second
)

func newNetConnection(d *netDriver, socket streamSocket, t *tlsRecords, from Origin) (*netConnection, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	c := &netConnection{
		driver: d, socket: socket, raw: raw, clientState: clientState{from: from, tls: t},
		resume: make(chan struct{}, 1), done: make(chan struct{}),
	}
	c.writeOnce = c.writeAttempt
	return c, nil
}

// OriginOf returns the origin of an accepted connection.
func OriginOf(socket net.Conn) Origin {
	if _, local := socket.(*net.UnixConn); local {
		return Origin{Path: socket.LocalAddr().String()}
	}
	return Origin{Remote: AddrPort(socket.RemoteAddr()), Local: AddrPort(socket.LocalAddr())}
}

// AddrPort returns the IP address and port of a TCP address, and the zero value for any other.
func AddrPort(address net.Addr) netip.AddrPort {
	tcp, ok := address.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	both := tcp.AddrPort()
	return netip.AddrPortFrom(both.Addr().Unmap(), both.Port())
}

// serve is the reader's goroutine.
func (c *netConnection) serve() {
	// One call lasts as long as the connection, so that an idle connection holds no buffer.
	err := c.raw.Read(c.readReady)
	c.driver.readerEnded(c, err)
	<-c.done
	defer c.driver.socketClosed(c)
	if c.session != nil && c.socket.SetDeadline(time.Time{}) == nil {
		c.giveBack(c.socket)
		return
	}
	if c.linger {
		_, _ = io.Copy(io.Discard, c.socket) // until the client closes too, or the deadline
	}
	c.socket.Close()
}

// readReady reads until the socket would block, and reports whether reading has ended for good. If
// not, it is called again when there is more input.
func (c *netConnection) readReady(fd uintptr) bool {
	for {
		buffer, ok := c.driver.acquireBuffer(c)
		if !ok {
			return true
		}
		n, state := readSocket(fd, buffer)
		c.driver.deliver(c, buffer, n)
		if state != socketReady {
			return state == socketEnded
		}
	}
}

// stop ends reading. The driver's mutex must be held.
func (c *netConnection) stop() {
	c.stopped = true
	c.wakeReader()
}

// wakeReader resumes a waiting reader. The driver's mutex must be held.
func (c *netConnection) wakeReader() {
	if c.waiting {
		c.waiting = false
		c.resume <- struct{}{}
	}
}

// release lets the reader close the socket. With linger, the reader first waits for the client to
// close.
func (c *netConnection) release(linger bool) {
	c.released = true
	c.driver.mutex.Lock()
	c.stop()
	c.driver.mutex.Unlock()
	until := time.Unix(1, 0)
	if !linger {
		c.session = nil
	} else if c.session == nil {
		until = time.Now().Add(LingerTime)
		_ = c.socket.CloseWrite() // on error, lingering ends immediately
	}
	c.linger = linger
	c.socket.SetReadDeadline(until)
	close(c.done)
}

// Recall implements Driver.
func (d *netDriver) Recall(client core.ClientID) {
	if c := d.connections[client]; c != nil {
		c.recalled = true
		d.touch(c)
	}
}

// endRecalled stops the reader of a recalled client, which reports its end after its last input.
func (d *netDriver) endRecalled(c *netConnection) {
	if c.ended {
		d.lost = append(d.lost, c)
		return
	}
	d.stopReader(c)
}

// stopReader ends a connection's reader, even if it waits for input.
func (d *netDriver) stopReader(c *netConnection) {
	_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // fails only if the reader has ended anyway
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c.stop()
}

// Return implements Driver.
func (d *netDriver) Return(client core.ClientID, session []byte) {
	if c := d.connections[client]; c != nil {
		c.session = session
	}
}

// acquireBuffer waits until the connection may read and returns a buffer. It reports false if
// reading has stopped.
func (d *netDriver) acquireBuffer(c *netConnection) ([]byte, bool) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for (c.chunks == maxChunks || c.throttled) && !c.stopped {
		c.waiting = true
		d.mutex.Unlock()
		<-c.resume
		d.mutex.Lock()
	}
	if c.stopped {
		return nil, false
	}
	return d.buffers.get(c.filledBuffer), true
}

// deliver passes n bytes of input to the loop.
func (d *netDriver) deliver(c *netConnection, buffer []byte, n int) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if n == 0 {
		d.buffers.put(buffer)
		return
	}
	c.filledBuffer = n == len(buffer)
	c.chunks++
	d.arrived.inputs = append(d.arrived.inputs, chunk{c, buffer, n})
	d.signalLoop()
}

// release returns the buffer to the pool and resumes the reader. The driver's mutex must be held.
func (k *chunk) release() {
	c := k.connection
	c.driver.buffers.put(k.buffer)
	c.chunks--
	if !c.throttled {
		c.wakeReader()
	}
}

// readerEnded reports the end of the input to the loop.
func (d *netDriver) readerEnded(c *netConnection, err error) {
	if err != nil {
		d.log.Debug("client closed", "remote", c.from.String(), "error", err)
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.arrived.ended = append(d.arrived.ended, c)
	d.signalLoop()
}

// socketClosed makes room for another client.
func (d *netDriver) socketClosed(c *netConnection) {
	d.uncountClient(&c.from)
}
