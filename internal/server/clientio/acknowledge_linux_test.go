package clientio

import (
	"crypto/tls"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A client without TCP_NODELAY sends its first request only once its handshake is acknowledged.
func TestEndOfHandshakeIsAcknowledged(t *testing.T) {
	serverConfig, clientConfig := tlsConfigs(tls.VersionTLS13)
	// A busy kernel may deliver one acknowledgement late.
	for range 5 {
		accepted, dialed := tcpPair(t)
		go func() { _ = tls.Client(dialed, clientConfig).Handshake() }() // the server fails too
		check(NewHandshaker(time.Hour).Handshake(t.Context(), accepted, serverConfig))
		var info *unix.TCPInfo
		err := check(dialed.SyscallConn()).Control(func(fd uintptr) {
			info = check(unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO))
		})
		if err == nil && info.Unacked == 0 {
			return
		}
	}
	t.Error("the client's last message stays unacknowledged")
}
