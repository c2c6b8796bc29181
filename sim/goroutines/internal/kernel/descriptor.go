//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"golang.org/x/sys/unix"
)

const (
	// lowestDescriptor is far above the real descriptors, so that a simulated one that escapes from
	// the simulation names nothing.
	lowestDescriptor = 1 << 20
	// maxDescriptors is the limit of a process. Each has its own range of numbers, so that the
	// kernel notices a descriptor that hosts share through a global variable.
	maxDescriptors = 1 << 14
)

// A descriptor refers to either a file or a socket, which its duplicates share.
type descriptor struct {
	file   *files.File
	socket *sockets.Socket
	poller poll.Poller
}

// A descriptorTable has the open descriptors of a process.
type descriptorTable struct {
	first int           // the number of slots[0]
	slots []*descriptor // nil where the number is free
	limit func() uint64 // RLIMIT_NOFILE
}

// get returns the open descriptor with the given number, or nil.
func (t *descriptorTable) get(fd int) *descriptor {
	if i := fd - t.first; i >= 0 && i < len(t.slots) {
		return t.slots[i]
	}
	return nil
}

func isStandardStream(fd int) bool { return fd >= unix.Stdin && fd <= unix.Stderr }

func (t *descriptorTable) isOpen(fd int) bool { return t.get(fd) != nil || isStandardStream(fd) }

// owns reports whether a number is in the range of the process.
func (t *descriptorTable) owns(fd int) bool { return fd >= t.first && fd < t.first+maxDescriptors }

// install gives d the lowest free number.
func (t *descriptorTable) install(d *descriptor) (int, unix.Errno) {
	i := slices.Index(t.slots, nil)
	if i < 0 {
		i = len(t.slots)
	}
	if uint64(i) >= min(t.limit(), maxDescriptors) {
		return 0, unix.EMFILE
	}
	t.installAt(t.first+i, d)
	return t.first + i, 0
}

func (t *descriptorTable) installAt(fd int, d *descriptor) {
	for len(t.slots) <= fd-t.first {
		t.slots = append(t.slots, nil)
	}
	t.slots[fd-t.first] = d
}

// Close closes an open descriptor.
func (t *descriptorTable) Close(fd int) {
	d := t.get(fd)
	t.slots[fd-t.first] = nil
	duplicate := func(other *descriptor) bool { return other != nil && other.file == d.file && other.socket == d.socket }
	isLast := !slices.ContainsFunc(t.slots, duplicate)
	if d.file != nil {
		d.file.Close(isLast)
	} else if isLast {
		d.socket.Close()
	}
}

// File implements files.Descriptors.
func (t *descriptorTable) File(fd int) (f *files.File, isOpen bool) {
	if d := t.get(fd); d != nil {
		return d.file, true
	}
	return nil, false
}

// Files implements files.Descriptors.
func (t *descriptorTable) Files(yield func(fd int, f *files.File) bool) {
	for i, d := range t.slots {
		if d != nil && !yield(t.first+i, d.file) {
			return
		}
	}
}

// InstallFile implements files.Descriptors.
func (t *descriptorTable) InstallFile(f *files.File) (int, unix.Errno) {
	return t.install(&descriptor{file: f})
}

// InstallSocket implements sockets.Descriptors.
func (t *descriptorTable) InstallSocket(s *sockets.Socket) (int, unix.Errno) {
	return t.install(&descriptor{socket: s})
}
