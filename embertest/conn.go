package embertest

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// conn is the application's end of a simulated TCP connection. The pump's mutex guards its fields.
type conn struct {
	pump   *pump
	host   string
	local  netip.Addr
	remote netip.AddrPort
	// number is 0 until the world knows the connection.
	number int
	// changed is signalled whenever a blocked call may be able to return.
	changed      *sync.Cond
	open, closed bool
	input        []byte
	// broken is why no more input will arrive, or nil.
	broken                      error
	readDeadline, writeDeadline time.Time
	readTimer                   *time.Timer
}

// dialer returns the dial function of a host.
func (p *pump) dialer(host string) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if network != "tcp" && network != "tcp4" {
			return nil, &net.OpError{Op: "dial", Net: network, Err: net.UnknownNetworkError(network)}
		}
		remote, err := netip.ParseAddrPort(addr)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: &net.AddrError{Err: "a simulated address must be IP:port", Addr: addr}}
		}
		c := &conn{pump: p, host: host, remote: remote, changed: sync.NewCond(&p.mutex)}
		if err := c.connect(ctx); err != nil {
			return nil, c.wrap("dial", err)
		}
		return c, nil
	}
}

func (c *conn) connect(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	unregister := context.AfterFunc(ctx, c.wake)
	defer unregister()
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	c.local = c.pump.world.Host(c.host).Address()
	c.pump.call(c, inputOpen, c.remote.String())
	for !c.open && c.broken == nil && ctx.Err() == nil {
		c.changed.Wait()
	}
	if c.open {
		return nil
	}
	err := cmp.Or(c.broken, ctx.Err())
	c.pump.call(c, inputClose, "")
	return err
}

func (c *conn) wake() {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	c.changed.Broadcast()
}

// fail ends the input. The mutex must be held.
func (c *conn) fail(cause error) {
	c.broken = cmp.Or(c.broken, cause)
	c.changed.Broadcast()
}

// wrap returns an error as package net would, because clients decide by its type whether to retry.
func (c *conn) wrap(operation string, err error) error {
	if err == io.EOF && operation == "read" {
		return err
	}
	if errno, ok := err.(syscall.Errno); ok {
		err = os.NewSyscallError(strings.Replace(operation, "dial", "connect", 1), errno)
	}
	return &net.OpError{Op: operation, Net: "tcp", Addr: c.RemoteAddr(), Err: err}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.wrap("read", net.ErrClosed)
		case passed(c.readDeadline):
			return 0, c.wrap("read", os.ErrDeadlineExceeded)
		case len(c.input) > 0 || len(p) == 0:
			n := copy(p, c.input)
			c.input = c.input[n:]
			return n, nil
		case c.broken != nil:
			return 0, c.wrap("read", c.broken)
		}
		c.changed.Wait()
	}
}

// Write implements net.Conn. It never blocks, because a simulated stream takes any number of bytes.
func (c *conn) Write(p []byte) (int, error) {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	switch {
	case c.closed:
		return 0, c.wrap("write", net.ErrClosed)
	case passed(c.writeDeadline):
		return 0, c.wrap("write", os.ErrDeadlineExceeded)
	case c.broken != nil && c.broken != io.EOF:
		return 0, c.wrap("write", syscall.EPIPE)
	}
	c.pump.call(c, inputWrite, string(p))
	return len(p), nil
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	if c.closed {
		return c.wrap("close", net.ErrClosed)
	}
	c.closed = true
	c.stopReadTimer()
	c.pump.call(c, inputClose, "")
	c.changed.Broadcast()
	return nil
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return cmp.Or(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	c.stopReadTimer()
	if c.readDeadline = t; !t.IsZero() {
		c.readTimer = time.AfterFunc(time.Until(t), c.wake)
	}
	return nil
}

func (c *conn) stopReadTimer() {
	if c.readTimer != nil {
		c.readTimer.Stop()
	}
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.pump.mutex.Lock()
	defer c.pump.mutex.Unlock()
	c.writeDeadline = t
	return nil
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.local, uint16(1024+c.number%64000)))
}

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }
