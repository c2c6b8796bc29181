//go:build linux && (amd64 || arm64)

package sockets

import (
	"fmt"
	"net/netip"
	"slices"
	"unsafe"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A message is a struct msghdr.
type message struct{ at caller.Address }

const (
	// batchEntrySize is the size of a struct mmsghdr: a struct msghdr, and the length of its data.
	batchEntrySize = unix.SizeofMsghdr + 8
	maxBatch       = 1024
)

func (m message) name() caller.Address     { return m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Name)).Follow() }
func (m message) nameSize() caller.Address { return m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Namelen)) }
func (m message) flags() caller.Address    { return m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Flags)) }
func (m message) control() caller.Address {
	return m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Control)).Follow()
}

func (m message) controlSize() caller.Address {
	return m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Controllen))
}

func (m message) vectors() caller.Vectors {
	first := m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Iov)).Follow()
	return caller.Vectors{First: first, Count: caller.Load[int](m.at.Add(unsafe.Offsetof(unix.Msghdr{}.Iovlen)))}
}

// outgoing is what a call says about the data that it sends. A zero field selects the socket's own
// setting.
type outgoing struct {
	flags        int
	to           *socketAddress
	source       netip.Addr
	trafficClass byte
	hops         int
	segment      int // the size of the datagrams into which the data are split
}

// setDestination reads a struct sockaddr, if there is one. Only a datagram has a destination.
func (out *outgoing) setDestination(s *Socket, at caller.Address, size int) unix.Errno {
	if at.IsNull() || size == 0 || !s.isDatagram() {
		return 0
	}
	to, err := decodeAddress(at.Read(size), s.family)
	out.to = &to
	return err
}

// transferMessages answers sendmmsg and recvmmsg. They fail only if the first message does.
func (k *Stack) transferMessages(s *Socket, c *caller.Call) (done int, err unix.Errno) {
	flags := c.Int(3)
	for ; done < min(c.Int(2), maxBatch); done++ {
		m := message{c.Address(1).Add(uintptr(done) * batchEntrySize)}
		var n int
		if c.Number == unix.SYS_SENDMMSG {
			n, err = k.sendMessage(s, m, flags)
		} else {
			n, err = k.receiveMessage(s, m, flags)
		}
		if err != 0 {
			break
		}
		caller.Store(m.at.Add(unix.SizeofMsghdr), uint32(n))
		if flags&unix.MSG_WAITFORONE != 0 {
			flags |= unix.MSG_DONTWAIT
		}
	}
	if done == 0 {
		return 0, err
	}
	if c.Number == unix.SYS_RECVMMSG && err != 0 && err != unix.EAGAIN {
		s.failure = err // for the next call
	}
	return done, 0
}

func (k *Stack) sendMessage(s *Socket, m message, flags int) (int, unix.Errno) {
	out := outgoing{flags: flags}
	if err := out.setDestination(s, m.name(), int(caller.Load[uint32](m.nameSize()))); err != 0 {
		return 0, err
	}
	if size := caller.Load[int](m.controlSize()); size > 0 {
		if err := k.applyControl(&out, slices.Clone(m.control().Read(size))); err != 0 {
			return 0, err
		}
	}
	return k.send(s, m.vectors().Gather(), &out)
}

// applyControl adds the control messages of a call to out.
func (k *Stack) applyControl(out *outgoing, control []byte) unix.Errno {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil {
		return unix.EINVAL
	}
	for _, m := range messages {
		switch o := (option{int(m.Header.Level), int(m.Header.Type)}); o {
		case option{unix.IPPROTO_IP, unix.IP_PKTINFO}:
			out.source = netip.AddrFrom4(caller.Decode[unix.Inet4Pktinfo](m.Data).Spec_dst)
		case option{unix.IPPROTO_IPV6, unix.IPV6_PKTINFO}:
			out.source = netip.AddrFrom16(caller.Decode[unix.Inet6Pktinfo](m.Data).Addr).Unmap()
		case option{unix.IPPROTO_IP, unix.IP_TOS}, option{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}:
			out.trafficClass = caller.Decode[byte](m.Data)
		case option{unix.IPPROTO_IP, unix.IP_TTL}, option{unix.IPPROTO_IPV6, unix.IPV6_HOPLIMIT}:
			out.hops = int(caller.Decode[byte](m.Data))
		case option{unix.IPPROTO_UDP, unix.UDP_SEGMENT}:
			out.segment = int(caller.Decode[uint16](m.Data))
		case option{unix.SOL_SOCKET, unix.SCM_CREDENTIALS}: // no receiver can have asked for them
		case option{unix.SOL_SOCKET, unix.SCM_RIGHTS}:
			return k.process.Unsupported("SCM_RIGHTS", "passing descriptors is not simulated, because a host has only one process")
		default:
			detail := fmt.Sprintf("control messages of level %d and type %d are not simulated", o.level, o.name)
			return k.process.Unsupported("control message", detail)
		}
	}
	return 0
}

func (k *Stack) receiveMessage(s *Socket, m message, flags int) (int, unix.Errno) {
	size := m.vectors().Size()
	d, err := k.receive(s, size, flags)
	if err != 0 {
		return 0, err
	}
	m.vectors().Scatter(d.data)
	writeAddress(m.name(), m.nameSize(), s.senderOf(&d))
	result := int32(flags & unix.MSG_CMSG_CLOEXEC)
	if len(d.data) > size {
		result |= unix.MSG_TRUNC
	}
	control := controlWriter{room: caller.Load[int](m.controlSize())}
	if d.to.IsValid() {
		k.describe(s, &d, &control)
	}
	if control.truncated {
		result |= unix.MSG_CTRUNC
	}
	if len(control.data) > 0 {
		m.control().Write(control.data)
	}
	caller.Store(m.controlSize(), len(control.data))
	caller.Store(m.flags(), result)
	return receivedSize(&d, size, flags), 0
}

// describe writes the control messages that the options of s ask for with a UDP datagram.
func (k *Stack) describe(s *Socket, d *datagram, w *controlWriter) {
	add := func(level, asked, kind int, value []byte) {
		if s.isSet(option{level, asked}) {
			w.add(level, kind, value)
		}
	}
	target, index, own := d.to.Addr(), ethernetIndex, k.host.Address()
	if source := d.from.ip.Addr(); source.IsLoopback() || target.IsLoopback() {
		index, own = loopbackIndex, loopback
	}
	if !k.isGroup(target) {
		own = target
	}
	add(unix.SOL_SOCKET, unix.SO_TIMESTAMP, unix.SCM_TIMESTAMP, caller.Encode(unix.NsecToTimeval(d.arrived)))
	add(unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, unix.SCM_TIMESTAMPNS, caller.Encode(unix.NsecToTimespec(d.arrived)))
	info6 := unix.Inet6Pktinfo{Addr: target.As16(), Ifindex: uint32(index)}
	add(unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, unix.IPV6_PKTINFO, caller.Encode(info6))
	if target.Is6() {
		add(unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT, unix.IPV6_HOPLIMIT, caller.Encode(int32(d.hops)))
		add(unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS, unix.IPV6_TCLASS, caller.Encode(int32(d.trafficClass)))
		return
	}
	info := unix.Inet4Pktinfo{Ifindex: int32(index), Spec_dst: own.As4(), Addr: target.As4()}
	add(unix.IPPROTO_IP, unix.IP_PKTINFO, unix.IP_PKTINFO, caller.Encode(info))
	add(unix.IPPROTO_IP, unix.IP_RECVTTL, unix.IP_TTL, caller.Encode(int32(d.hops)))
	add(unix.IPPROTO_IP, unix.IP_RECVTOS, unix.IP_TOS, []byte{d.trafficClass})
	add(unix.IPPROTO_IP, unix.IP_RECVORIGDSTADDR, unix.IP_ORIGDSTADDR, socketAddress{ip: d.to}.encode(unix.AF_INET))
}

// A controlWriter fills a buffer for control messages.
type controlWriter struct {
	data      []byte
	room      int // the size of the buffer
	truncated bool
}

func (w *controlWriter) add(level, kind int, value []byte) {
	left, length := w.room-len(w.data), unix.CmsgLen(len(value))
	if left < length {
		w.truncated, length = true, left
	}
	if length < unix.SizeofCmsghdr {
		return
	}
	entry := make([]byte, unix.CmsgSpace(len(value)))
	copy(entry, caller.Encode(unix.Cmsghdr{Len: uint64(length), Level: int32(level), Type: int32(kind)}))
	copy(entry[unix.SizeofCmsghdr:], value)
	w.data = append(w.data, entry[:min(left, len(entry))]...)
}
