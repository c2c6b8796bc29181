//go:build linux && (amd64 || arm64)

package sockets

import (
	"math/bits"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

const (
	defaultPipeSize = 64 << 10
	maxPipeSize     = 1 << 30
	// pipeAtom is PIPE_BUF, the size up to which a write is never split.
	pipeAtom = 4096
)

// openPipe creates a pipe, which is a stream in one direction. Its capacity is the writer's send
// buffer.
func (k *Stack) openPipe(fds caller.Address, flags int) unix.Errno {
	if flags&unix.O_DIRECT != 0 {
		return k.process.Unsupported("packet pipe", "pipes with O_DIRECT are not simulated, but socket pairs with SOCK_SEQPACKET are")
	}
	reader, writer := k.newSocket(kindPipeReader, 0, flags), k.newSocket(kindPipeWriter, 0, flags)
	writer.sendBuffer = defaultPipeSize
	join(reader, writer)
	return k.installPair(fds, reader, writer)
}

// pipeControl answers the commands of fcntl that are special for pipes. It reports whether c is
// one.
func (s *Socket) pipeControl(c *caller.Call) (n int, err unix.Errno, known bool) {
	if !s.isPipe() {
		return 0, 0, false
	}
	writer, flags := s, unix.O_WRONLY
	if s.kind == kindPipeReader {
		writer, flags = s.stream.peer, unix.O_RDONLY
	}
	switch c.Int(1) {
	case unix.F_GETFL:
		if s.nonblocking {
			flags |= unix.O_NONBLOCK
		}
		return flags, 0, true
	case unix.F_SETPIPE_SZ:
		err = writer.resizePipe(c.Int(2))
		return writer.sendBuffer, err, true
	case unix.F_GETPIPE_SZ:
		return writer.sendBuffer, 0, true
	}
	return 0, 0, false
}

func (s *Socket) resizePipe(size int) unix.Errno {
	if size < 0 || size > maxPipeSize {
		return unix.EINVAL
	}
	size = 1 << bits.Len(uint(max(size, pipeAtom)-1))
	if size < s.stream.unread {
		return unix.EBUSY
	}
	s.sendBuffer = size
	s.unblockIfDrained()
	return 0
}

func (s *Socket) pipeEvents() (events uint32) {
	if s.kind == kindPipeReader {
		return poll.EventsIf(len(s.stream.input) > 0, poll.Readable) | poll.EventsIf(s.stream.receivedEnd, unix.EPOLLHUP)
	}
	hasRoom := s.stream.unread <= s.sendBuffer-pipeAtom
	return poll.EventsIf(hasRoom, poll.Writable) | poll.EventsIf(s.stream.sentEnd, unix.EPOLLERR)
}
