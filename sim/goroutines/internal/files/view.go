//go:build linux && (amd64 || arm64)

package files

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A Process is the user of a [View]. The kernel implements it.
type Process interface {
	ID() int
	// FillRandom fills data with the bytes of /dev/urandom.
	FillRandom(data []byte)
	// Sleep blocks the calling goroutine. Other calls may change the file system meanwhile.
	Sleep(d time.Duration)
	// DuringSync blocks for the duration of a sync, and calls sync at some moment of it.
	DuringSync(sync func() unix.Errno) unix.Errno
	// Output receives what is written to a standard stream.
	Output(fd int, data []byte)
	// NoteAccess receives each read and write of a stored file, for the trace.
	NoteAccess(verb string, data []byte, preposition string, f *File)
	// NoteFailedWrite receives a write that is about to return an error, and NoteTruncation a call
	// that has shortened a file, with the start of what is gone.
	NoteFailedWrite(f *File, offset int64, written, size int)
	NoteTruncation(path string, from, to int64, discarded []byte)
	// Refuse reports a system call that is not simulated, and returns the error for it.
	Refuse(number uintptr, advice string) unix.Errno
}

// Descriptors is the table of a process's descriptors. The File of a descriptor that refers to
// something else, such as a socket, is nil.
type Descriptors interface {
	File(fd int) (f *File, isOpen bool)
	Files(yield func(fd int, f *File) bool)
	InstallFile(f *File) (fd int, err unix.Errno)
}

// A View is a file system as one process sees it. It answers that process's system calls.
type View struct {
	fs          *FileSystem
	process     Process
	descriptors Descriptors
	directory   *inode // the working directory
	umask       int
	buffer      []byte // see borrow
}

// Attach returns the view of the host's new process. It must follow each [FileSystem.Mount].
func (fs *FileSystem) Attach(p Process, descriptors Descriptors) *View {
	fs.view = &View{fs: fs, process: p, descriptors: descriptors, directory: fs.root, umask: 0o022}
	return fs.view
}

// Enter changes the working directory to one that exists on a new disk.
func (v *View) Enter(path string) { v.directory = v.fs.directory(path) }

// SetUmask answers umask.
func (v *View) SetUmask(mask int) (previous int) {
	previous, v.umask = v.umask, mask&0o777
	return previous
}

// Sync makes everything durable.
func (v *View) Sync() unix.Errno { return v.process.DuringSync(v.fs.syncAll) }

// WorkingDirectory answers getcwd.
func (v *View) WorkingDirectory(c *caller.Call) (int, unix.Errno) {
	path := v.directory.path() + "\x00"
	switch {
	case v.directory.links == 0:
		return 0, unix.ENOENT
	case len(path) > c.Int(1):
		return 0, unix.ERANGE
	}
	return c.SetBytes(0, []byte(path)), 0
}

// borrow returns a buffer that is valid until the kernel is unlocked. A caller's own may be on its
// stack, so it must not be passed to an interface.
func (v *View) borrow(size int) []byte {
	v.buffer = slices.Grow(v.buffer[:0], size)
	return v.buffer[:size]
}

// stage copies data to a borrowed buffer.
func (v *View) stage(data []byte) []byte { return append(v.borrow(len(data))[:0], data...) }
