package clientio

import (
	"maps"
	"net"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// watchedStreams are the sockets of the cluster bus that the loop reads. The bus's goroutines add
// and remove them.
type watchedStreams struct {
	mutex sync.Mutex
	// read holds each socket's function, by descriptor. An event that is left over from an earlier
	// socket with the same descriptor only causes a read that finds nothing.
	read map[int32]func()
	// closed is set when the poller is about to be closed.
	closed bool
}

// Watch implements StreamPoller.
func (d *epollDriver) Watch(socket int, read func()) (stop func(), err error) {
	w := &d.streams
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.closed {
		return nil, net.ErrClosed
	}
	if err := d.poller.watch(socket, watchedStream, int32(socket), unix.EPOLLIN); err != nil {
		return nil, err
	}
	w.read[int32(socket)] = read
	return func() {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		delete(w.read, int32(socket))
		if !w.closed {
			d.poller.unwatch(socket)
		}
	}, nil
}

// ReadStreams implements StreamPoller.
func (d *epollDriver) ReadStreams() {
	d.streams.mutex.Lock()
	all := slices.Collect(maps.Values(d.streams.read))
	d.streams.mutex.Unlock()
	for _, read := range all {
		read()
	}
}

// ready handles a socket that has input or has failed.
func (w *watchedStreams) ready(socket int32) {
	w.mutex.Lock()
	read := w.read[socket]
	w.mutex.Unlock()
	if read != nil {
		read()
	}
}

func (w *watchedStreams) close() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.closed = true
}
