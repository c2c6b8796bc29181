package relay

import (
	"io"
	"net"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// Conn is a client's TCP or TLS connection.
type Conn interface {
	net.Conn
	CloseWrite() error
}

// pump copies in both directions, and closes up at the end. It returns the client's session if the
// primary has returned it, and otherwise nil.
func pump(down Conn, up *channel) (session []byte) {
	proxied := clientio.NewProxied(down, socketOf(down), up)
	var input sync.WaitGroup
	defer input.Wait()
	defer up.Close()
	input.Go(func() {
		_ = proxied.CopyInput() // an error also ends the input
		_ = up.CloseWrite()
		// Closing a socket with unread input would reset it, and the client could lose a reply.
		_ = clientio.Copy(io.Discard, down)
	})
	err := proxied.CopyOutput()
	if err == nil && up.returned() {
		_ = down.SetReadDeadline(time.Unix(1, 0)) // ends the input without losing any
		if session, err = up.readSession(); err == nil {
			return session
		}
	}
	if err == nil {
		linger(down)
	} else {
		_ = down.Close()
	}
	return nil
}

// linger ends a client's output, and ends its input once it has had time to read that.
func linger(c Conn) {
	_ = c.CloseWrite() // on error, reading ends too
	_ = c.SetReadDeadline(time.Now().Add(clientio.LingerTime))
}
