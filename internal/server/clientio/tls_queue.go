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
// Usually the oldest client goes first. But if the queue is longer than its clients wait, the node would
// then begin each handshake just before its client gives up, and none would succeed. So when the oldest
// client leaves, the next few turns go to the newest. A patient client is not starved, because nobody
// who has come after it can cause that.
type handshakeQueue struct {
	mutex sync.Mutex
	// taken is set while a handshake has its turn.
	taken bool
	// waiting holds a *queuedHandshake for each of the others, the oldest first.
	waiting list.List
	// newestTurns is how many of the next turns go to the newest.
	newestTurns int
}

// turnsAfterDeparture is how many turns go to the newest client after the oldest has left.
const turnsAfterDeparture = 16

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
	place := q.waiting.PushBack(own)
	q.mutex.Unlock()
	err := awaitInputEnd(socket)
	q.mutex.Lock()
	if own.hasTurn {
		return nil
	}
	if place == q.waiting.Front() {
		q.newestTurns = turnsAfterDeparture
	}
	q.waiting.Remove(place)
	return cmp.Or(err, io.EOF)
}

// passTurn gives the turn to the next handshake.
func (q *handshakeQueue) passTurn() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.waiting.Len() == 0 {
		q.taken = false
		q.newestTurns = 0
		return
	}
	place := q.waiting.Front()
	if q.newestTurns > 0 {
		q.newestTurns--
		place = q.waiting.Back()
	}
	next := q.waiting.Remove(place).(*queuedHandshake)
	next.hasTurn = true
	_ = next.socket.SetReadDeadline(time.Unix(1, 0)) // ends its wait, as does the closing that makes this fail
}
