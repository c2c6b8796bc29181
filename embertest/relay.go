package embertest

import (
	"cmp"
	"context"
	"io"
	"net"
	"time"
)

// relayedDialer returns the dial function of a machine that runs the calls in queue. A simulated
// goroutine can use only the sockets of its own machine, so that machine dials, and relays the
// bytes through memory.
func relayedDialer(queue chan<- func()) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		type result struct {
			conn net.Conn
			err  error
		}
		dialed := make(chan result)
		dial := func() {
			// Package net would interrupt the dial from the machine that cancels ctx.
			own, cancel := context.WithCancel(context.Background())
			defer cancel()
			go func() {
				select {
				case <-ctx.Done():
					cancel()
				case <-own.Done():
				}
			}()
			conn, err := new(net.Dialer).DialContext(own, network, addr)
			if err == nil {
				conn = relay(conn)
			}
			select {
			case dialed <- result{conn, err}:
			case <-ctx.Done():
				if err == nil {
					conn.Close()
				}
			}
		}
		for calls := queue; ; calls = nil {
			select {
			case calls <- dial:
			case r := <-dialed:
				return r.conn, r.err
			case <-ctx.Done():
				return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
			}
		}
	}
}

// relayed is a connection of another machine. It has a pipe for each direction, so that a write
// still succeeds after the peer has closed, as in TCP.
type relayed struct {
	input, output net.Conn
	local, remote net.Addr
	// broken is why the input has ended, or nil after an orderly close. It is set before that.
	broken error
}

// relay must be called on the machine of conn.
func relay(conn net.Conn) net.Conn {
	input, fromPeer := net.Pipe()
	output, toPeer := net.Pipe()
	r := &relayed{input: input, output: output, local: conn.LocalAddr(), remote: conn.RemoteAddr()}
	// The structs hide WriteTo and ReadFrom, which would wrap the errors.
	go func() {
		defer fromPeer.Close()
		_, r.broken = io.Copy(fromPeer, struct{ io.Reader }{conn})
	}()
	go func() {
		defer conn.Close()
		if _, err := io.Copy(struct{ io.Writer }{conn}, toPeer); err != nil {
			_, _ = io.Copy(io.Discard, toPeer) // Read reports the failure
		}
	}()
	return r
}

func (r *relayed) Read(p []byte) (int, error) {
	n, err := r.input.Read(p)
	if err == io.EOF {
		err = cmp.Or(r.broken, err)
	}
	return n, err
}

func (r *relayed) Write(p []byte) (int, error) { return r.output.Write(p) }

func (r *relayed) Close() error { return cmp.Or(r.input.Close(), r.output.Close()) }

func (r *relayed) LocalAddr() net.Addr { return r.local }

func (r *relayed) RemoteAddr() net.Addr { return r.remote }

func (r *relayed) SetDeadline(t time.Time) error {
	return cmp.Or(r.SetReadDeadline(t), r.SetWriteDeadline(t))
}

// SetReadDeadline never fails, because a pipe would refuse it once the peer has closed.
func (r *relayed) SetReadDeadline(t time.Time) error {
	_ = r.input.SetReadDeadline(t)
	return nil
}

func (r *relayed) SetWriteDeadline(t time.Time) error { return r.output.SetWriteDeadline(t) }
