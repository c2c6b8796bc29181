//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// duplicateTo answers dup3.
func (p *process) duplicateTo(d *descriptor, c *caller.Call) (int, unix.Errno) {
	fd := c.Int(1)
	switch {
	case fd == c.Int(0):
		return 0, unix.EINVAL
	case fd < 0:
		return 0, unix.EBADF
	case fd <= unix.Stderr:
		p.host.Tracef("descriptor %d was redirected, but output still goes to this trace", fd)
		return fd, 0
	case !p.descriptors.owns(fd):
		return 0, p.Refuse(c.Number, "the new descriptor must be a standard stream, or a number that this process got from the kernel")
	}
	if p.descriptors.get(fd) != nil {
		p.descriptors.Close(fd)
	}
	p.descriptors.installAt(fd, &descriptor{file: d.file, socket: d.socket})
	return fd, 0
}

// descriptorCall answers the calls whose first argument is a descriptor.
func (p *process) descriptorCall(c *caller.Call) (int, unix.Errno) {
	fd := c.Int(0)
	d := p.descriptors.get(fd)
	switch {
	case c.Number == unix.SYS_IOCTL && d != nil && d.socket != nil:
		return 0, d.socket.Ioctl(c)
	case c.Number == unix.SYS_IOCTL:
		return 0, unix.ENOTTY
	case c.Number == emberabi.PollOpen && (isStandardStream(fd) || d != nil && d.file != nil):
		return 0, unix.EPERM // as for a real file
	case isStandardStream(fd):
		return p.standardStreamCall(c)
	case d == nil && (fd < 0 || p.descriptors.owns(fd)):
		return 0, unix.EBADF
	case d == nil && c.Number == unix.SYS_WRITE && slices.Contains(p.kernel.nulls, fd):
		return c.Int(2), 0
	case d == nil:
		p.Unsupported("shared descriptor", "the file or connection was opened by another host, an earlier boot or the test's setup, "+
			"and is probably in a global variable")
		return 0, unix.EBADF
	case c.Number == unix.SYS_CLOSE:
		p.descriptors.Close(fd)
		return 0, 0
	case c.Number == unix.SYS_DUP:
		return p.descriptors.install(&descriptor{file: d.file, socket: d.socket})
	case c.Number == unix.SYS_DUP3:
		return p.duplicateTo(d, c)
	case c.Number == unix.SYS_FCNTL:
		return p.control(d, c)
	case d.file != nil:
		return p.files.FileCall(d.file, c)
	case poll.IsRequest(c.Number):
		return d.poller.Request(d.socket.Source(), c), 0
	}
	return p.sockets.Call(d.socket, c)
}

// socketCall answers the calls that are valid only for a socket proper.
func (p *process) socketCall(c *caller.Call) (int, unix.Errno) {
	d := p.descriptors.get(c.Int(0))
	if isSocket := d != nil && d.socket != nil && d.socket.HasFamily(); !isSocket && p.descriptors.isOpen(c.Int(0)) {
		return 0, unix.ENOTSOCK
	}
	return p.descriptorCall(c)
}

// standardStreamCall treats the standard streams as devices that stay open.
func (p *process) standardStreamCall(c *caller.Call) (int, unix.Errno) {
	d := &descriptor{file: files.StandardStream()}
	switch c.Number {
	case unix.SYS_FSYNC, unix.SYS_CLOSE:
		return 0, 0
	case unix.SYS_DUP:
		return p.descriptors.install(d)
	case unix.SYS_DUP3:
		return p.duplicateTo(d, c)
	case unix.SYS_FCNTL:
		return p.control(d, c)
	case unix.SYS_FSTAT:
		// Under go test the output is a pipe. Programs take a device for a terminal, and print colors.
		if p.kernel.options.Tests != nil && c.Int(0) != unix.Stdin {
			caller.Store(c.Address(1), unix.Stat_t{Mode: unix.S_IFIFO | 0o600, Nlink: 1})
			return 0, 0
		}
	}
	return p.files.FileCall(d.file, c)
}

// control answers fcntl.
func (p *process) control(d *descriptor, c *caller.Call) (int, unix.Errno) {
	if d.file != nil {
		if n, err, known := p.files.Control(d.file, c); known {
			return n, err
		}
	} else if n, err, known := d.socket.Control(c); known {
		return n, err
	}
	switch c.Int(1) {
	case unix.F_DUPFD, unix.F_DUPFD_CLOEXEC:
		return p.descriptors.install(&descriptor{file: d.file, socket: d.socket})
	case unix.F_GETFD, unix.F_SETFD, unix.F_SETPIPE_SZ:
	default:
		return 0, p.UnsupportedCall(c.Number)
	}
	return 0, 0
}
