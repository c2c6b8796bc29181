package relay

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// greeting begins a link and names the protocol's version. Its first byte differs from that of the
// bus's other streams.
const greeting = "RELAY 1\n"

// BeginsLink reports whether the first bytes of a stream are those of a link.
func BeginsLink(data []byte) bool { return data[0] == greeting[0] }

// frameKind is the first byte of a frame.
type frameKind byte

const (
	frameOpen     frameKind = iota + 1 // a new client; the payload says where it has come from
	frameAccept                        // the sender is the primary
	frameSession                       // a piece of the client's session
	frameBegin                         // the session is complete
	frameData                          // the client's input or output
	frameCredit                        // the sender has room for this many more bytes
	frameMoved                         // no more output, because the client must move
	frameEnd                           // no more data or session
	frameClose                         // the sender has forgotten the channel
	frameStopping                      // the sender is about to stop
	frameDismiss                       // the sender stops once its clients have their replies
)

const (
	headerSize = 13
	maxPayload = 64 << 10
	// channelWindow is the credit of a new channel, and so the most that waits for a slow reader.
	channelWindow = 256 << 10
	// linkWindow is the credit of a new link. It is half of transport.MinSendQueue.
	linkWindow = 1 << 20

	heartbeatInterval = 250 * time.Millisecond
	// minSilence is the least that Limits.Silence counts as, so that a late heartbeat closes no
	// link.
	minSilence = 4 * heartbeatInterval
)

// Stream is a stream of the cluster bus. Any goroutine may call its methods, and they never block.
type Stream interface {
	Send(data []byte)
	Close()
}

// Link carries the clients of one node to another.
type Link struct {
	relay *Relay
	// number identifies the link to the node. It is not 0.
	number uint64
	// peer is the address that was dialed. It is invalid for an inbound link.
	peer netip.AddrPort
	// remote is the address of the other end, for the log.
	remote netip.AddrPort
	// stream is set before the writer starts.
	stream Stream
	// wake tells the writer of new output, and failed is closed when the link has ended.
	wake, failed chan struct{}
	// checking is set while a call of checkSilence is queued.
	checking atomic.Bool

	// These fields belong to the loop.

	// expected is the part of the greeting that has yet to arrive.
	expected string
	// partial holds the beginning of a frame.
	partial []byte
	// silence is how long nothing has arrived, not counting the time for which the loop was busy.
	silence time.Duration
	starved starvedGuests

	// sending keeps the batches in order, and guards batch. It is locked before mutex.
	sending sync.Mutex
	batch   []byte

	// mutex guards the following fields and those of the channels.
	mutex sync.Mutex
	// output holds the frames that flush has not taken.
	output []byte
	// credit is how many more bytes may be sent, and credited is signalled when it grows.
	credit   int
	credited sync.Cond
	// owed is the credit that the peer has used since it was last granted some.
	owed int
	// channels is nil once the link has failed.
	channels    map[uint64]*channel
	lastChannel uint64
}

// send queues a frame for the writer. The mutex must be held.
func (l *Link) send(kind frameKind, channel uint64, payload []byte) {
	l.queue(kind, channel, payload)
	l.wakeWriter()
}

// queue is send for a caller that calls flush or wakeWriter itself.
func (l *Link) queue(kind frameKind, channel uint64, payload []byte) {
	if l.channels == nil {
		return
	}
	l.output = append(l.output, byte(kind))
	l.output = binary.BigEndian.AppendUint64(l.output, channel)
	l.output = binary.BigEndian.AppendUint32(l.output, uint32(len(payload)))
	l.output = append(l.output, payload...)
}

func (l *Link) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// grant sends the credit that is owed to a channel or the link. The mutex must be held.
func (l *Link) grant(channel uint64, owed *int) {
	l.send(frameCredit, channel, binary.BigEndian.AppendUint32(nil, uint32(*owed)))
	*owed = 0
}

// write is the link's goroutine. It sends the heartbeats, also while the loop is in a long step,
// and all frames but the replies to guests.
func (l *Link) write() {
	defer l.stream.Close()
	heartbeats := time.NewTicker(heartbeatInterval)
	defer heartbeats.Stop()
	for {
		select {
		case <-l.failed:
			l.flush()
			return
		case <-heartbeats.C:
			l.heartbeat()
		case <-l.wake:
			runtime.Gosched() // lets the other clients that are ready add their frames
			l.flush()
		}
	}
}

// flush sends the frames of all channels together.
func (l *Link) flush() {
	l.sending.Lock()
	defer l.sending.Unlock()
	l.mutex.Lock()
	l.batch, l.output = l.output, l.batch[:0]
	l.mutex.Unlock()
	if len(l.batch) > 0 {
		l.stream.Send(l.batch)
	}
}

func (l *Link) heartbeat() {
	l.mutex.Lock()
	l.grant(0, &l.owed)
	l.mutex.Unlock()
	if !l.checking.Swap(true) {
		l.relay.host.Post(l.checkSilence)
	}
}

// checkSilence closes a link whose peer is gone, or that is no longer needed. It runs on the loop,
// which also reads the link, so that a long command is not taken for silence.
func (l *Link) checkSilence() {
	l.checking.Store(false)
	l.silence += heartbeatInterval
	now := l.relay.current()
	// Until a silent node's link is closed, its blocked clients pop elements that nobody receives.
	// A former primary that is alive returns its clients instead.
	limit := max(now.limits.Silence, minSilence)
	toPrimary := l.outbound() && l.peer == now.route.Bus
	if toPrimary {
		limit = max(limit, now.limits.Outage)
	}
	needed := toPrimary || l.inbound() || l.inUse()
	if l.silence > limit || !needed {
		l.Fail()
	}
}

func (l *Link) inbound() bool  { return !l.peer.IsValid() }
func (l *Link) outbound() bool { return l.peer.IsValid() }

func (l *Link) inUse() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return len(l.channels) > 0
}

func (l *Link) hasFailed() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.channels == nil
}

// Fail ends the link and all its channels. Only the loop may call it.
func (l *Link) Fail() {
	l.relay.forgetLink(l)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.channels == nil {
		return
	}
	for _, c := range l.channels {
		c.forget()
	}
	l.channels = nil
	close(l.failed)
	l.credited.Broadcast()
}

// Receive handles the next bytes of the link's stream. Only the loop may call it.
func (l *Link) Receive(data []byte) {
	if l.hasFailed() { // the stream is about to close
		return
	}
	l.silence = 0
	if err := l.parse(data); err != nil {
		l.relay.Counters.ProtocolErrors.Add(1)
		l.relay.host.Log.Warn("closing a link of the primary port", "peer", l.remote.String(), "error", err)
		l.Fail()
	}
}

// parse handles the complete frames. The error is a *wire.Error.
func (l *Link) parse(data []byte) error {
	greeted := min(len(l.expected), len(data))
	if !bytes.HasPrefix(data, []byte(l.expected[:greeted])) {
		return &wire.Error{Kind: wire.BadVersion}
	}
	l.expected, data = l.expected[greeted:], data[greeted:]
	if len(l.partial) > 0 {
		l.partial = append(l.partial, data...)
		data = l.partial
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for len(data) >= headerSize && l.channels != nil {
		kind, channel, length := frameKind(data[0]), binary.BigEndian.Uint64(data[1:]), binary.BigEndian.Uint32(data[9:])
		if length > maxPayload {
			return &wire.Error{Kind: wire.TooLarge}
		}
		end := headerSize + int(length)
		if len(data) < end {
			break
		}
		if !l.handle(kind, channel, data[headerSize:end]) {
			return &wire.Error{Kind: wire.Malformed}
		}
		data = data[end:]
	}
	if l.channels != nil {
		l.partial = append(l.partial[:0], data...)
	}
	if l.owed >= linkWindow/4 {
		l.grant(0, &l.owed)
	}
	return nil
}

// handle handles one frame, and reports whether it is valid. The mutex must be held.
func (l *Link) handle(kind frameKind, id uint64, payload []byte) bool {
	if kind == frameData || kind == frameSession {
		l.owed += headerSize + len(payload)
	}
	inbound := l.inbound()
	hasPayload := kind == frameOpen || kind == frameSession || kind == frameData || kind == frameCredit
	switch c := l.channels[id]; {
	case kind < frameOpen || kind > frameDismiss || hasPayload != (len(payload) > 0):
		return false
	case kind == frameCredit && id == 0:
		defer l.starved.resume()
		l.credited.Broadcast()
		return addCredit(&l.credit, payload, linkWindow)
	case (kind == frameStopping || kind == frameDismiss) && inbound:
		l.relay.host.Post(func() { l.relay.host.PeerStopping(l.number, kind == frameDismiss) })
	case kind == frameOpen:
		request, err := decodeRequest(payload)
		if err != nil || !inbound || id <= l.lastChannel {
			return false
		}
		l.receiveGuest(id, request)
	case c != nil:
		return c.handle(kind, payload)
	default: // this side has closed the channel
		return id != 0 && id <= l.lastChannel
	}
	return true
}

// addCredit adds the payload of a credit frame, and reports whether it is valid.
func addCredit(credit *int, payload []byte, window int) bool {
	if len(payload) != 4 || int64(*credit)+int64(binary.BigEndian.Uint32(payload)) > int64(window) {
		return false
	}
	*credit += int(binary.BigEndian.Uint32(payload))
	return true
}

// addChannel adds a channel with the highest ID so far. The mutex must be held.
func (l *Link) addChannel(id uint64) *channel {
	c := &channel{link: l, id: id, credit: channelWindow, ready: make(chan struct{}), gone: make(chan struct{})}
	c.changed.L = &l.mutex
	l.lastChannel = id
	if l.channels == nil {
		c.forget()
	} else {
		l.channels[id] = c
	}
	return c
}

// open asks the peer to serve a client.
func (l *Link) open(r request) *channel {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	c := l.addChannel(l.lastChannel + 1)
	l.send(frameOpen, c.id, r.encode())
	return c
}

// signal sends a frame without a payload.
func (l *Link) signal(kind frameKind, channel uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.send(kind, channel, nil)
}
