//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"golang.org/x/sys/unix"
)

// dispatch passes nothing on to the real kernel, except requests for anonymous memory.
func (p *process) dispatch(c *call) (int, unix.Errno) {
	if n, err, known := p.networkCall(c); known {
		return n, err
	}
	switch c.number {
	case unix.SYS_OPENAT, unix.SYS_NEWFSTATAT, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2,
		unix.SYS_LINKAT, unix.SYS_SYMLINKAT, unix.SYS_READLINKAT, unix.SYS_FCHMODAT, unix.SYS_FCHOWNAT, unix.SYS_UTIMENSAT,
		unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS:
		return p.pathCall(c)
	case unix.SYS_GETCWD:
		return c.setBytes(0, []byte(p.files.path(p.directory)+"\x00")), 0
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
		unix.SYS_FLOCK, unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FCHDIR:
		return p.descriptorCall(c)
	}
	return p.processCall(c)
}

// processCall answers the calls about the process and the machine. The user is root.
func (p *process) processCall(c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_GETPID, unix.SYS_GETTID:
		return p.id, 0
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
		if c.int(0) != p.id {
			return 0, unix.ESRCH
		}
		p.signal(unix.Signal(c.int(1)))
	case unix.SYS_UNAME:
		var name unix.Utsname
		copy(name.Sysname[:], "Linux")
		copy(name.Release[:], "6.1.0")
		copy(name.Nodename[:len(name.Nodename)-1], p.host.Name())
		store(c.address(0), name)
	case unix.SYS_CLOCK_GETTIME:
		now := int64(p.monotonic())
		if c.int(0) == unix.CLOCK_REALTIME || c.int(0) == unix.CLOCK_REALTIME_COARSE {
			now = p.wall()
		}
		store(c.address(1), unix.NsecToTimespec(now))
	case unix.SYS_GETTIMEOFDAY:
		store(c.address(0), unix.NsecToTimeval(p.wall()/1000*1000))
	case unix.SYS_NANOSLEEP:
		duration := load[unix.Timespec](c.address(0))
		p.sleep(time.Duration(duration.Nano()))
	case unix.SYS_GETRANDOM:
		return c.setBytes(0, p.randomBytes(c.int(1))), 0
	case unix.SYS_GETRUSAGE:
		store(c.address(1), unix.Rusage{})
	case unix.SYS_PRLIMIT64:
		limit := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
		if c.int(1) == unix.RLIMIT_NOFILE {
			limit = unix.Rlimit{Cur: maxDescriptors, Max: maxDescriptors}
		}
		if !c.address(3).isNull() {
			store(c.address(3), limit)
		}
	default:
		return p.unsupportedCall(c)
	}
	return 0, 0
}
