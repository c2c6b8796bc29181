package clientio

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"time"
)

// KeepAliveConfig starts probing after idle and sends three probes within the same time again, as
// Redis does.
func KeepAliveConfig(idle time.Duration) net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: idle > 0, Idle: idle, Interval: max(idle/3, time.Second), Count: 3}
}

// CloseListeners closes all the listeners.
func CloseListeners(listeners []net.Listener) {
	for _, listener := range listeners {
		listener.Close() // no data is at stake
	}
}

// Relisten implements Driver.
func (d *netDriver) Relisten(listeners []net.Listener) error {
	var kept []net.Listener
	for _, old := range d.listeners {
		if _, local := old.(*net.UnixListener); local {
			kept = append(kept, old)
		} else {
			old.Close() // no data is at stake
		}
	}
	d.listeners = append(kept, listeners...)
	for _, listener := range listeners {
		d.accepting.Go(func() { d.accept(listener) })
	}
	return nil
}

// acceptPause is the back-off after an accept error, such as EMFILE.
const acceptPause = 100 * time.Millisecond

// accept serves a listener until it is closed.
func (d *netDriver) accept(listener net.Listener) {
	AcceptLoop(listener, d.log, func(connection net.Conn) { d.admit(connection.(streamSocket), nil, OriginOf(connection)) })
}

// AcceptLoop calls admit for each connection until the listener is closed.
func AcceptLoop(listener net.Listener, log *slog.Logger, admit func(net.Conn)) {
	for {
		connection, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			log.Warn("cannot accept a client", "error", err)
			<-time.After(acceptPause)
		default:
			admit(connection)
		}
	}
}

// connectionOf turns a socket into a connection of Go's poller. It closes the descriptor.
func connectionOf(socket int) (net.Conn, error) {
	file := os.NewFile(uintptr(socket), "")
	defer file.Close() // the connection has a duplicate of the socket
	return net.FileConn(file)
}

// Adopt implements Driver.
func (d *netDriver) Adopt(socket Socket, from Origin) {
	connection, err := connectionOf(socket.fd)
	if err != nil {
		d.log.Warn("cannot accept a client", "error", err)
		return
	}
	d.admit(connection.(streamSocket), socket.tls, from)
}

// admit passes a new connection to the loop, or sends it an error reply and closes it. t is nil
// for a client without TLS.
func (d *netDriver) admit(socket streamSocket, t *tlsRecords, from Origin) {
	c, err := newNetConnection(d, socket, t, from)
	if err != nil {
		socket.Close()
		return
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.closed {
		socket.Close()
		return
	}
	if refusal := d.countClient(&d.options, &from); refusal != "" {
		// One line always fits into the buffer of a new socket.
		_, _ = socket.Write(refusalBytes(refusal, t))
		socket.Close()
		return
	}
	if stream, ok := socket.(*net.TCPConn); ok {
		_ = stream.SetKeepAliveConfig(KeepAliveConfig(d.options.KeepAlive)) // best effort
	}
	d.arrived.opened = append(d.arrived.opened, c)
	d.signalLoop()
}
