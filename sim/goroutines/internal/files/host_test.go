//go:build linux && (amd64 || arm64)

package files

import (
	"fmt"
	"io/fs"
	"slices"
	"time"
	"unsafe"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A testHost is a step function with a file system. It makes each call in an event of its own, and
// its syncs take no time.
type testHost struct {
	world   *sim.World
	host    *sim.Host
	fs      FileSystem
	view    *View
	open    []*File
	pending func()
}

func newTestHost(seed uint64, image Image, ordered bool) *testHost {
	h := &testHost{world: sim.New(sim.Config{Seed: seed})}
	h.host = h.world.AddHost("a", sim.ProgramFunc(func(host *sim.Host) sim.Process {
		h.fs.Mount(host, image, ordered)
		h.view, h.open = h.fs.Attach(h, h), nil
		return h
	}), sim.HostOptions{})
	h.world.Run(time.Millisecond)
	return h
}

func (h *testHost) Handle(sim.Event)            { h.pending() }
func (h *testHost) NextDeadline() time.Duration { return sim.Never }

func (h *testHost) ID() int                                      { return 7 }
func (h *testHost) FillRandom(data []byte)                       { h.host.Random("test").Fill(data) }
func (h *testHost) Sleep(time.Duration)                          { panic("a step function cannot block") }
func (h *testHost) DuringSync(sync func() unix.Errno) unix.Errno { return sync() }
func (h *testHost) Output(int, []byte)                           {}
func (h *testHost) NoteFailedWrite(*File, int64, int, int)       {}
func (h *testHost) NoteTruncation(string, int64, int64, []byte)  {}
func (h *testHost) NoteAccess(string, []byte, string, *File)     {}
func (h *testHost) Refuse(uintptr, string) unix.Errno            { return unix.ENOSYS }

func (h *testHost) File(int) (*File, bool)            { return nil, false }
func (h *testHost) Files(yield func(int, *File) bool) { slices.All(h.open)(yield) }

func (h *testHost) InstallFile(f *File) (int, unix.Errno) {
	h.open = append(h.open, f)
	return len(h.open) - 1, 0
}

// call makes a call on an open file, or on a path if f is nil. An argument is an int, a string or a
// buffer.
func (h *testHost) call(f *File, number uintptr, args ...any) (n int, err unix.Errno) {
	c := &caller.Call{Number: number}
	for i, arg := range args {
		switch arg := arg.(type) {
		case int:
			c.Args[i] = uintptr(arg)
		case string:
			c.OnStack[i] = unsafe.Pointer(unsafe.StringData(arg + "\x00"))
		case []byte:
			c.OnStack[i] = unsafe.Pointer(unsafe.SliceData(arg))
		}
	}
	h.pending = func() {
		if f == nil {
			n, err = h.view.PathCall(c)
		} else {
			n, err = h.view.FileCall(f, c)
		}
	}
	h.host.After(0, 0)
	h.world.Run(h.world.Now() + time.Millisecond)
	if failure := h.world.Failure(); failure != nil {
		panic(failure)
	}
	return n, err
}

// must is call for a call that must succeed.
func (h *testHost) must(f *File, number uintptr, args ...any) int {
	n, err := h.call(f, number, args...)
	if err != 0 {
		panic(fmt.Sprint("call ", number, args, ": ", err))
	}
	return n
}

func (h *testHost) openFile(path string, flags int) *File {
	fd := h.must(nil, unix.SYS_OPENAT, unix.AT_FDCWD, path, flags, 0o644)
	return h.open[fd]
}

func (h *testHost) appendTo(path, text string) {
	h.must(h.openFile(path, unix.O_CREAT|unix.O_WRONLY|unix.O_APPEND), unix.SYS_WRITE, 0, text, len(text))
}

func (h *testHost) read(path string) string {
	buffer := make([]byte, 64<<10)
	return string(buffer[:h.must(h.openFile(path, unix.O_RDONLY), unix.SYS_READ, 0, buffer, len(buffer))])
}

func (h *testHost) sync(path string) { h.must(h.openFile(path, unix.O_RDONLY), unix.SYS_FSYNC) }

func (h *testHost) rename(from, to string) {
	h.must(nil, unix.SYS_RENAMEAT, unix.AT_FDCWD, from, unix.AT_FDCWD, to)
}

// suffer applies a fault that takes the host down, and lets it boot again.
func (h *testHost) suffer(kind sim.FaultKind) {
	if err := h.world.Apply(sim.Fault{At: h.world.Now(), Kind: kind, Hosts: []string{"a"}}); err != nil {
		panic(err)
	}
	h.world.Heal()
	h.world.Run(h.world.Now() + time.Second)
}

// directories returns an image with empty directories.
func directories(paths ...string) (image Image) {
	for _, path := range paths {
		image.Files = append(image.Files, InitialFile{Path: path, Mode: fs.ModeDir | 0o755})
	}
	return image
}
