// Package freeport finds loopback ports for the servers that tests and benchmarks start.
package freeport

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
)

// Reserve returns n consecutive free ports whose cluster ports are free too. No other process gets
// them from this function until release is called.
func Reserve(n int) (ports []int, release func(), err error) {
	given.Lock()
	defer given.Unlock()
	var locks []net.PacketConn
	release = func() {
		for _, lock := range locks {
			_ = lock.Close() // nothing was sent
		}
	}
	for port := max(given.last+1, 12000+os.Getpid()%13*400); len(ports) < n; port++ {
		if port > lastPort {
			release()
			return nil, nil, errors.New("no free ports")
		}
		// No node needs its client port for UDP, so that serves as a lock between processes.
		lock, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			locks = append(locks, lock)
		}
		if err == nil && canListen(port) {
			ports = append(ports, port)
			given.last = port
		} else {
			ports = nil
		}
	}
	return ports, release, nil
}

// lastPort keeps the cluster port below Linux's ephemeral range, where any client could take it
// while its node is down.
const lastPort = 32767 - BusOffset

// given holds the last port that Reserve returned. No port is returned twice, because a stopped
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
	client, bus := fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+BusOffset)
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
	_ = datagrams.Close() // nothing was sent
	return true
}

// BusOffset is the distance from a client port to its cluster port, as in Redis.
const BusOffset = 10000
