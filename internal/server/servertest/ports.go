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

// FreePorts returns n free ports whose cluster ports are free too.
func FreePorts(t *testing.T, n int) []int {
	t.Helper()
	given.Lock()
	defer given.Unlock()
	var ports []int
	for port := max(given.last+1, 12000+os.Getpid()%13*400); len(ports) < n; port++ {
		if port > LastPort {
			t.Fatal("no free ports")
		}
		if IsFree(port) && IsFree(port+busOffset) {
			ports, given.last = append(ports, port), port
		}
	}
	return ports
}

// LastPort keeps the cluster port below Linux's ephemeral range, where any client could take it
// while its node is down.
const LastPort = 32767 - busOffset

// given holds the last port that FreePorts returned. No port is returned twice, because a stopped
// node may be restarted on its old port.
var given struct {
	sync.Mutex
	last int
}

// IsFree reports whether a port of 127.0.0.1 is free for both TCP and UDP.
func IsFree(port int) bool {
	// A process that another test starts meanwhile would hold copies of these sockets until its
	// exec, so the port would stay taken and accept connections. On other systems net.Listen may
	// take this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	stream, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	defer stream.Close()
	datagrams, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	datagrams.Close()
	return true
}

// busOffset is config.BusPortOffset, which this package cannot import because config's tests use
// it.
const busOffset = 10000
