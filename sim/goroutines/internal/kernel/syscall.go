//go:build linux && (amd64 || arm64)

package kernel

import (
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syscall answers a system call of a simulated goroutine.
func (p *process) syscall(number uintptr, args [6]uintptr, onStack [6]unsafe.Pointer) (result, errno uintptr) {
	c := call{number, args, onStack}
	isOutput := number == unix.SYS_WRITE && (c.int(0) == unix.Stdout || c.int(0) == unix.Stderr)
	p.kernel.mutex.Lock()
	defer p.leave(isOutput)
	if isOutput {
		p.output(c.int(0), c.bytes(1))
		return args[2], 0
	}
	if p.dead {
		return 0, 0
	}
	n, err := p.dispatch(&c)
	if err != 0 {
		return ^uintptr(0), uintptr(err)
	}
	return uintptr(n), 0
}

// output adds what the program prints to the trace, but not to the hash.
func (p *process) output(fd int, data []byte) {
	if fd == unix.Stdout {
		p.kernel.options.Output(string(data))
	}
	if p.dead {
		return
	}
	p.lastOutput = append(p.lastOutput[:0], data...)
	if p.host.Tracing() {
		for line := range strings.Lines(string(data)) {
			p.host.Tracef("%s", strings.TrimSpace(line))
		}
	}
}

// dispatch passes nothing on to the real kernel, except requests for anonymous memory.
func (p *process) dispatch(c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_SOCKET:
		return p.openSocket(c)
	case unix.SYS_SOCKETPAIR:
		return 0, p.openPair((*[2]int32)(c.pointer(3)), c.int(1))
	case unix.SYS_PIPE2:
		return 0, p.openPair((*[2]int32)(c.pointer(0)), c.int(1))
	case unix.SYS_OPENAT, unix.SYS_NEWFSTATAT, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2,
		unix.SYS_LINKAT, unix.SYS_SYMLINKAT, unix.SYS_READLINKAT, unix.SYS_FCHMODAT, unix.SYS_FCHOWNAT, unix.SYS_UTIMENSAT,
		unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS:
		return p.pathCall(c)
	case unix.SYS_GETCWD:
		return copy(c.bytes(0), p.files.path(p.directory)+"\x00"), 0
	case unix.SYS_MMAP:
		return p.mmap(c)
	case unix.SYS_MUNMAP, unix.SYS_MSYNC:
		return p.mappingCall(c)
	case unix.SYS_MADVISE, unix.SYS_MLOCK, unix.SYS_MUNLOCK, unix.SYS_SCHED_YIELD:
		return 0, 0
	case unix.SYS_SENDFILE, unix.SYS_SPLICE, unix.SYS_COPY_FILE_RANGE:
		return 0, unix.EINVAL // the standard library then copies the bytes itself
	case unix.SYS_PIDFD_OPEN, unix.SYS_FCHMODAT2:
		return 0, unix.ENOSYS // and it has older calls for these
	case unix.SYS_READ, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_CLOSE, unix.SYS_DUP,
		unix.SYS_FCNTL, unix.SYS_IOCTL, unix.SYS_FSTAT, unix.SYS_FSTATFS, unix.SYS_LSEEK, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE,
		unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNC_FILE_RANGE, unix.SYS_FADVISE64, unix.SYS_READAHEAD, unix.SYS_GETDENTS64,
		unix.SYS_FLOCK, unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FCHDIR,
		unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_CONNECT, unix.SYS_ACCEPT4, unix.SYS_SHUTDOWN, unix.SYS_GETSOCKNAME,
		unix.SYS_GETPEERNAME, unix.SYS_GETSOCKOPT, unix.SYS_SETSOCKOPT, unix.SYS_SENDTO, unix.SYS_RECVFROM, unix.SYS_SENDMSG,
		unix.SYS_RECVMSG, pollOpen, pollReset, pollWait, pollSetDeadline, pollUnblock:
		return p.descriptorCall(c)
	}
	return p.processCall(c)
}

// processCall answers the calls about the process and the machine. The user is root.
func (p *process) processCall(c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_GETPID, unix.SYS_GETTID:
		return processID, 0
	case unix.SYS_GETPPID:
		return 1, 0
	case unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID, unix.SYS_GETGROUPS:
	case unix.SYS_UMASK:
		previous := p.umask
		p.umask = c.int(0) & 0o777
		return previous, 0
	case unix.SYS_EXIT_GROUP:
		p.exitWith(c.int(0))
	case unix.SYS_KILL:
		if c.int(0) != processID {
			return 0, unix.ESRCH
		}
		p.signal(unix.Signal(c.int(1)))
	case unix.SYS_UNAME:
		name := (*unix.Utsname)(c.pointer(0))
		*name = unix.Utsname{}
		copy(name.Sysname[:], "Linux")
		copy(name.Release[:], "6.1.0")
		copy(name.Nodename[:len(name.Nodename)-1], p.host.Name())
	case unix.SYS_CLOCK_GETTIME:
		now := int64(p.monotonic())
		if c.int(0) == unix.CLOCK_REALTIME || c.int(0) == unix.CLOCK_REALTIME_COARSE {
			now = p.wall()
		}
		*(*unix.Timespec)(c.pointer(1)) = unix.NsecToTimespec(now)
	case unix.SYS_GETTIMEOFDAY:
		*(*unix.Timeval)(c.pointer(0)) = unix.NsecToTimeval(p.wall() / 1000 * 1000)
	case unix.SYS_NANOSLEEP:
		p.sleep(time.Duration((*unix.Timespec)(c.pointer(0)).Nano()))
	case unix.SYS_GETRANDOM:
		p.random().Fill(c.bytes(0))
		return c.int(1), 0
	case unix.SYS_GETRUSAGE:
		*(*unix.Rusage)(c.pointer(1)) = unix.Rusage{}
	case unix.SYS_PRLIMIT64:
		if limit := (*unix.Rlimit)(c.pointer(3)); limit != nil {
			*limit = unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
			if c.int(1) == unix.RLIMIT_NOFILE {
				*limit = unix.Rlimit{Cur: maxDescriptors, Max: maxDescriptors}
			}
		}
	default:
		return p.unsupportedCall(c)
	}
	return 0, 0
}
