package servertest

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
)

// FreePorts returns n consecutive free ports whose cluster ports are free too. No other test
// process gets them until the test ends.
func FreePorts(t *testing.T, n int) []int {
	t.Helper()
	given.Lock()
	defer given.Unlock()
	var ports []int
	for port := max(given.last+1, 12000+os.Getpid()%13*400); len(ports) < n; port++ {
		if port > lastPort {
			t.Fatal("no free ports")
		}
		if reserve(t, port) {
			ports, given.last = append(ports, port), port
		} else {
			ports = nil
		}
	}
	return ports
}

// reserve reports whether a client port and its cluster port are free. It holds the client port for
// UDP, which no node needs, as a lock against the tests of packages that run at the same time.
func reserve(t *testing.T, port int) bool {
	lock, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return false
	}
	t.Cleanup(func() { lock.Close() })
	return canListen(port)
}

// lastPort keeps the cluster port below Linux's ephemeral range, where any client could take it
// while its node is down.
const lastPort = 32767 - busOffset

// given holds the last port that FreePorts returned. No port is returned twice, because a stopped
// node may be restarted on its old port.
var given struct {
	sync.Mutex
	last int
}

// canListen reports whether a node could listen on a client port and its cluster port.
func canListen(port int) bool {
	// A process that another test starts meanwhile would hold copies of these sockets until its
	// exec, so the port would stay taken and accept connections. On other systems net.Listen may
	// take this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	client, bus := fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+busOffset)
	for _, address := range []string{client, bus} {
		stream, err := net.Listen("tcp", address)
		if err != nil {
			return false
		}
		stream.Close()
	}
	datagrams, err := net.ListenPacket("udp", bus)
	if err != nil {
		return false
	}
	datagrams.Close()
	return true
}

// busOffset is config.BusPortOffset, which this package cannot import because config's tests use
// it.
const busOffset = 10000
