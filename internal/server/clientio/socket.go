package clientio

import "net"

// Socket is a connection that is outside Go's poller, for Driver.Adopt.
type Socket struct {
	fd int
	// tls is nil for a client without TLS.
	tls *tlsRecords
}

// SocketOf takes a TCP connection or a *TLSConn away from Go's poller. The caller may still close
// the connection, which then has no effect.
func SocketOf(connection net.Conn) (socket Socket, err error) {
	if encrypted, ok := connection.(*TLSConn); ok {
		encrypted.detached.Store(true)
		socket.tls = &tlsRecords{conn: encrypted.Conn, wire: encrypted.wire}
		connection = encrypted.socket
	}
	defer connection.Close() // the duplicate keeps the socket open
	socket.fd, err = duplicate(connection.(*net.TCPConn))
	return socket, err
}

// refusalBytes returns what to send to a client that is refused. t is nil without TLS.
func refusalBytes(reply string, t *tlsRecords) []byte {
	if t == nil {
		return []byte(reply)
	}
	return t.lastWords([]byte(reply))
}

// socketState is the result of a non-blocking read or write.
type socketState uint8

const (
	socketReady socketState = iota // the call succeeded
	socketBusy                     // it would block
	socketEnded                    // EOF or an error
)

// isReset reports whether the peer of a socket no longer reads. A write of no bytes shows that, and
// unlike poll(2) on macOS does not mistake a closed sending side for it.
func isReset(fd uintptr) bool {
	_, state := writeSocket(fd, nil)
	return state == socketEnded
}
