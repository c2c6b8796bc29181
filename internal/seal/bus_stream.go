package seal

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/transport"
)

// A busStream is the state of one stream of the inner bus.
type busStream struct {
	stream  *Stream
	inbound bool
	// plain is set for a plaintext stream.
	plain bool
	peer  transport.Address
	// handshaking is set until the peer has confirmed. opened is set once the stream has been
	// reported to the receiver, which happens later.
	handshaking, opened bool
	// waiting holds the bytes to send once the stream is confirmed.
	waiting []byte
	// closing is set once this side has closed the stream, and closed once the inner bus has been
	// told to close it.
	closing, closed bool
	// reason is why the stream was aborted, or nil.
	reason error
	// cancel stops the handshake timer.
	cancel func()
}

// OpenStream implements transport.Bus.
func (b *Bus) OpenStream(to transport.Address) transport.StreamID {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	id := b.inner.OpenStream(to)
	if id != 0 {
		b.add(id, &busStream{peer: to, plain: b.mode == Accept})
	}
	return id
}

// add starts tracking a stream. The caller must hold the mutex, as for all the helpers below that
// do not lock it themselves.
func (b *Bus) add(id transport.StreamID, l *busStream) {
	l.handshaking = true
	l.cancel = b.options.After(b.options.HandshakeTimeout, func() { b.expire(id) })
	b.streams[id] = l
	index, _ := slices.BinarySearch(b.order, id)
	b.order = slices.Insert(b.order, index, id)
	if l.inbound {
		l.stream = AcceptStream(b.ring, b.name, b.options.Random)
		b.handshaking = append(b.handshaking, id)
	}
}

// remove stops tracking a stream.
func (b *Bus) remove(id transport.StreamID, l *busStream) {
	l.cancel()
	delete(b.streams, id)
	index, _ := slices.BinarySearch(b.order, id)
	b.order = slices.Delete(b.order, index, index+1)
	b.endHandshake(id)
}

func (b *Bus) endHandshake(id transport.StreamID) {
	if index := slices.Index(b.handshaking, id); index >= 0 {
		b.handshaking = slices.Delete(b.handshaking, index, index+1)
	}
}

// expire aborts a handshake that has timed out. It locks the mutex.
func (b *Bus) expire(id transport.StreamID) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if l := b.streams[id]; l != nil && l.handshaking {
		b.abort(id, l, refuse(HandshakeTimeout))
	}
}

// abort counts a rejection and closes the stream.
func (b *Bus) abort(id transport.StreamID, l *busStream, refusal error) {
	b.count(refusal)
	b.close(id, l, refusal)
}

func (b *Bus) close(id transport.StreamID, l *busStream, reason error) {
	if l.closed {
		return
	}
	l.closing, l.closed, l.handshaking, l.reason, l.waiting = true, true, false, reason, nil
	b.endHandshake(id)
	b.inner.CloseStream(id)
}

// SendStream implements transport.Bus.
func (b *Bus) SendStream(id transport.StreamID, data []byte) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	l := b.streams[id]
	switch {
	case l == nil || l.closing:
	case !l.handshaking:
		b.send(id, l, data)
	case len(l.waiting)+len(data) > maxUnsealed:
		b.close(id, l, transport.ErrTooSlow)
	default:
		l.waiting = append(l.waiting, data...)
	}
}

// send sends bytes on a confirmed or plaintext stream.
func (b *Bus) send(id transport.StreamID, l *busStream, data []byte) {
	if l.plain {
		b.inner.SendStream(id, data)
		return
	}
	for piece := range slices.Chunk(data, maxSealedAtOnce) {
		b.sealed = l.stream.Seal(b.sealed[:0], piece)
		b.inner.SendStream(id, b.sealed)
	}
}

// maxSealedAtOnce bounds the buffer for sealed bytes, so that the bus can keep it.
const maxSealedAtOnce = 16 * maxContent

// CloseStream implements transport.Bus. Bytes queued during the handshake are sent first.
func (b *Bus) CloseStream(id transport.StreamID) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	l := b.streams[id]
	if l == nil || l.closing {
		return
	}
	l.closing = true
	if !l.handshaking || len(l.waiting) == 0 {
		b.finish(id, l)
	}
}

// finish sends the end record and closes the stream.
func (b *Bus) finish(id transport.StreamID, l *busStream) {
	if !l.handshaking && !l.plain {
		b.inner.SendStream(id, l.stream.End(nil))
	}
	b.close(id, l, nil)
}

// StreamOpened implements transport.Receiver. It starts the handshake.
func (r innerReceiver) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	if r.beginHandshake(id, peer, inbound) {
		r.receiver.StreamOpened(id, peer, inbound)
	}
}

// beginHandshake starts a stream's handshake. It reports whether the stream is already open, as an
// outbound plaintext stream is.
func (b *Bus) beginHandshake(id transport.StreamID, peer transport.Address, inbound bool) (isOpen bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if inbound {
		if len(b.handshaking) == b.options.MaxHandshakes {
			oldest := b.handshaking[0]
			b.abort(oldest, b.streams[oldest], refuse(HandshakesTooMany))
		}
		b.add(id, &busStream{peer: peer, inbound: true})
		return false
	}
	l := b.streams[id]
	switch {
	case l == nil || l.closed:
		return false
	case l.plain:
		l.opened = !l.closing
		b.confirm(id, l)
		return l.opened
	}
	var opening []byte
	l.stream, opening = OpenStream(b.ring, b.name, b.options.Random)
	b.inner.SendStream(id, opening)
	return false
}

// StreamData implements transport.Receiver.
func (r innerReceiver) StreamData(id transport.StreamID, data []byte) {
	l, received, isNew := r.openData(id, data)
	if l == nil {
		return
	}
	if isNew {
		r.receiver.StreamOpened(id, l.peer, l.inbound)
	}
	if len(received) > 0 && r.isOpen(l) {
		r.receiver.StreamData(id, received)
	}
}

// isOpen reports whether the receiver still wants a stream's data. It may have closed the stream in
// StreamOpened.
func (b *Bus) isOpen(l *busStream) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return !l.closing || l.reason != nil
}

// openData decrypts bytes received on a stream. isNew is set if the stream has yet to be reported
// to the receiver, and l is nil if there is nothing to report. received stays valid during the
// current innerReceiver call.
func (b *Bus) openData(id transport.StreamID, data []byte) (l *busStream, received []byte, isNew bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	l = b.streams[id]
	if l == nil || l.closed {
		return nil, nil, false
	}
	if l.plain {
		return l, data, false
	}
	r, err := l.stream.Receive(data)
	if l.inbound && b.acceptPlain(err) {
		l.plain, l.opened = true, true
		b.confirm(id, l)
		return l, l.stream.Unread(), true
	}
	if len(r.Send) > 0 {
		b.inner.SendStream(id, r.Send)
	}
	wasClosing := l.closing
	if r.Confirmed {
		b.confirm(id, l)
	}
	if err != nil {
		b.abort(id, l, err)
	}
	if wasClosing || !l.opened && !r.Confirmed {
		return nil, nil, false
	}
	isNew, l.opened = !l.opened, true
	return l, r.Data, isNew
}

// confirm ends the handshake and sends the queued bytes.
func (b *Bus) confirm(id transport.StreamID, l *busStream) {
	l.handshaking = false
	l.cancel()
	b.endHandshake(id)
	if len(l.waiting) > 0 {
		b.send(id, l, l.waiting)
		l.waiting = nil
	}
	if l.closing {
		b.finish(id, l)
	}
}

// StreamClosed implements transport.Receiver.
func (r innerReceiver) StreamClosed(id transport.StreamID, reason error) {
	if notify, reason := r.endStream(id, reason); notify {
		r.receiver.StreamClosed(id, reason)
	}
}

// endStream removes a stream. It returns whether the receiver must be notified, and with which
// reason.
func (b *Bus) endStream(id transport.StreamID, reason error) (notify bool, why error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	l := b.streams[id]
	if l == nil {
		return false, nil
	}
	b.remove(id, l)
	switch {
	case l.reason != nil:
		reason = closeReason(l.reason)
	case reason == nil && !l.plain && !l.closed && (l.stream == nil || !l.stream.Ended()):
		reason = fmt.Errorf("%w: %w", truncationReason(l), refuse(Truncated))
		b.counters[Truncated]++
	}
	return l.opened || !l.inbound, reason
}

// truncationReason returns the transport error for a stream that closed without an end record.
func truncationReason(l *busStream) error {
	if l.handshaking {
		return transport.ErrRefused
	}
	return transport.ErrReset
}

// closeReason wraps a rejection in the matching error of package transport.
func closeReason(reason error) error {
	refusal, ok := reason.(*Error)
	switch {
	case !ok:
		return reason
	case refusal.Kind == HandshakeTimeout:
		return fmt.Errorf("%w: %w", transport.ErrTimeout, reason)
	}
	return fmt.Errorf("%w: %w", transport.ErrReset, reason)
}
