package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/ember-cluster/ember/core/resp"
	"golang.org/x/sys/unix"
)

// ok is both the primary's reply and the replica's acknowledgement.
const ok = "+OK\r\n"

// node is the primary or the replica. The replica's only client is the primary.
type node struct {
	epoll, listener, log int
	replica              int // a socket, or -1 on the replica
	clients              map[int]*client
	waiting              []batch // sent to the replica and not yet acknowledged, oldest first
	acknowledged         int     // requests of waiting that the replica has acknowledged
	scratch              []byte
}

type client struct {
	socket int // -1 once closed
	parser resp.Parser
	input  []byte // an incomplete request
}

// batch is the requests that one read from a client completed.
type batch struct {
	client   *client
	requests int
}

// serve runs a node until an error occurs. replica is the replica's port, or 0 on the replica.
func serve(host [4]byte, port, replica int, log string) (err error) {
	n := &node{replica: -1, clients: map[int]*client{}, scratch: make([]byte, 4096)}
	if n.log, err = unix.Open(log, unix.O_WRONLY|unix.O_CREAT|unix.O_APPEND, 0o666); err != nil {
		return fmt.Errorf("open %s: %w", log, err)
	}
	if n.epoll, err = unix.EpollCreate1(0); err != nil {
		return err
	}
	if replica != 0 {
		if n.replica, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0); err != nil {
			return err
		}
		if err := errors.Join(unix.Connect(n.replica, &unix.SockaddrInet4{Addr: host, Port: replica}), n.watch(n.replica)); err != nil {
			return fmt.Errorf("connect to the replica: %w", err)
		}
	}
	if n.listener, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0); err != nil {
		return err
	}
	if err := errors.Join(
		unix.SetsockoptInt(n.listener, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(n.listener, &unix.SockaddrInet4{Addr: host, Port: port}),
		unix.Listen(n.listener, unix.SOMAXCONN),
		n.watch(n.listener)); err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	return n.loop()
}

// watch adds a socket to the epoll set and turns off Nagle's algorithm.
func (n *node) watch(socket int) error {
	return errors.Join(
		unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.EpollCtl(n.epoll, unix.EPOLL_CTL_ADD, socket, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(socket)}))
}

func (n *node) loop() error {
	events := make([]unix.EpollEvent, 64)
	for {
		const forever = ^uintptr(0)
		count, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(n.epoll),
			uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), forever, 0, 0)
		if errno == unix.EINTR {
			continue
		}
		if errno != 0 {
			return errno
		}
		for _, event := range events[:count] {
			var err error
			switch socket := int(event.Fd); socket {
			case n.listener:
				err = n.accept()
			case n.replica:
				err = n.readAcks()
			default:
				err = n.readRequests(n.clients[socket])
			}
			if err != nil {
				return err
			}
		}
	}
}

func (n *node) accept() error {
	socket, _, err := unix.Accept(n.listener)
	if err != nil {
		return err
	}
	n.clients[socket] = &client{socket: socket}
	return n.watch(socket)
}

// readRequests reads from a client, and replicates and logs its complete requests.
func (n *node) readRequests(c *client) error {
	c.input = slices.Grow(c.input, 16<<10)
	size, err := transfer(unix.SYS_READ, c.socket, c.input[len(c.input):cap(c.input)])
	c.input = c.input[:len(c.input)+size]
	end, requests := 0, 0
	for err == nil && size > 0 && end < len(c.input) {
		var arguments [][]byte
		arguments, size, err = c.parser.Next(c.input[end:])
		end += size
		requests += min(len(arguments), 1)
	}
	if err != nil {
		socket := c.socket
		c.socket = -1
		delete(n.clients, socket)
		return unix.Close(socket)
	}
	if n.replica >= 0 {
		// Send first, so that both nodes append at the same time.
		if err := write(n.replica, c.input[:end]); err != nil {
			return fmt.Errorf("send to the replica: %w", err)
		}
	}
	if err := write(n.log, c.input[:end]); err != nil {
		return fmt.Errorf("append to the log: %w", err)
	}
	c.input = append(c.input[:0], c.input[end:]...)
	if n.replica >= 0 {
		n.waiting = append(n.waiting, batch{c, requests})
	} else {
		n.reply(batch{c, requests})
	}
	return nil
}

// readAcks reads from the replica, and replies to the batches that it has acknowledged.
func (n *node) readAcks() error {
	size, err := transfer(unix.SYS_READ, n.replica, n.scratch)
	if err != nil {
		return fmt.Errorf("read from the replica: %w", err)
	}
	n.acknowledged += bytes.Count(n.scratch[:size], []byte{'\n'})
	done := 0
	for ; done < len(n.waiting) && n.waiting[done].requests <= n.acknowledged; done++ {
		n.acknowledged -= n.waiting[done].requests
		n.reply(n.waiting[done])
	}
	n.waiting = slices.Delete(n.waiting, 0, done)
	return nil
}

func (n *node) reply(b batch) {
	replies := n.scratch[:0]
	for range b.requests {
		replies = append(replies, ok...)
	}
	// If the client has gone, the next read fails and closes its socket.
	_ = write(b.client.socket, replies)
}

func write(descriptor int, data []byte) error {
	for len(data) > 0 {
		size, err := transfer(unix.SYS_WRITE, descriptor, data)
		if err != nil {
			return err
		}
		data = data[size:]
	}
	return nil
}

// transfer calls read or write once. The buffer must not be empty.
func transfer(call uintptr, descriptor int, buffer []byte) (int, error) {
	size, _, errno := unix.RawSyscall(call, uintptr(descriptor), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)))
	switch {
	case errno != 0:
		return 0, errno
	case size == 0:
		return 0, io.EOF
	}
	return int(size), nil
}
