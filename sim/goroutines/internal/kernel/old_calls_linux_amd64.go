package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// An argument is a constant, or comes from the older call.
type argument struct {
	position int // in the older call, from 1; 0 for a constant
	value    int
}

var (
	first, second, third = argument{position: 1}, argument{position: 2}, argument{position: 3}

	workingDirectory = argument{value: unix.AT_FDCWD}
	createEmpty      = argument{value: unix.O_CREAT | unix.O_WRONLY | unix.O_TRUNC}
	noFollow         = argument{value: unix.AT_SYMLINK_NOFOLLOW}
)

// successors maps the calls that only amd64 has to those that replaced them. Translated C libraries
// make them. Arguments that are not listed are 0.
var successors = map[uintptr]struct {
	number uintptr
	args   []argument
}{
	unix.SYS_ACCESS:       {unix.SYS_FACCESSAT, []argument{workingDirectory, first, second}},
	unix.SYS_CHMOD:        {unix.SYS_FCHMODAT, []argument{workingDirectory, first, second}},
	unix.SYS_CHOWN:        {unix.SYS_FCHOWNAT, []argument{workingDirectory, first, second, third}},
	unix.SYS_CREAT:        {unix.SYS_OPENAT, []argument{workingDirectory, first, createEmpty, second}},
	unix.SYS_DUP2:         {unix.SYS_DUP3, []argument{first, second}},
	unix.SYS_EPOLL_CREATE: {unix.SYS_EPOLL_CREATE1, nil},
	unix.SYS_EPOLL_WAIT:   {unix.SYS_EPOLL_PWAIT, []argument{first, second, third, {position: 4}}},
	unix.SYS_EVENTFD:      {unix.SYS_EVENTFD2, []argument{first}},
	unix.SYS_GETPGRP:      {unix.SYS_GETPGID, nil},
	unix.SYS_LCHOWN:       {unix.SYS_FCHOWNAT, []argument{workingDirectory, first, second, third, noFollow}},
	unix.SYS_LINK:         {unix.SYS_LINKAT, []argument{workingDirectory, first, workingDirectory, second}},
	unix.SYS_LSTAT:        {unix.SYS_NEWFSTATAT, []argument{workingDirectory, first, second, noFollow}},
	unix.SYS_MKDIR:        {unix.SYS_MKDIRAT, []argument{workingDirectory, first, second}},
	unix.SYS_MKNOD:        {unix.SYS_MKNODAT, []argument{workingDirectory, first, second, third}},
	unix.SYS_OPEN:         {unix.SYS_OPENAT, []argument{workingDirectory, first, second, third}},
	unix.SYS_PIPE:         {unix.SYS_PIPE2, []argument{first}},
	unix.SYS_READLINK:     {unix.SYS_READLINKAT, []argument{workingDirectory, first, second, third}},
	unix.SYS_RENAME:       {unix.SYS_RENAMEAT, []argument{workingDirectory, first, workingDirectory, second}},
	unix.SYS_RMDIR:        {unix.SYS_UNLINKAT, []argument{workingDirectory, first, {value: unix.AT_REMOVEDIR}}},
	unix.SYS_STAT:         {unix.SYS_NEWFSTATAT, []argument{workingDirectory, first, second}},
	unix.SYS_SYMLINK:      {unix.SYS_SYMLINKAT, []argument{first, workingDirectory, second}},
	unix.SYS_UNLINK:       {unix.SYS_UNLINKAT, []argument{workingDirectory, first}},
}

// oldCall answers a call that only amd64 has. If it returns false, it may have rewritten c as a
// newer call.
func (p *process) oldCall(c *caller.Call) (n int, err unix.Errno, answered bool) {
	switch c.Number {
	case unix.SYS_TIME:
		now := p.Wall() / 1e9
		if !c.Address(0).IsNull() {
			caller.Store(c.Address(0), now)
		}
		return int(now), 0, true
	case unix.SYS_UTIME, unix.SYS_UTIMES:
		return 0, p.files.SetModified(c.Text(0), modificationTime(c)), true
	case unix.SYS_POLL:
		n, err = p.poll(c.Address(0), c.Int(1), millisecondTimeout(c.Int(2)))
		return n, err, true
	case unix.SYS_SELECT:
		n, err = p.selectCall(c, timevalTimeout(c.Address(4)))
		return n, err, true
	case unix.SYS_DUP2:
		if fd := c.Int(0); fd == c.Int(1) && p.descriptors.isOpen(fd) {
			return fd, 0, true // dup3 refuses this
		}
	}
	successor, found := successors[c.Number]
	if !found {
		return 0, 0, false
	}
	old := *c
	c.Number = successor.number
	clear(c.Args[:])
	clear(c.OnStack[:])
	for i, a := range successor.args {
		c.Args[i] = uintptr(a.value)
		if a.position > 0 {
			c.Args[i], c.OnStack[i] = old.Args[a.position-1], old.OnStack[a.position-1]
		}
	}
	return 0, 0, false
}

func timevalTimeout(at caller.Address) time.Duration {
	if at.IsNull() {
		return poll.NoTimeout
	}
	timeout := caller.Load[unix.Timeval](at)
	return time.Duration(timeout.Nano())
}

// modificationTime returns the time that utime or utimes sets.
func modificationTime(c *caller.Call) unix.Timespec {
	switch {
	case c.Address(1).IsNull():
		return unix.Timespec{Nsec: unix.UTIME_NOW}
	case c.Number == unix.SYS_UTIME:
		return unix.Timespec{Sec: caller.Load[unix.Utimbuf](c.Address(1)).Modtime}
	}
	times := caller.Load[[2]unix.Timeval](c.Address(1))
	return unix.NsecToTimespec(times[1].Nano())
}

// oldCallNames has the other calls that only amd64 has.
var oldCallNames = map[uintptr]string{
	unix.SYS_ALARM: "alarm", unix.SYS_ARCH_PRCTL: "arch_prctl",
	unix.SYS_FORK: "fork", unix.SYS_FUTIMESAT: "futimesat", unix.SYS_GETDENTS: "getdents",
	unix.SYS_INOTIFY_INIT: "inotify_init", unix.SYS_IOPERM: "ioperm", unix.SYS_IOPL: "iopl", unix.SYS_PAUSE: "pause",
	unix.SYS_SIGNALFD: "signalfd", unix.SYS_USTAT: "ustat", unix.SYS_VFORK: "vfork",
}
