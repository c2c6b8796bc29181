//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"golang.org/x/sys/unix"
)

const (
	// maxDatagram is the limit of UDP over IPv4.
	maxDatagram = 65507
	// maxQueuedDatagrams is the size of a socket's receive queue. Further datagrams are dropped.
	maxQueuedDatagrams = 1024
	// packetPrefix is how much of a large datagram travels in its packet. The rest of the packet is
	// its key in Kernel.largeDatagrams.
	packetPrefix = transport.MaxDatagram - 8
	// A datagram to a loopback address takes a timer instead of the network, which knows only one
	// address for each host.
	loopbackToken = 1
	loopbackDelay = 50 * time.Microsecond
)

type datagram struct {
	data []byte
	from netip.AddrPort
}

type loopedDatagram struct {
	datagram
	sender *socket
	to     netip.AddrPort
}

// sendDatagram takes ownership of data.
func (p *process) sendDatagram(s *socket, data []byte, to netip.AddrPort) unix.Errno {
	switch {
	case !to.IsValid():
		return unix.EDESTADDRREQ
	case to.Port() == 0:
		return unix.EINVAL
	case len(data) > maxDatagram:
		return unix.EMSGSIZE
	case s.unreachable:
		s.unreachable = false
		return unix.ECONNREFUSED
	}
	if err := p.receiveAt(s); err != 0 {
		return err
	}
	if to.Addr().IsUnspecified() {
		to = netip.AddrPortFrom(loopback, to.Port())
	}
	if to.Addr().IsLoopback() {
		from := s.local
		if from.Addr().IsUnspecified() {
			from = netip.AddrPortFrom(loopback, from.Port())
		}
		p.looped = append(p.looped, loopedDatagram{datagram{data, from}, s, to})
		p.host.After(loopbackDelay, loopbackToken)
		return 0
	}
	if len(data) >= transport.MaxDatagram {
		hash := fnv.New64a()
		hash.Write(data)
		p.kernel.largeDatagrams[hash.Sum64()] = data
		data = hash.Sum(slices.Clone(data[:packetPrefix]))
	}
	p.bus(s.local.Port()).SendDatagram(to, data)
	return 0
}

func (p *process) datagramArrived(e *sim.Event) {
	s := p.receiver(netip.AddrPortFrom(p.host.Address(), e.Port), true)
	if s == nil {
		return
	}
	d := datagram{slices.Clone(e.Data), e.From}
	if len(d.data) == transport.MaxDatagram {
		whole := p.kernel.largeDatagrams[binary.BigEndian.Uint64(d.data[packetPrefix:])]
		if whole == nil { // the key was corrupted
			return
		}
		d.data = append(d.data[:packetPrefix], whole[packetPrefix:]...)
	}
	s.enqueue(d)
}

func (p *process) loopedDatagramArrived() {
	d := p.looped[0]
	p.looped = p.looped[1:]
	if s := p.receiver(d.to, true); s != nil {
		s.enqueue(d.datagram)
	} else if d.sender.connected {
		d.sender.unreachable = true
		d.sender.notify()
	}
}

func (s *socket) enqueue(d datagram) {
	if len(s.datagrams) < maxQueuedDatagrams && (!s.connected || s.remote == d.from) {
		s.datagrams = append(s.datagrams, d)
		s.notify()
	}
}

func (s *socket) receiveDatagram(size int, peek bool) ([]byte, netip.AddrPort, unix.Errno) {
	if s.unreachable {
		s.unreachable = false
		return nil, anyAddress, unix.ECONNREFUSED
	}
	if len(s.datagrams) == 0 {
		return nil, anyAddress, unix.EAGAIN
	}
	d := s.datagrams[0]
	if !peek {
		s.datagrams = s.datagrams[1:]
	}
	return d.data[:min(size, len(d.data))], d.from, 0
}
