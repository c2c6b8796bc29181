//go:build !unix

package udp

import (
	"errors"
	"net"
)

// tryWrite writes nothing, so all bytes go through the stream's queue.
func (s *netSocket) tryWrite([]byte) int { return 0 }

func (b *Bus) newPolledSocket(*net.TCPConn) (socket, error) {
	return nil, errors.New("this system does not support Options.Poller")
}
