//go:build linux && (amd64 || arm64)

package sockets

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

// This file has the sockets of the family AF_UNIX. A host has one process, so both ends of a
// connection belong to it.

func (k *Stack) openSocketPair(c *caller.Call) unix.Errno {
	kind, err := k.kindOf(c)
	if err != 0 {
		return err
	}
	if c.Int(0) != unix.AF_UNIX {
		return unix.EOPNOTSUPP
	}
	first, second := k.newSocket(kind, unix.AF_UNIX, c.Int(1)), k.newSocket(kind, unix.AF_UNIX, c.Int(1))
	join(first, second)
	return k.installPair(c.Address(3), first, second)
}

// join connects two sockets of one process.
func join(a, b *Socket) {
	a.connected, b.connected = true, true
	if a.isDatagram() {
		a.datagrams.peer, b.datagrams.peer = b, a
	} else {
		a.stream.peer, b.stream.peer = b, a
	}
}

// bindUnix gives s a name. A path becomes a file, which stays when the socket or its process is
// gone, and keeps others from binding to that path.
func (k *Stack) bindUnix(s *Socket, name string) unix.Errno {
	if name == "" {
		k.lastAutomaticName++
		name = fmt.Sprintf("\x00%05x", k.lastAutomaticName)
	}
	if isAbstract(name) {
		if _, err := k.findUnix(s.kind, name); err == 0 {
			return unix.EADDRINUSE
		}
	} else {
		inode, err := k.files.CreateSocket(name)
		if err != 0 {
			return err
		}
		s.inode = inode
	}
	s.local.name, s.bound = name, true
	k.bound = append(k.bound, s)
	return 0
}

// findUnix returns the socket of a kind that is bound to a name.
func (k *Stack) findUnix(kind socketKind, name string) (*Socket, unix.Errno) {
	matches := func(s *Socket) bool { return s.kind == kind && s.local.name == name }
	if !isAbstract(name) {
		inode, err := k.files.InodeAt(name)
		if err != 0 {
			return nil, err
		}
		matches = func(s *Socket) bool { return s.inode == inode }
	}
	i := slices.IndexFunc(k.bound, matches)
	switch {
	case i < 0:
		return nil, unix.ECONNREFUSED
	case k.bound[i].kind != kind:
		return nil, unix.EPROTOTYPE
	}
	return k.bound[i], 0
}

func (k *Stack) connectUnix(s *Socket, name string) unix.Errno {
	target, err := k.findUnix(s.kind, name)
	switch {
	case err != 0:
		return err
	case s.isDatagram():
		s.connected, s.datagrams.peer = true, target
	case target.listening:
		join(s, k.admit(target, target.local, s.local))
	default:
		return unix.ECONNREFUSED
	}
	s.remote = target.local
	return 0
}

// sendUnixDatagram never drops a datagram: the sender waits until the receiver has room.
func (k *Stack) sendUnixDatagram(s *Socket, data []byte, to *socketAddress) (err unix.Errno) {
	target := s.datagrams.peer
	if to != nil {
		if target, err = k.findUnix(s.kind, to.name); err != 0 {
			return err
		}
	}
	switch {
	case target == nil:
		return unix.ENOTCONN
	case len(data) > s.sendBuffer:
		return unix.EMSGSIZE
	case target.closed:
		s.connected, s.datagrams.peer = false, nil
		return unix.ECONNREFUSED
	case target.connected && target.datagrams.peer != s:
		return unix.EPERM
	case target.isFull():
		target.datagrams.addSender(s)
		return unix.EAGAIN
	}
	target.enqueue(datagram{data: slices.Clone(data), from: s.local})
	return 0
}

// closeLocalStream tells the other end of a pipe or Unix socket that s is closed.
func (s *Socket) closeLocalStream() {
	peer := s.stream.peer
	peer.stream.receivedEnd, peer.stream.sentEnd = true, true
	if s.family == unix.AF_UNIX && s.resetsOnClose() {
		peer.failure = unix.ECONNRESET
	}
	peer.source.Notify(poll.AnyEvent)
}
