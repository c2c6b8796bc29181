//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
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
	file   *file
	socket *socket
	poller poller
}

// descriptor returns the open descriptor with the given number, or nil.
func (p *process) descriptor(fd int) *descriptor {
	if i := fd - p.firstDescriptor; i >= 0 && i < len(p.descriptors) {
		return p.descriptors[i]
	}
	return nil
}

// install gives d the lowest free number.
func (p *process) install(d *descriptor) (int, unix.Errno) {
	i := slices.Index(p.descriptors, nil)
	if i < 0 {
		i = len(p.descriptors)
	}
	if uint64(i) >= min(p.limit(unix.RLIMIT_NOFILE).Cur, maxDescriptors) {
		return 0, unix.EMFILE
	}
	p.installAt(i, d)
	return p.firstDescriptor + i, 0
}

func (p *process) installAt(i int, d *descriptor) {
	for len(p.descriptors) <= i {
		p.descriptors = append(p.descriptors, nil)
	}
	p.descriptors[i] = d
}

// duplicateTo answers dup3.
func (p *process) duplicateTo(d *descriptor, c *caller.Call) (int, unix.Errno) {
	fd := c.Int(1)
	i := fd - p.firstDescriptor
	switch {
	case fd == c.Int(0):
		return 0, unix.EINVAL
	case fd < 0:
		return 0, unix.EBADF
	case fd <= unix.Stderr:
		p.host.Tracef("descriptor %d was redirected, but output still goes to this trace", fd)
		return fd, 0
	case i < 0 || i >= maxDescriptors:
		return 0, p.refuse(c, "the new descriptor must be a standard stream, or a number that this process got from the kernel")
	}
	if p.descriptor(fd) != nil {
		p.close(fd)
	}
	p.installAt(i, &descriptor{file: d.file, socket: d.socket})
	return fd, 0
}

// descriptorCall answers the calls whose first argument is a descriptor.
func (p *process) descriptorCall(c *caller.Call) (int, unix.Errno) {
	fd := c.Int(0)
	d := p.descriptor(fd)
	switch {
	case c.Number == unix.SYS_IOCTL:
		return 0, unix.ENOTTY
	case fd >= unix.Stdin && fd <= unix.Stderr:
		return p.standardStreamCall(c)
	case d == nil && (fd < 0 || fd >= p.firstDescriptor && fd < p.firstDescriptor+maxDescriptors):
		return 0, unix.EBADF
	case d == nil:
		p.unsupported("shared descriptor", "the file or connection was opened by another host, an earlier boot or the test's setup, "+
			"and is probably in a global variable")
		return 0, unix.EBADF
	case c.Number == unix.SYS_CLOSE:
		p.close(fd)
		return 0, 0
	case c.Number == unix.SYS_DUP:
		return p.install(&descriptor{file: d.file, socket: d.socket})
	case c.Number == unix.SYS_DUP3:
		return p.duplicateTo(d, c)
	case c.Number == unix.SYS_FCNTL:
		return p.control(d, c)
	case d.file != nil:
		return p.fileCall(d.file, c)
	case c.Number >= pollOpen:
		return d.poller.request(d.socket, c), 0
	}
	return p.socketCall(d.socket, c)
}

// standardStreamCall treats the standard streams as devices that stay open.
func (p *process) standardStreamCall(c *caller.Call) (int, unix.Errno) {
	d := &descriptor{file: &file{node: &inode{mode: unix.S_IFCHR | 0o666, links: 1, device: deviceOutput}, flags: unix.O_RDWR}}
	switch c.Number {
	case unix.SYS_FSYNC, unix.SYS_CLOSE:
		return 0, 0
	case unix.SYS_DUP:
		return p.install(d)
	case unix.SYS_DUP3:
		return p.duplicateTo(d, c)
	case unix.SYS_FCNTL:
		return p.control(d, c)
	}
	return p.fileCall(d.file, c)
}

func (p *process) close(fd int) {
	d := p.descriptor(fd)
	p.descriptors[fd-p.firstDescriptor] = nil
	duplicate := func(other *descriptor) bool { return other != nil && other.file == d.file && other.socket == d.socket }
	if d.file != nil {
		d.file.node.rangeLocks.release(nil) // as POSIX demands, whichever descriptor took them
	}
	switch {
	case slices.ContainsFunc(p.descriptors, duplicate):
	case d.socket != nil:
		p.closeSocket(d.socket)
	default:
		d.file.node.fileLocks.release(d.file)
		d.file.node.rangeLocks.release(d.file)
	}
}

// control answers fcntl.
func (p *process) control(d *descriptor, c *caller.Call) (int, unix.Errno) {
	switch c.Int(1) {
	case unix.F_DUPFD, unix.F_DUPFD_CLOEXEC:
		return p.install(&descriptor{file: d.file, socket: d.socket})
	case unix.F_GETFL:
		switch {
		case d.file != nil:
			return d.file.flags, 0
		case d.socket.nonblocking:
			return unix.O_RDWR | unix.O_NONBLOCK, 0
		}
		return unix.O_RDWR, 0
	case unix.F_SETFL:
		if d.file != nil {
			const settable = unix.O_APPEND | unix.O_NONBLOCK | unix.O_DIRECT | unix.O_NOATIME
			d.file.flags = d.file.flags&^settable | c.Int(2)&settable
		}
		if d.socket != nil {
			d.socket.nonblocking = c.Int(2)&unix.O_NONBLOCK != 0
		}
	case unix.F_GETFD, unix.F_SETFD, unix.F_SETPIPE_SZ:
	case unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW:
		if d.file == nil {
			return 0, unix.EINVAL
		}
		return 0, p.lockRange(d.file, c)
	default:
		return p.unsupportedCall(c)
	}
	return 0, 0
}
