//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// create makes the file f, and returns a descriptor for reading and writing.
func create(content string) int {
	check(os.WriteFile("f", []byte(content), 0o644))
	return reopen(unix.O_RDWR)
}

func reopen(flags int) int { return must(unix.Open("f", flags, 0)) }

func quoted(name string) string { return fmt.Sprintf("%q", must(os.ReadFile(name))) }

func status(name string) *syscall.Stat_t { return must(os.Lstat(name)).Sys().(*syscall.Stat_t) }

func setLock(fd, command int, kind int16, start, size int64) error {
	return unix.FcntlFlock(uintptr(fd), command, &unix.Flock_t{Type: kind, Start: start, Len: size})
}

// firstLock describes the lock that keeps fd from locking the file from an offset on.
func firstLock(fd, command int, start int64) string {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: start}
	check(unix.FcntlFlock(uintptr(fd), command, &lock))
	return fmt.Sprint([]any{lock.Type, lock.Start, lock.Len, int(lock.Pid) == os.Getpid()})
}

func init() {
	addProbes(map[string]probe{
		"file-holes-and-append": {run: func() string {
			must(unix.Pwrite(create(""), []byte("x"), 3))
			appending := reopen(unix.O_WRONLY | unix.O_APPEND)
			must(unix.Write(appending, []byte("y")))
			must(unix.Pwrite(appending, []byte("z"), 0))
			later := reopen(unix.O_WRONLY)
			must(unix.FcntlInt(uintptr(later), unix.F_SETFL, unix.O_APPEND))
			must(unix.Write(later, []byte("!")))
			return quoted("f")
		}},
		"file-open-after-unlink": {run: func() string {
			old := os.NewFile(uintptr(create("old")), "f")
			check(os.Link("f", "g"))
			links := status("f").Nlink
			check(os.WriteFile("h", []byte("new"), 0o644))
			check(os.Rename("h", "f"))
			check(os.Remove("g"))
			info := must(old.Stat())
			return say(links, string(must(io.ReadAll(old))), info.Sys().(*syscall.Stat_t).Nlink, os.SameFile(info, must(os.Stat("f"))))
		}},
		"file-errors": {run: func() string {
			check(os.MkdirAll("a/b", 0o755))
			check(os.Mkdir("c", 0o755))
			create("")
			return say(unix.Rename("c", "a"), unix.Rename("a", "a/b/x"), unix.Rename("f", "c"), unix.Rename("f", "g/"), os.Remove("a"),
				os.Mkdir("f/x", 0o755), errorOf(os.Open("f/")), errorOf(os.Create("new/")), os.Link("a", "l"),
				errorOf(os.Readlink("f")), os.Truncate("c", 0), unix.Access("f", unix.X_OK), unix.Access("c", unix.X_OK))
		}},
		"file-root-and-copy": {run: func() string {
			check(os.MkdirAll("a/b", 0o755))
			check(os.WriteFile("a/b/f", []byte("x"), 0o644))
			check(os.Symlink("../..", "a/up"))
			root := must(os.OpenRoot("a"))
			return say(os.CopyFS("c", os.DirFS("a/b")), quoted("c/f"), errorOf(root.Open("up/f")) != nil, os.RemoveAll("a"))
		}},
		"file-moved-working-directory": {run: func() string {
			top := must(unix.Getwd())
			check(os.MkdirAll("a/b", 0o755))
			check(os.Chdir("a/b"))
			check(os.Rename("../../a", "../../c"))
			moved := must(unix.Getwd())[len(top):]
			check(os.Remove("../b"))
			return say(moved, errorOf(unix.Getwd()), os.Mkdir("x", 0o755))
		}},
		"file-vectors": {run: func() string {
			fd, parts := create("0123456789"), [][]byte{[]byte("ab"), []byte("c")}
			must(unix.Pwritev(fd, parts, 1))
			must(unix.Pwritev2(fd, parts, 0, unix.RWF_APPEND|unix.RWF_DSYNC))
			var read []any
			for _, call := range []func() (int, error){
				func() (int, error) { return unix.Readv(fd, parts) },
				func() (int, error) { return unix.Preadv2(fd, parts, -1, 0) },
				func() (int, error) { return unix.Preadv(fd, parts, 12) },
			} {
				read = append(read, must(call()), fmt.Sprintf("%s", parts))
			}
			return say(read, quoted("f"), must(unix.Seek(fd, 0, io.SeekCurrent)))
		}},
		"file-sparse": {run: func() string {
			const size, middle = 4 << 30, 1 << 31
			fd := create("")
			check(unix.Ftruncate(fd, size))
			must(unix.Pwrite(fd, []byte("x"), middle))
			data, hole := must(unix.Seek(fd, 0, unix.SEEK_DATA)), must(unix.Seek(fd, middle, unix.SEEK_HOLE))
			return say(status("f").Size, status("f").Blocks < 1<<13, data, hole > middle && hole < size,
				errorOf(unix.Seek(fd, hole, unix.SEEK_DATA)))
		}},
		"file-punch-hole": {run: func() string {
			const punch = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
			fd := create("0123456789")
			return say(unix.Fallocate(fd, punch, 2, 3), unix.Fallocate(fd, punch, 8, 100), unix.Fallocate(fd, 0, 0, 0), quoted("f"))
		}},
		"file-statx": {run: func() string {
			var byName, byDescriptor unix.Statx_t
			fd := create("abc")
			check(os.Chtimes("f", time.Time{}, time.Unix(1e9, 0)))
			check(unix.Statx(unix.AT_FDCWD, "f", 0, unix.STATX_BASIC_STATS, &byName))
			check(unix.Statx(fd, "", unix.AT_EMPTY_PATH, unix.STATX_BASIC_STATS, &byDescriptor))
			return say(byName.Size, byName.Mode&unix.S_IFMT, byName.Nlink, byName.Mtime.Sec, byDescriptor.Ino == status("f").Ino)
		}},
		"file-path-descriptor": {run: func() string {
			check(unix.Mknod("f", unix.S_IFREG|0o600, 0))
			check(os.Symlink("f", "l"))
			var s unix.Stat_t
			check(unix.Fstat(must(unix.Open("l", unix.O_PATH|unix.O_NOFOLLOW, 0)), &s))
			return say(s.Mode&unix.S_IFMT, errorOf(unix.Read(reopen(unix.O_PATH), make([]byte, 1))), os.Chown("f", os.Getuid(), -1))
		}},
		"file-dup3": {run: func() string {
			fd, other := create(""), must(unix.Open("/dev/null", unix.O_WRONLY, 0))
			check(unix.Dup3(fd, other, 0))
			must(unix.Write(other, []byte("a")))
			must(unix.Write(fd, []byte("b")))
			return say(quoted("f"), unix.Dup3(fd, fd, 0), unix.Dup2(fd, fd), unix.Close(must(unix.Dup(unix.Stderr))))
		}},
		"file-flock": {run: func() string {
			a, b := create(""), reopen(unix.O_RDONLY)
			try := func() error { return unix.Flock(b, unix.LOCK_SH|unix.LOCK_NB) }
			return say(unix.Flock(a, unix.LOCK_EX), try(), setLock(b, unix.F_OFD_SETLK, unix.F_RDLCK, 0, 0), unix.Close(a), try())
		}},
		"file-range-locks": {run: func() string {
			const set, get = unix.F_OFD_SETLK, unix.F_OFD_GETLK
			a, b := create(""), reopen(unix.O_RDWR)
			check(setLock(a, set, unix.F_WRLCK, 10, 10))
			check(setLock(a, set, unix.F_WRLCK, 20, 10))
			joined := firstLock(b, get, 0)
			check(setLock(a, set, unix.F_UNLCK, 15, 5))
			time.AfterFunc(time.Millisecond, func() { check(setLock(a, set, unix.F_UNLCK, 10, 5)) })
			return say(joined, firstLock(b, get, 15), setLock(b, set, unix.F_RDLCK, 15, 5), setLock(b, set, unix.F_RDLCK, 29, 0),
				setLock(b, unix.F_OFD_SETLKW, unix.F_WRLCK, 15, -5), setLock(reopen(unix.O_RDONLY), set, unix.F_WRLCK, 0, 1))
		}},
		"file-record-locks": {run: func() string {
			a, b := create(""), reopen(unix.O_RDWR)
			check(setLock(a, unix.F_SETLK, unix.F_WRLCK, 5, 0))
			return say(setLock(b, unix.F_SETLK, unix.F_WRLCK, 5, 1), firstLock(b, unix.F_GETLK, 0), firstLock(b, unix.F_OFD_GETLK, 0),
				unix.Close(reopen(unix.O_RDONLY)), firstLock(b, unix.F_OFD_GETLK, 0))
		}},
		"file-devices": {run: func() string {
			zeros := []byte("xx")
			must(io.ReadFull(must(os.Open("/dev/zero")), zeros))
			return say(zeros, errorOf(io.ReadFull(must(os.Open("/dev/random")), make([]byte, 2))), quoted("/dev/null"))
		}},
		"file-inotify": {run: func() string { return say(errorOf(unix.InotifyInit1(0))) }, differs: "unsupported: inotify_init1"},
	})
}
