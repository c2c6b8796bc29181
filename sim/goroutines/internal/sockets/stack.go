//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

// A Network holds what the packets of the simulated network cannot carry from host to host.
type Network struct {
	// Forwards has the ports of the loopback interface that lead to another host, with its name.
	Forwards map[uint16]string

	hosts []*sim.Host // that have had a stack
	// dialers lets the accepting end of a stream find the dialing end.
	dialers map[transport.StreamID]*Socket
	// largeDatagrams holds the datagrams that do not fit in a packet.
	largeDatagrams map[uint64][]byte
	contacts
}

// NewNetwork returns a Network without hosts.
func NewNetwork() *Network {
	return &Network{dialers: map[transport.StreamID]*Socket{}, largeDatagrams: map[uint64][]byte{}}
}

// A Process is the owner of a [Stack]. The kernel implements it.
type Process interface {
	ID() int
	// Wall reads the wall clock, in Unix nanoseconds.
	Wall() int64
	Signal(signal unix.Signal)
	// Sent receives what the process has written to a TCP connection, or a datagram with the stream 0.
	Sent(stream transport.StreamID, from, to netip.AddrPort, data []byte)

	// These report a feature or a system call that is not simulated, and return the error for it.
	Unsupported(name, detail string) unix.Errno
	Refuse(number uintptr, advice string) unix.Errno
	UnsupportedCall(number uintptr) unix.Errno
	// BacklogOverflows reports a connection that Linux would delay, because so many wait for their
	// listener. The stack queues it all the same.
	BacklogOverflows(waiting int)
}

// Descriptors is the table of a process's descriptors. It calls [Socket.Close] when the last
// descriptor of a socket is closed.
type Descriptors interface {
	InstallSocket(s *Socket) (fd int, err unix.Errno)
	Close(fd int)
}

// Files is the file system in which Unix sockets have their paths. No inode has the number 0.
type Files interface {
	CreateSocket(path string) (inode int, err unix.Errno)
	InodeAt(path string) (inode int, err unix.Errno)
}

// Config is what a [Stack] needs.
type Config struct {
	Host        *sim.Host
	Process     Process
	Descriptors Descriptors
	Files       Files
	Waiter      *poll.Waiter
	// Listen, if not nil, replaces sim.Host.Listen.
	Listen func(port uint16) transport.Bus
}

// A Stack has the sockets of one process.
type Stack struct {
	network     *Network
	host        *sim.Host
	process     Process
	descriptors Descriptors
	files       Files
	waiter      *poll.Waiter
	listen      func(port uint16) transport.Bus
	traffic     *Traffic

	buses   map[uint16]transport.Bus
	bound   []*Socket        // the sockets that have claimed a port or a name
	looped  []loopedDatagram // are on their way over the loopback interface
	streams map[transport.StreamID]*Socket

	lastPort          uint16
	lastAutomaticName int // of a Unix socket
}

// NewStack connects a new process to the simulated network.
func (n *Network) NewStack(c Config) *Stack {
	if c.Listen == nil {
		c.Listen = c.Host.Listen
	}
	if !slices.Contains(n.hosts, c.Host) {
		n.hosts = append(n.hosts, c.Host)
	}
	c.Host.World().Network().UseTCP(c.Host.Address())
	return &Stack{
		network: n, host: c.Host, process: c.Process, descriptors: c.Descriptors, files: c.Files, waiter: c.Waiter, listen: c.Listen,
		traffic: n.Traffic(c.Host), buses: map[uint16]transport.Bus{}, streams: map[transport.StreamID]*Socket{},
	}
}

// HasStream reports whether an end of a TCP connection is open.
func (k *Stack) HasStream(id transport.StreamID) bool { return k.streams[id] != nil }

// Handle handles an event of the host, if it concerns the network.
func (k *Stack) Handle(e *sim.Event) {
	switch e.Kind {
	case sim.EventDatagram:
		k.datagramArrived(e)
	case sim.EventStreamOpened, sim.EventStreamData, sim.EventStreamClosed:
		k.streamChanged(e)
	case sim.EventTimer:
		if e.Token == loopbackToken {
			k.loopedDatagramArrived()
		}
	}
}
