//go:build linux && (amd64 || arm64)

package files

import (
	"io"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A lock is an advisory lock on a range of a file.
type lock struct {
	Span
	kind int16 // F_RDLCK or F_WRLCK, and in a request also F_UNLCK
	// owner is nil for a record lock of POSIX, which belongs to the host's only process.
	owner *File
}

// endless is the end of a lock that covers a file however much it grows.
const endless = math.MaxInt64

// locks are the locks of one inode and one family. Those of one owner do not overlap.
type locks []lock

// conflict returns the index of a lock that is in the way of a request, or -1.
func (held locks) conflict(request lock) int {
	return slices.IndexFunc(held, func(l lock) bool {
		exclusive := l.kind == unix.F_WRLCK || request.kind == unix.F_WRLCK
		overlaps := !l.Intersect(request.Span).Empty()
		return request.kind != unix.F_UNLCK && l.owner != request.owner && exclusive && overlaps
	})
}

// set replaces the owner's locks in the range of a request, and joins it with its neighbours.
func (held *locks) set(request lock) {
	var kept locks
	joined := request
	for _, l := range *held {
		switch {
		case l.owner != request.owner || l.End < request.Start || request.End < l.Start:
			kept = append(kept, l)
		case l.kind == request.kind:
			joined.Span = Span{min(joined.Start, l.Start), max(joined.End, l.End)}
		default:
			for _, rest := range []Span{{l.Start, request.Start}, {request.End, l.End}} {
				if !rest.Empty() {
					kept = append(kept, lock{rest, l.kind, l.owner})
				}
			}
		}
	}
	if request.kind != unix.F_UNLCK {
		kept = append(kept, joined)
	}
	*held = kept
}

func (held *locks) release(owner *File) {
	*held = slices.DeleteFunc(*held, func(l lock) bool { return l.owner == owner })
}

func (v *View) acquire(held *locks, request lock, wait bool) unix.Errno {
	for held.conflict(request) >= 0 {
		if !wait {
			return unix.EWOULDBLOCK
		}
		v.process.Sleep(time.Millisecond)
	}
	held.set(request)
	return 0
}

// lockFile answers flock.
func (v *View) lockFile(f *File, operation int) unix.Errno {
	kinds := map[int]int16{unix.LOCK_SH: unix.F_RDLCK, unix.LOCK_EX: unix.F_WRLCK, unix.LOCK_UN: unix.F_UNLCK}
	kind, known := kinds[operation&^unix.LOCK_NB]
	if !known {
		return unix.EINVAL
	}
	f.node.fileLocks.release(f) // a conversion is not atomic
	return v.acquire(&f.node.fileLocks, lock{Span{0, endless}, kind, f}, operation&unix.LOCK_NB == 0)
}

// lockRange answers the commands of fcntl for record locks and open file description locks.
func (v *View) lockRange(f *File, c *caller.Call) unix.Errno {
	command, argument := c.Int(1), caller.Load[unix.Flock_t](c.Address(2))
	request := lock{kind: argument.Type}
	if command == unix.F_OFD_GETLK || command == unix.F_OFD_SETLK || command == unix.F_OFD_SETLKW {
		request.owner = f
	}
	start, err := v.position(f, argument.Start, int(argument.Whence))
	switch {
	case argument.Len == 0:
		request.Span = Span{start, endless}
	case argument.Len < 0:
		request.Span = Span{start + argument.Len, start}
	default:
		request.Span = Span{start, start + min(argument.Len, endless-start)}
	}
	held := &f.node.rangeLocks
	switch {
	case err != 0 || request.Start < 0 || uint16(request.kind) > unix.F_UNLCK:
		return unix.EINVAL
	case command == unix.F_GETLK || command == unix.F_OFD_GETLK:
		argument.Type = unix.F_UNLCK
		if i := held.conflict(request); i >= 0 {
			argument = v.describeLock((*held)[i])
		}
		caller.Store(c.Address(2), argument)
		return 0
	case request.kind == unix.F_RDLCK && !f.Readable(), request.kind == unix.F_WRLCK && !f.Writable():
		return unix.EBADF
	}
	return v.acquire(held, request, command == unix.F_SETLKW || command == unix.F_OFD_SETLKW)
}

func (v *View) describeLock(l lock) unix.Flock_t {
	result := unix.Flock_t{Type: l.kind, Whence: io.SeekStart, Start: l.Start, Pid: -1}
	if l.End != endless {
		result.Len = l.End - l.Start
	}
	if l.owner == nil {
		result.Pid = int32(v.process.ID())
	}
	return result
}
