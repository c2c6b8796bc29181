package clientio

import (
	"cmp"
	"container/list"
	"io"
	"net"
	"sync"
	"time"
)

// handshakeQueue lets one new handshake at a time proceed. A client that leaves meanwhile leaves the
// queue at once, so that it no longer counts toward maxclients.
//
// The newest client goes first. In order of arrival, an overloaded node would begin each handshake
// just before its client gives up, and none would succeed.
type handshakeQueue struct {
	mutex sync.Mutex
	// taken is set while a handshake has its turn.
	taken bool
	// waiting holds a *queuedHandshake for each of the others, the newest first.
	waiting list.List
}

type queuedHandshake struct {
	socket  *net.TCPConn
	hasTurn bool
}

// awaitTurn waits until the caller has the turn, which it must pass on. It returns an error instead if
// the client leaves or the socket is closed first. It changes the socket's read deadline.
func (q *handshakeQueue) awaitTurn(socket *net.TCPConn) error {
	if err := socket.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	own := &queuedHandshake{socket: socket}
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if !q.taken {
		q.taken = true
		return nil
	}
	place := q.waiting.PushFront(own)
	q.mutex.Unlock()
	err := awaitInputEnd(socket)
	q.mutex.Lock()
	if own.hasTurn {
		return nil
	}
	q.waiting.Remove(place)
	return cmp.Or(err, io.EOF)
}

// passTurn gives the turn to the newest handshake.
func (q *handshakeQueue) passTurn() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.waiting.Len() == 0 {
		q.taken = false
		return
	}
	next := q.waiting.Remove(q.waiting.Front()).(*queuedHandshake)
	next.hasTurn = true
	_ = next.socket.SetReadDeadline(time.Unix(1, 0)) // ends its wait, as does the closing that makes this fail
}
