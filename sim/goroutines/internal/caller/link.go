//go:build linux && (amd64 || arm64)

package caller

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

const wordSize = 8

// A Link is the kernel's end of the pipes to a child. Package emberabi describes the frames.
type Link struct {
	// Answers is a checksum of all that the child's calls have returned.
	Answers uint32

	input, output int
	died          func()
	// Raw makes the link block its thread without telling the runtime, which would wake another.
	// That is faster, if no other goroutine of this program has anything to do.
	Raw bool

	frame    []byte // the next one to send, without its size filled in
	received []byte
}

// NewLink takes ownership of two real descriptors. The link calls died whenever the child fails to
// answer.
func NewLink(input, output int, died func()) *Link {
	return &Link{input: input, output: output, died: died}
}

// Close closes the pipes. The link then behaves as if the child had died.
func (l *Link) Close() error {
	err := errors.Join(unix.Close(l.input), unix.Close(l.output))
	*l = Link{input: -1, output: -1, died: l.died}
	return err
}

// ask is exchange for a child that must be alive.
func (l *Link) ask() frame {
	answer, alive := l.exchange()
	if !alive {
		l.died()
	}
	return answer
}

func (l *Link) put(words ...uintptr) {
	if len(l.frame) == 0 {
		l.frame = binary.NativeEndian.AppendUint64(l.frame, 0)
	}
	for _, word := range words {
		l.frame = binary.NativeEndian.AppendUint64(l.frame, uint64(word))
	}
}

func (l *Link) putBytes(data []byte) {
	l.put(uintptr(len(data)))
	l.frame = append(l.frame, data...)
}

// exchange sends the frame and returns the child's, which is valid until the next exchange. It
// returns false if the child has died.
func (l *Link) exchange() (frame, bool) {
	rest := l.frame
	binary.NativeEndian.PutUint64(rest, uint64(len(rest)))
	l.frame = l.frame[:0]
	for len(rest) > 0 {
		n := l.transfer(unix.SYS_WRITE, l.output, rest)
		if n == 0 {
			return nil, false
		}
		rest = rest[n:]
	}
	have, size := 0, wordSize
	for have < size {
		l.received = slices.Grow(l.received[:have], max(size-have, 64<<10))
		l.received = l.received[:cap(l.received)]
		n := l.transfer(unix.SYS_READ, l.input, l.received[have:])
		if n == 0 {
			return nil, false
		}
		if have += n; have >= wordSize {
			size = int(binary.NativeEndian.Uint64(l.received))
		}
	}
	return l.received[wordSize:size], true
}

// transfer reads or writes some bytes, or returns 0 if the pipe is broken.
func (l *Link) transfer(number uintptr, fd int, buffer []byte) int {
	for {
		var n uintptr
		var errno unix.Errno
		if l.Raw {
			n, _, errno = unix.RawSyscall(number, uintptr(fd), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
		} else {
			n, _, errno = unix.Syscall(number, uintptr(fd), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
		}
		if errno == 0 {
			return int(n)
		}
		if errno != unix.EINTR {
			return 0
		}
	}
}

// A frame is the unread part of a child's frame. An empty one has zeros, which is all that the
// kernel gets from a child that has died.
type frame []byte

func (f *frame) word() uintptr {
	if len(*f) == 0 {
		return 0
	}
	word := binary.NativeEndian.Uint64(*f)
	*f = (*f)[wordSize:]
	return uintptr(word)
}

func (f *frame) bytes() []byte {
	size := f.word()
	data := (*f)[:size]
	*f = (*f)[size:]
	return data
}

func (f *frame) text() string { return string(f.bytes()) }

func (l *Link) digest(answer []byte) { l.Answers = crc32.Update(l.Answers, crc32.IEEETable, answer) }
