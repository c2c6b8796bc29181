package clientio

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"time"
)

// KeepAliveConfig asks after the given silence, and then thrice in as long, as Redis does.
func KeepAliveConfig(silence time.Duration) net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: silence > 0, Idle: silence, Interval: max(silence/3, time.Second), Count: 3}
}

// CloseListeners closes all the listeners.
func CloseListeners(listeners []net.Listener) {
	for _, listener := range listeners {
		listener.Close() // nothing can be lost
	}
}

// acceptPause is how long nothing is accepted after an error, such as a lack of file descriptors.
const acceptPause = 100 * time.Millisecond

// accept takes the connections of one listener until that is closed.
func (d *netDriver) accept(listener net.Listener) {
	AcceptLoop(listener, d.log, func(connection net.Conn) { d.welcome(connection.(streamSocket), OriginOf(connection)) })
}

// AcceptLoop hands over the connections of a listener until that is closed.
func AcceptLoop(listener net.Listener, log *slog.Logger, welcome func(net.Conn)) {
	for {
		connection, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			log.Warn("cannot accept a client", "error", err)
			<-time.After(acceptPause)
		default:
			welcome(connection)
		}
	}
}

// Adopt implements Driver.
func (d *netDriver) Adopt(socket int, from Origin) {
	file := os.NewFile(uintptr(socket), "")
	defer file.Close() // the connection has a duplicate of the socket
	connection, err := net.FileConn(file)
	if err != nil {
		d.log.Warn("cannot accept a client", "error", err)
		return
	}
	d.welcome(connection.(streamSocket), from)
}

// welcome hands a new connection to the loop, or tells it why it may not stay.
func (d *netDriver) welcome(socket streamSocket, from Origin) {
	c, err := newNetConnection(d, socket, from)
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
	refusal := d.options.refusal(&from, d.connected)
	if refusal != "" {
		if refusal == tooManyClients {
			d.turnedAway++
		}
		// The buffer of a new socket takes a line at once.
		_, _ = socket.Write([]byte(refusal))
		socket.Close()
		return
	}
	if stream, ok := socket.(*net.TCPConn); ok {
		_ = stream.SetKeepAliveConfig(KeepAliveConfig(d.options.KeepAlive)) // serving goes on without it if need be
	}
	d.connected += from.weight()
	d.arrived.opened = append(d.arrived.opened, c)
	d.rouse()
}
