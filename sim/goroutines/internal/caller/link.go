//go:build linux && (amd64 || arm64)

package caller

import (
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The kernel and a child take turns: each sends one frame through a pipe, and waits for the
// other's. A frame is its own size and then words of 64 bits and strings, each preceded by its
// length. A stack is a function, a file and a line for each of its frames. The child's half is
// overlay/added/child.go.txt.
//
// The kernel's frame has any number of pokes and completions, and then one other command.
const (
	commandPoke       = iota + 1 // address, bytes
	commandComplete              // goroutine, kind, number, errno, text
	commandPeek                  // address, size. The answer is the bytes.
	commandRealCall              // number, six arguments. The answer is the result and the errno.
	commandStack                 // The answer is the stack of the goroutine that has sent a call.
	commandBegin                 // spin limit, function, number of variables to hide
	commandStep                  // monotonic clock, wall clock, seed, three chances
	commandResume                // continues the step. A call blocks unless it was completed.
	commandEnd                   // directory for coverage counters
	commandGoroutines            // The answer is the list of goroutines, as text.
)

// The child answers a step or a resumption with any number of posted calls, and then one other
// message. Each begins with the child's clock.
const (
	messageIdle       = iota + 1 // deadline, and the stack of a goroutine that spins
	messageSystemCall            // goroutine, number, six arguments, some bytes at each argument
	messageRequest               // goroutine, name, kind, number, text
	messagePosted                // a system call for which the child has not waited
)

// The kinds of a request's argument and result.
const (
	kindNothing = iota
	kindNumber
	kindText
)

const wordSize = 8

// A Link is the kernel's end of the pipes to a child.
type Link struct {
	input, output int
	died          func()
	frame         []byte // the next one to send, without its size filled in
	received      []byte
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
		n := transferReal(unix.SYS_WRITE, l.output, rest)
		if n == 0 {
			return nil, false
		}
		rest = rest[n:]
	}
	have, size := 0, wordSize
	for have < size {
		l.received = slices.Grow(l.received[:have], max(size-have, 64<<10))
		l.received = l.received[:cap(l.received)]
		n := transferReal(unix.SYS_READ, l.input, l.received[have:])
		if n == 0 {
			return nil, false
		}
		if have += n; have >= wordSize {
			size = int(binary.NativeEndian.Uint64(l.received))
		}
	}
	return l.received[wordSize:size], true
}

// transferReal reads or writes some bytes, or returns 0 if the pipe is broken. It makes a raw call,
// because the runtime would otherwise wake another thread, which has nothing to do.
func transferReal(number uintptr, fd int, buffer []byte) int {
	for {
		n, _, errno := unix.RawSyscall(number, uintptr(fd), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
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

func (f *frame) stack() (frames []runtime.Frame) {
	for len(*f) > 0 {
		frames = append(frames, runtime.Frame{Function: f.text(), File: f.text(), Line: int(f.word())})
	}
	return frames
}
