package udp

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
)

// wire is what crypto/tls reads and writes: a connection, or memory once a poller has the socket.
type wire struct {
	net.Conn
	// in is read before the connection. At first it has the bytes that showed that the peer uses TLS.
	in []byte
	// inMemory is set once the connection is no longer used, and ended when no input can follow.
	inMemory bool
	ended    atomic.Bool

	// mutex guards the output, because reading can add an alert to it.
	mutex sync.Mutex
	// out is the output in memory, and taken the buffer that takeOutput has returned last.
	out, taken []byte
}

func (w *wire) Read(buffer []byte) (int, error) {
	switch {
	case len(w.in) > 0:
		n := copy(buffer, w.in)
		w.in = w.in[n:]
		return n, nil
	case !w.inMemory:
		return w.Conn.Read(buffer)
	case w.ended.Load():
		return 0, io.EOF
	}
	// After a timeout, crypto/tls keeps an incomplete record and can be called again.
	return 0, os.ErrDeadlineExceeded
}

func (w *wire) Write(records []byte) (int, error) {
	if !w.inMemory {
		return w.Conn.Write(records)
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.out = append(w.out, records...)
	return len(records), nil
}

// takeOutput returns what was written since its last call. That is valid until the next.
func (w *wire) takeOutput() []byte {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.out, w.taken = w.taken[:0], w.out
	return w.taken
}
