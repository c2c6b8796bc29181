package clientio

import (
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// Proxied is a client whose bytes goroutines copy to another node's driver and back. The driver must learn when
// a reply resets the connection (see Driver.ReportDrained), but the goroutine that could notice is then
// waiting for the driver to read, or has ended. So in those states a reply starts a short watch.
type Proxied struct {
	client net.Conn
	socket syscall.Conn
	inner  io.ReadWriteCloser
	// reading is set while CopyInput waits for the client.
	reading atomic.Bool
	// watching is set while a goroutine runs watch, which ends after checksLeft checks.
	watching   atomic.Bool
	checksLeft atomic.Int32
}

// resetCheckInterval is well below the shortest probe after a single stall.
const resetCheckInterval = 5 * time.Millisecond

// NewProxied joins a client's connection, which runs over socket, with inner, which leads to a
// driver. It closes inner if it sees a reset.
func NewProxied(client net.Conn, socket syscall.Conn, inner io.ReadWriteCloser) *Proxied {
	return &Proxied{client: client, socket: socket, inner: inner}
}

// CopyInput copies the client's input until EOF.
func (p *Proxied) CopyInput() error { return Copy(p.inner, (*proxiedClient)(p)) }

// CopyOutput copies the driver's output until EOF.
func (p *Proxied) CopyOutput() error {
	defer p.checksLeft.Store(0)
	return Copy((*proxiedClient)(p), p.inner)
}

// proxiedClient is the client's side of a Proxied.
type proxiedClient Proxied

func (p *proxiedClient) Read(input []byte) (int, error) {
	p.reading.Store(true)
	defer p.reading.Store(false)
	return p.client.Read(input)
}

func (p *proxiedClient) Write(output []byte) (int, error) {
	n, err := p.client.Write(output)
	if err == nil && !p.reading.Load() {
		p.checksLeft.Store(int32(maxResetWait / resetCheckInterval))
		if !p.watching.Swap(true) {
			go p.watch()
		}
	}
	return n, err
}

func (p *proxiedClient) watch() {
	defer p.watching.Store(false)
	checks := time.NewTicker(resetCheckInterval)
	defer checks.Stop()
	for range checks.C {
		if p.checksLeft.Add(-1) < 0 || p.reading.Load() {
			return
		}
		if connectionIsReset(p.socket) {
			_ = p.inner.Close() // the copying goroutines see that
			return
		}
	}
}

// connectionIsReset is isReset for a connection. A closed one counts as reset.
func connectionIsReset(connection syscall.Conn) (reset bool) {
	raw, err := connection.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { reset = isReset(fd) })
	}
	return reset || err != nil
}
