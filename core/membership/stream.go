package membership

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// streamTable holds the open bus streams. There are few, so a sorted slice is enough.
type streamTable struct {
	at       *step.Current
	options  *Options
	counters *Counters

	// open is sorted by ID, which makes iteration deterministic.
	open []*busStream
	// lastOpened is the ID of the newest outbound stream.
	lastOpened step.StreamID
	// nextIdleCheck is the earliest time at which a stream can reach its idle timeout.
	nextIdleCheck time.Duration
}

// busStream is one stream between this node and a peer.
type busStream struct {
	id step.StreamID
	// peer is the node at the other end. For an inbound stream it is zero until the first message.
	peer wire.NodeID
	// partial holds the start of an incomplete frame. It is shorter than the largest frame.
	partial []byte
	// remote is the address dialed, or the source address of an inbound stream.
	remote netip.AddrPort
	// boot is the boot number in the peer's messages on this stream, or 0 before the first.
	boot uint64
	// dialedBoot is the peer's latest known boot when this node opened the stream.
	dialedBoot uint64
	// active is when the last message was sent or received.
	active time.Duration
	// sent is the value of Counters.FramesSent after the last frame sent here, or 0.
	sent uint64
	// heard is the value of Counters.FramesReceived after the last frame received here, or 0. Raft's
	// do not count, because it may use another stream than the other messages; see sendUnordered.
	heard uint64
	// stale is set if the peer may not receive on it. A stale stream is still read, but Send no
	// longer uses it.
	stale bool
	// doubted is set if a partition may have cut it; see doubtStreams.
	doubted bool
	// apart is set if it carries only the messages of SendApart and their replies.
	apart bool
	// created is when it was opened, and createdWall the same in Unix milliseconds.
	created     time.Duration
	createdWall int64
}

// isUsable reports whether Send may use the stream for a peer, given that it must have been active since a time.
func (s *busStream) isUsable(peer wire.NodeID, since time.Duration) bool {
	return s.peer == peer && !s.stale && !s.apart && s.active >= since
}

func (t *streamTable) find(id step.StreamID) (int, bool) {
	return slices.BinarySearchFunc(t.open, id, func(s *busStream, id step.StreamID) int {
		return cmp.Compare(s.id, id)
	})
}

func (t *streamTable) get(id step.StreamID) *busStream {
	if i, ok := t.find(id); ok {
		return t.open[i]
	}
	return nil
}

func (t *streamTable) add(s *busStream) {
	i, taken := t.find(s.id)
	if taken {
		panic("membership: a stream number is used twice")
	}
	t.open = slices.Insert(t.open, i, s)
}

func (t *streamTable) remove(id step.StreamID) {
	if i, ok := t.find(id); ok {
		t.open = slices.Delete(t.open, i, i+1)
	}
}

// toPeer returns an inbound or outbound stream to the peer that has been active since the given
// time, or nil. It prefers the one that was sent on last, so that messages stay in order.
func (t *streamTable) toPeer(peer wire.NodeID, since time.Duration) (last *busStream) {
	for _, s := range t.open {
		if s.isUsable(peer, since) && (last == nil || s.sent > last.sent) {
			last = s
		}
	}
	return last
}

// StreamOpened handles a new inbound stream.
func (n *Node) StreamOpened(id step.StreamID, peer netip.AddrPort) {
	if id&step.InboundStream == 0 {
		panic("membership: an inbound stream's ID lacks step.InboundStream")
	}
	if len(n.streams.open) >= n.options.Streams {
		n.counters.StreamsRefused++
		n.at.Emit(step.Effect{Kind: step.CloseStream, Stream: id})
		return
	}
	n.streams.add(&busStream{id: id, remote: peer, active: n.at.Now, created: n.at.Now, createdWall: n.at.Wall})
	n.streams.scheduleIdleCheck()
}

// StreamClosed handles a stream that the peer or the network has closed.
func (n *Node) StreamClosed(id step.StreamID) {
	if s := n.streams.get(id); s != nil {
		n.streams.remove(id)
		n.observed.streamFailed(s)
	}
}

// close closes a stream from this end.
func (t *streamTable) close(s *busStream) {
	t.remove(s.id)
	t.at.Emit(step.Effect{Kind: step.CloseStream, Stream: s.id})
}

// StreamData handles bytes received on a stream. A damaged frame closes the stream because the next
// frame boundary is unknown. So does a message that is not meant for this node.
func (n *Node) StreamData(id step.StreamID, bytes []byte) {
	s := n.streams.get(id)
	if s == nil {
		n.options.Marks.Hit(marks.StreamClosedMeanwhile)
		return // this node closed the stream while the bytes were in flight
	}
	buffer := bytes
	if len(s.partial) > 0 {
		n.options.Marks.Hit(marks.FramePartial)
		s.partial = append(s.partial, bytes...)
		buffer = s.partial
	}
	var last wire.Kind
	for {
		envelope, size, err := wire.Open(buffer, wire.MaxFrame-wire.Overhead)
		if err != nil {
			n.counters.countDamage(err)
			n.streams.close(s)
			return
		}
		if size == 0 {
			break
		}
		n.counters.FramesReceived++
		n.envelope = envelope
		open := n.receiveFrame(s, &n.envelope)
		n.envelope.Payload = nil // it is borrowed
		if !open {
			n.streams.close(s)
			return
		}
		buffer = buffer[size:]
		last = envelope.Kind
	}
	// A node pulls configurations from any member, so each stream would keep room for a whole one.
	if last == wire.KindConfiguration && cap(s.partial) > maxIdleBuffer {
		s.partial = nil
	}
	s.partial = append(s.partial[:0], buffer...)
}

// maxIdleBuffer is the largest buffer that a stream keeps after a configuration message.
const maxIdleBuffer = 4 << 10

// receiveFrame handles one message from a stream and reports whether the stream may stay open.
func (n *Node) receiveFrame(s *busStream, envelope *wire.Envelope) bool {
	switch {
	case s.peer.IsZero() || s.peer == envelope.Sender:
	case s.id&step.InboundStream == 0: // another node now has the address that was dialed
		n.countMisdirected()
		return false
	default:
		n.counters.Strangers++
		return false
	}
	isNew := s.peer.IsZero()
	if isNew {
		n.observed.abandonDials(&n.streams, envelope.Sender)
		n.streams.abandonEarlierBoots(envelope.Sender, envelope.Boot)
	} else if s.boot == 0 {
		n.observed.streamAnswered(s)
	}
	// The answer goes back on this stream, so the peer must be known before the message is handled.
	s.peer = envelope.Sender
	s.boot = envelope.Boot
	s.active = n.at.Now
	if envelope.Kind != wire.KindConsensus && envelope.Kind != wire.KindAddressed {
		s.heard = n.counters.FramesReceived
	}
	s.stale = false
	if !n.dispatch(envelope, s.remote, true) {
		return false
	}
	if isNew && !s.apart {
		n.doubtStreams(s.peer)
	}
	if n.gossip != nil {
		n.drainGossip()
	}
	return true
}

// abandonEarlierBoots is called when a boot of a peer has opened a stream. It stops using the
// streams to earlier boots. If the peer's host was down, those wait for their next retransmission,
// which may be seconds away.
func (t *streamTable) abandonEarlierBoots(peer wire.NodeID, boot uint64) {
	for _, s := range t.open {
		if s.peer == peer && cmp.Or(s.boot, s.dialedBoot, 1) < boot {
			s.stale = true
		}
	}
}

// Send sends a message on a stream to a member, opening one if there is none.
func (n *Node) Send(to wire.NodeID, kind wire.Kind, payload []byte) {
	n.SendSealed(to, n.Seal(kind, payload))
}

// SendSealed is Send for the result of Seal, which can be sent to several members. It sends nothing
// until BootDurable is true.
func (n *Node) SendSealed(to wire.NodeID, sealed []byte) {
	if !n.canSend {
		return
	}
	// Avoid a stream that has long been idle: the peer may be closing it, which would lose the
	// message.
	s := n.streams.toPeer(to, n.at.Now-n.options.StreamIdle/2)
	if s == nil {
		s = n.openStream(to)
		if s == nil {
			return
		}
	}
	n.pushUpdate(to, s)
	n.streams.send(s, sealed)
}

// StreamTo returns the stream that Send would use for a member, or 0 if it would open one.
func (n *Node) StreamTo(to wire.NodeID) step.StreamID {
	if s := n.streams.toPeer(to, n.at.Now-n.options.StreamIdle/2); s != nil {
		return s.id
	}
	return 0
}

// send sends a message and makes s the stream that toPeer prefers.
func (t *streamTable) send(s *busStream, sealed []byte) {
	t.write(s, sealed)
	s.sent = t.counters.FramesSent
}

// write sends a message that need not stay in order with the others to the same peer.
func (t *streamTable) write(s *busStream, sealed []byte) {
	t.options.Marks.HitIf(s.id&step.InboundStream != 0, marks.StreamShared)
	t.at.Emit(step.Effect{Kind: step.SendStream, Stream: s.id, Bytes: sealed})
	t.counters.FramesSent++
	s.active = t.at.Now
}

// lastHeard returns the stream on which the peer's last message arrived, or nil.
func (t *streamTable) lastHeard(peer wire.NodeID) (last *busStream) {
	for _, s := range t.open {
		isShared := s.peer == peer && !s.apart
		if isShared && s.heard > 0 && (last == nil || s.heard > last.heard) {
			last = s
		}
	}
	return last
}

// SendBack is Send for a reply to a member that keeps retrying. It uses the stream on which that
// member's last message arrived, because the others may have been cut without either end noticing.
func (n *Node) SendBack(to wire.NodeID, kind wire.Kind, payload []byte) {
	last := n.streams.lastHeard(to)
	if last == nil || !n.canSend {
		n.Send(to, kind, payload)
		return
	}
	n.streams.send(last, n.Seal(kind, payload))
}

// Redial makes the next message to an unresponsive member open a new stream, to its other address
// if the last dial has had no answer. The existing streams are closed only by the next Redial, and
// only if nothing has arrived on them. Closing them at once could drop the member's own periodic
// message every time.
func (n *Node) Redial(to wire.NodeID) { n.redial(to, false) }

func (n *Node) redial(to wire.NodeID, apart bool) {
	for _, s := range slices.Clone(n.streams.open) {
		switch {
		case s.peer != to, s.apart != apart:
		case s.stale:
			n.streams.close(s)
		default:
			s.stale = true
			n.observed.streamFailed(s)
		}
	}
}

// CloseOtherStreams closes all streams to a member except the one on which its last message
// arrived. Call it when the member has opened that stream after a long silence.
func (n *Node) CloseOtherStreams(peer wire.NodeID) {
	var last *busStream
	for _, s := range n.streams.open {
		if s.peer == peer && (last == nil || s.heard > last.heard) {
			last = s
		}
	}
	for _, s := range slices.Clone(n.streams.open) {
		if s.peer == peer && s != last && !s.apart {
			n.streams.close(s)
		}
	}
}

// openStream opens a stream to a member. It returns nil if the member's address is unknown or there
// are too many streams.
func (n *Node) openStream(to wire.NodeID) *busStream {
	address, ok := n.busAddress(to)
	if !ok {
		return nil
	}
	s := n.streams.dial(to, address)
	if s != nil {
		member, _ := n.state.Node(to)
		s.dialedBoot = max(member.Boot, n.Incarnation(to)>>bootBits)
	}
	return s
}

// dial opens a stream to an address, or returns nil if there are too many. to is zero if
// the node at that address is unknown.
func (t *streamTable) dial(to wire.NodeID, address netip.AddrPort) *busStream {
	if len(t.open) >= t.options.Streams {
		t.counters.StreamsRefused++
		return nil
	}
	t.lastOpened++
	s := &busStream{id: t.lastOpened, peer: to, remote: address, active: t.at.Now, created: t.at.Now, createdWall: t.at.Wall}
	t.add(s)
	t.at.Emit(step.Effect{Kind: step.OpenStream, Stream: s.id, To: address})
	t.scheduleIdleCheck()
	return s
}

func (t *streamTable) scheduleIdleCheck() {
	t.nextIdleCheck = min(t.nextIdleCheck, t.at.Now+t.options.StreamIdle)
}

// closeIdle closes the streams that have been idle for too long, including those that never
// connected or whose peer never identified itself.
func (t *streamTable) closeIdle() {
	idle := t.options.StreamIdle
	t.nextIdleCheck = step.Never
	for _, s := range slices.Clone(t.open) {
		if end := s.active + idle; end <= t.at.Now {
			t.options.Marks.Hit(marks.StreamIdle)
			t.close(s)
		} else {
			t.nextIdleCheck = min(t.nextIdleCheck, end)
		}
	}
}

func (t *streamTable) check() error {
	for _, s := range t.open {
		if end := s.active + t.options.StreamIdle; end < t.nextIdleCheck {
			return fmt.Errorf("membership: stream %d times out at %v, before the next idle check at %v",
				s.id, end, t.nextIdleCheck)
		}
	}
	return nil
}
