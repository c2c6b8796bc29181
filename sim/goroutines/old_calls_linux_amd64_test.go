package goroutines_test

import (
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// oldCall makes a system call whose arguments are numbers, strings, or pointers to the heap.
func oldCall(number uintptr, args ...any) (int, error) {
	var words [3]uintptr
	for i, arg := range args {
		if text, isText := arg.(string); isText {
			args[i] = unsafe.Pointer(must(unix.BytePtrFromString(text)))
		}
		if pointer, isPointer := args[i].(unsafe.Pointer); isPointer {
			words[i] = uintptr(pointer)
		} else {
			words[i] = uintptr(arg.(int))
		}
	}
	result, _, err := syscall.Syscall(number, words[0], words[1], words[2])
	runtime.KeepAlive(args)
	if err != 0 {
		return 0, err
	}
	return int(result), nil
}

// oldCallBuffers is a global variable, because a stack can move.
var oldCallBuffers struct {
	file, link unix.Stat_t
	target     [8]byte
	times      [2]unix.Timeval
}

func init() {
	addProbes(map[string]probe{
		"old-calls": {run: func() string {
			b := &oldCallBuffers
			b.times[1].Sec = 1e9
			must(oldCall(unix.SYS_MKDIR, "d", 0o755))
			fd := must(oldCall(unix.SYS_CREAT, "d/a", 0o600))
			must(oldCall(unix.SYS_DUP2, must(oldCall(unix.SYS_OPEN, "d/a", unix.O_WRONLY, 0)), fd))
			must(unix.Write(fd, []byte("abc")))
			must(oldCall(unix.SYS_RENAME, "d/a", "b"))
			must(oldCall(unix.SYS_LINK, "b", "c"))
			must(oldCall(unix.SYS_SYMLINK, "c", "l"))
			must(oldCall(unix.SYS_CHMOD, "l", 0o640))
			must(oldCall(unix.SYS_CHOWN, "l", -1, -1))
			must(oldCall(unix.SYS_LCHOWN, "l", -1, -1))
			must(oldCall(unix.SYS_UTIMES, "l", unsafe.Pointer(&b.times)))
			must(oldCall(unix.SYS_STAT, "l", unsafe.Pointer(&b.file)))
			must(oldCall(unix.SYS_LSTAT, "l", unsafe.Pointer(&b.link)))
			must(oldCall(unix.SYS_READLINK, "l", unsafe.Pointer(&b.target), len(b.target)))
			must(oldCall(unix.SYS_UNLINK, "b"))
			must(oldCall(unix.SYS_RMDIR, "d"))
			now := time.Unix(int64(must(oldCall(unix.SYS_TIME, 0))), 0)
			return say(b.file.Mode, b.file.Size, b.file.Nlink, b.file.Mtim, b.link.Mode, b.target, len(must(os.ReadDir("."))),
				errorOf(oldCall(unix.SYS_ACCESS, "b", 0)), errorOf(oldCall(unix.SYS_ACCESS, "c", unix.R_OK)),
				time.Since(now).Abs() < time.Minute)
		}},
	})
}
