//go:build linux && (amd64 || arm64)

package sockets

import (
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// transferCall answers the calls that send and receive.
func (k *Stack) transferCall(s *Socket, c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_READ:
		d, err := k.receive(s, c.Int(2), 0)
		return c.SetBytes(1, d.data), err
	case unix.SYS_READV:
		size := c.Vectors(1).Size()
		d, err := k.receive(s, size, 0)
		c.Vectors(1).Scatter(d.data)
		return min(size, len(d.data)), err
	case unix.SYS_RECVFROM:
		d, err := k.receive(s, c.Int(2), c.Int(3))
		if err != 0 {
			return 0, err
		}
		c.SetBytes(1, d.data)
		if !c.Address(4).IsNull() {
			writeAddress(c.Address(4), c.Address(5), s.senderOf(&d))
		}
		return receivedSize(&d, c.Int(2), c.Int(3)), 0
	case unix.SYS_RECVMSG:
		return k.receiveMessage(s, message{c.Address(1)}, c.Int(2))
	case unix.SYS_RECVMMSG, unix.SYS_SENDMMSG:
		return k.transferMessages(s, c)
	case unix.SYS_WRITE:
		return k.send(s, c.Address(1).Read(s.sendable(c.Int(2))), &outgoing{})
	case unix.SYS_WRITEV:
		return k.send(s, c.Vectors(1).Gather(), &outgoing{})
	case unix.SYS_SENDTO:
		out := outgoing{flags: c.Int(3)}
		if err := out.setDestination(s, c.Address(4), c.Int(5)); err != 0 {
			return 0, err
		}
		return k.send(s, c.Address(1).Read(s.sendable(c.Int(2))), &out)
	case unix.SYS_SENDMSG:
		return k.sendMessage(s, message{c.Address(1)}, c.Int(2))
	case unix.SYS_LSEEK, unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_PREADV, unix.SYS_PWRITEV:
		return 0, unix.ESPIPE
	case unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_FTRUNCATE:
		return 0, unix.EINVAL
	case unix.SYS_FCHMOD, unix.SYS_FCHOWN:
		return 0, 0
	}
	return 0, k.process.UnsupportedCall(c.Number)
}

func (s *Socket) isByteStream() bool {
	return s.kind == kindTCP || s.kind == kindUnixStream || s.isPipe()
}

// sendable returns how many of size bytes one call can send, so that the kernel does not read all
// of a large buffer again for each part of it.
func (s *Socket) sendable(size int) int {
	if s.isByteStream() && s.nonblocking && !s.stream.foreign {
		return min(size, s.window()+1)
	}
	return size
}

// receive returns the next datagram or packet whatever its size, or else at most size bytes.
func (k *Stack) receive(s *Socket, size, flags int) (d datagram, err unix.Errno) {
	switch {
	case flags&unix.MSG_ERRQUEUE != 0:
		return d, unix.EAGAIN
	case flags&unix.MSG_OOB != 0: // none can have been sent
		return d, unix.EINVAL
	}
	peek := flags&unix.MSG_PEEK != 0
	waitsForAll := flags&unix.MSG_WAITALL != 0 && s.isByteStream() && !peek
	err = s.retry(flags, receiveTimeout, func() (err unix.Errno) {
		switch {
		case s.kind == kindEpoll:
			err = unix.EINVAL
		case s.kind == kindEventfd:
			d.data, err = s.eventfd.Read(size)
		case s.isDatagram():
			d, err = s.receiveDatagram(peek)
		case waitsForAll:
			d.data, err = s.readAll(d.data, size)
		default:
			d.data, err = s.readStream(size, peek)
		}
		return err
	})
	if len(d.data) > 0 {
		return d, 0
	}
	return d, err
}

// readAll appends to data, and returns EAGAIN until that has size bytes or the stream has ended.
func (s *Socket) readAll(data []byte, size int) ([]byte, unix.Errno) {
	if len(data) > 0 && len(s.stream.input) == 0 && s.stream.receivedEnd {
		return data, 0 // the next call reports a failure
	}
	more, err := s.readStream(size-len(data), false)
	data = append(data, more...)
	if err == 0 && len(data) < size && !s.stream.receivedEnd {
		err = unix.EAGAIN
	}
	return data, err
}

// receivedSize returns the result of a call that has received d into a buffer.
func receivedSize(d *datagram, buffer, flags int) int {
	if flags&unix.MSG_TRUNC != 0 {
		return len(d.data)
	}
	return min(len(d.data), buffer)
}

// senderOf returns the encoded source of what s has received. It is empty for TCP, and for a Unix
// socket without a name.
func (s *Socket) senderOf(d *datagram) []byte {
	from := d.from
	if !s.isDatagram() {
		from = socketAddress{name: s.remote.name}
	}
	if from == (socketAddress{}) {
		return nil
	}
	return from.encode(s.family)
}

// send sends a copy of data. If s blocks, it waits until all is sent.
func (k *Stack) send(s *Socket, data []byte, out *outgoing) (sent int, err unix.Errno) {
	switch {
	case out.flags&unix.MSG_OOB != 0:
		return 0, k.process.Unsupported("MSG_OOB", "urgent data are not simulated")
	case out.flags&unix.MSG_FASTOPEN != 0: // as if net.ipv4.tcp_fastopen were 0
		return 0, unix.EOPNOTSUPP
	case out.flags&unix.MSG_MORE != 0 && s.kind == kindUDP:
		return 0, k.process.Unsupported("MSG_MORE", "joining writes into one datagram is not simulated, but writev and sendmsg are")
	case s.blocks(out.flags):
		data = slices.Clone(data)
	}
	err = s.retry(out.flags, sendTimeout, func() unix.Errno {
		n, err := k.trySend(s, data[sent:], out)
		if sent += n; err == 0 && sent < len(data) {
			return unix.EAGAIN
		}
		return err
	})
	if err == unix.EPIPE && out.flags&unix.MSG_NOSIGNAL == 0 && s.isByteStream() {
		k.process.Signal(unix.SIGPIPE)
	}
	if sent > 0 {
		return sent, 0
	}
	return 0, err
}

func (k *Stack) trySend(s *Socket, data []byte, out *outgoing) (n int, err unix.Errno) {
	if s.kind != kindEventfd {
		k.traffic.Sends++
	}
	switch s.kind {
	case kindEpoll:
		err = unix.EINVAL
	case kindEventfd:
		err = s.eventfd.Write(data)
	case kindUDP:
		err = k.sendUDP(s, data, out)
	case kindUnixDatagram:
		err = k.sendUnixDatagram(s, data, out.to)
	default:
		return s.writeStream(data)
	}
	if err != 0 {
		return 0, err
	}
	return len(data), 0
}
