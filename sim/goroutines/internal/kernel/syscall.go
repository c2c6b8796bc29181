//go:build linux && (amd64 || arm64)

package kernel

import (
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// dispatch passes nothing on to the real kernel, except changes of the program's address space.
func (p *process) dispatch(c *caller.Call) (int, unix.Errno) {
	if n, err, answered := p.oldCall(c); answered {
		return n, err
	}
	if poll.IsRequest(c.Number) {
		return p.descriptorCall(c)
	}
	switch c.Number {
	case unix.SYS_OPENAT, unix.SYS_NEWFSTATAT, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2,
		unix.SYS_LINKAT, unix.SYS_SYMLINKAT, unix.SYS_READLINKAT, unix.SYS_FCHMODAT, unix.SYS_FCHOWNAT, unix.SYS_UTIMENSAT,
		unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS, unix.SYS_STATX, unix.SYS_MKNODAT:
		return p.files.PathCall(c)
	case unix.SYS_GETCWD:
		return p.files.WorkingDirectory(c)
	case unix.SYS_SYNC:
		_ = p.files.Sync() // sync reports no error
		return 0, 0
	case unix.SYS_MMAP:
		return p.memory.mmap(c)
	case unix.SYS_MUNMAP, unix.SYS_MREMAP, unix.SYS_MPROTECT, unix.SYS_MSYNC, unix.SYS_MADVISE, unix.SYS_MINCORE:
		return p.memory.rangeCall(c)
	case unix.SYS_MLOCK, unix.SYS_MLOCK2, unix.SYS_MUNLOCK, unix.SYS_MLOCKALL, unix.SYS_MUNLOCKALL:
		return 0, 0
	case unix.SYS_GETXATTR, unix.SYS_LGETXATTR, unix.SYS_FGETXATTR, unix.SYS_SETXATTR, unix.SYS_LSETXATTR, unix.SYS_FSETXATTR,
		unix.SYS_LISTXATTR, unix.SYS_LLISTXATTR, unix.SYS_FLISTXATTR, unix.SYS_REMOVEXATTR, unix.SYS_LREMOVEXATTR, unix.SYS_FREMOVEXATTR:
		return 0, unix.EOPNOTSUPP // as on some file systems of Linux
	case unix.SYS_SENDFILE, unix.SYS_SPLICE, unix.SYS_COPY_FILE_RANGE:
		return 0, unix.EINVAL // the standard library then copies the bytes itself
	case unix.SYS_PIDFD_OPEN, unix.SYS_FCHMODAT2, unix.SYS_OPENAT2, unix.SYS_CLOSE_RANGE:
		return 0, unix.ENOSYS // their callers fall back to older calls
	case unix.SYS_READ, unix.SYS_READV, unix.SYS_PREAD64, unix.SYS_PREADV, unix.SYS_PREADV2,
		unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PWRITE64, unix.SYS_PWRITEV, unix.SYS_PWRITEV2,
		unix.SYS_CLOSE, unix.SYS_DUP, unix.SYS_DUP3, unix.SYS_FCNTL, unix.SYS_IOCTL, unix.SYS_FSTAT, unix.SYS_FSTATFS, unix.SYS_LSEEK,
		unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS, unix.SYS_SYNC_FILE_RANGE,
		unix.SYS_FADVISE64, unix.SYS_READAHEAD, unix.SYS_GETDENTS64, unix.SYS_FLOCK, unix.SYS_FCHMOD, unix.SYS_FCHOWN, unix.SYS_FCHDIR:
		return p.descriptorCall(c)
	case unix.SYS_SOCKET, unix.SYS_SOCKETPAIR, unix.SYS_PIPE2, unix.SYS_EVENTFD2, unix.SYS_EPOLL_CREATE1:
		return p.sockets.Open(c)
	case unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_CONNECT, unix.SYS_ACCEPT, unix.SYS_ACCEPT4, unix.SYS_SHUTDOWN,
		unix.SYS_GETSOCKNAME, unix.SYS_GETPEERNAME, unix.SYS_GETSOCKOPT, unix.SYS_SETSOCKOPT, unix.SYS_SENDTO,
		unix.SYS_RECVFROM, unix.SYS_SENDMSG, unix.SYS_RECVMSG, unix.SYS_SENDMMSG, unix.SYS_RECVMMSG:
		return p.socketCall(c)
	case unix.SYS_PPOLL:
		return p.poll(c.Address(0), c.Int(1), timespecTimeout(c.Address(2)))
	case unix.SYS_PSELECT6:
		return p.selectCall(c, timespecTimeout(c.Address(4)))
	case unix.SYS_EPOLL_CTL:
		return 0, p.descriptors.epollControl(c)
	case unix.SYS_EPOLL_PWAIT:
		return p.descriptors.epollWait(c, millisecondTimeout(c.Int(3)))
	case unix.SYS_EPOLL_PWAIT2:
		return p.descriptors.epollWait(c, timespecTimeout(c.Address(3)))
	case unix.SYS_CLOCK_GETTIME, unix.SYS_CLOCK_GETRES, unix.SYS_GETTIMEOFDAY, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP:
		p.clockCall(c)
		return 0, 0
	case unix.SYS_UNAME, unix.SYS_SYSINFO, unix.SYS_GETRANDOM, unix.SYS_GETRUSAGE, unix.SYS_TIMES, unix.SYS_SCHED_GETAFFINITY,
		unix.SYS_GETCPU:
		return p.machineCall(c)
	}
	return p.processCall(c)
}
