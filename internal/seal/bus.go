package seal

import (
	"sync"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// Mode controls whether a bus seals what it sends and whether it accepts plaintext. To introduce a
// secret into a running cluster without losing messages, set every bus to Accept, then to Prefer,
// then to Require. An inbound plaintext stream is reported only when its first bytes arrive,
// because they show that it is not sealed.
type Mode uint8

const (
	// Require seals everything and rejects plaintext.
	Require Mode = iota
	// Prefer seals everything and also accepts plaintext.
	Prefer
	// Accept sends plaintext and also accepts sealed traffic.
	Accept
)

// Options configures a Bus.
type Options struct {
	// Mode is the initial mode.
	Mode Mode
	// Ring holds the secrets.
	Ring *Ring
	// Random fills a slice with cryptographically secure random bytes.
	Random func([]byte)
	// After calls a function once, in another goroutine, after a duration, unless it is cancelled
	// first. If After is nil, handshakes never time out.
	After func(d time.Duration, call func()) (cancel func())
	// HandshakeTimeout limits a stream's handshake, measured from OpenStream. It requires After.
	// The default is 5s.
	HandshakeTimeout time.Duration
	// MaxHandshakes limits the concurrent inbound handshakes. A new one evicts the oldest. The
	// default is 256.
	MaxHandshakes int
}

func (o Options) withDefaults() Options {
	if o.HandshakeTimeout == 0 {
		o.HandshakeTimeout = 5 * time.Second
	}
	if o.MaxHandshakes == 0 {
		o.MaxHandshakes = 256
	}
	if o.After == nil {
		o.After = func(time.Duration, func()) func() { return func() {} }
	}
	return o
}

// maxUnsealed is the most bytes that may be queued on a stream during its handshake.
const maxUnsealed = 2 * transport.MinSendQueue

// Counters counts the rejections since the bus was opened, indexed by Kind.
type Counters [Kinds]uint64

// Refused returns the total number of rejections.
func (c *Counters) Refused() uint64 {
	sum := uint64(0)
	for _, count := range c {
		sum += count
	}
	return sum
}

// A Bus is a transport.Bus that encrypts and authenticates the traffic of an inner bus. It is safe
// for concurrent use if the inner bus is.
type Bus struct {
	options  Options
	inner    transport.Bus
	receiver transport.Receiver

	// mutex is never held during a call to the receiver.
	mutex     sync.Mutex
	ring      *Ring
	datagrams *Datagrams
	// name identifies this bus in handshakes, to detect reflected streams.
	name    Session
	streams map[transport.StreamID]*busStream
	// order holds the keys of streams, sorted. handshaking holds the unconfirmed inbound streams,
	// oldest first.
	order, handshaking []transport.StreamID
	counters           Counters
	mode               Mode
	// plain counts the accepted plaintext datagrams and streams.
	plain  uint64
	sealed []byte
}

// Listen returns a sealed bus that wraps the bus returned by open. The receiver gets only traffic
// that was accepted.
func Listen(receiver transport.Receiver, options Options, open func(transport.Receiver) (transport.Bus, error)) (*Bus, error) {
	b := &Bus{
		options: options.withDefaults(), receiver: receiver, ring: options.Ring, mode: options.Mode,
		datagrams: NewDatagrams(options.Ring, options.Random), streams: map[transport.StreamID]*busStream{},
	}
	options.Random(b.name[:])
	b.mutex.Lock() // makes early arrivals wait until b.inner is set
	defer b.mutex.Unlock()
	inner, err := open(innerReceiver{b})
	if err != nil {
		return nil, err
	}
	b.inner = inner
	return b, nil
}

// LocalAddress implements transport.Bus.
func (b *Bus) LocalAddress() transport.Address { return b.inner.LocalAddress() }

// MaxDatagram implements transport.Bus.
func (b *Bus) MaxDatagram() int { return b.inner.MaxDatagram() - Overhead }

// Counters returns the rejections so far.
func (b *Bus) Counters() Counters {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.counters
}

// Plain returns the number of plaintext datagrams and streams that were accepted.
func (b *Bus) Plain() uint64 {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.plain
}

// SetMode changes the mode. Changing to Require closes all plaintext streams.
func (b *Bus) SetMode(mode Mode) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.mode = mode
	if mode != Require {
		return
	}
	for _, id := range b.order {
		if l := b.streams[id]; l.plain {
			b.close(id, l, refuse(NotSealed)) // not counted: the stream was allowed until now
		}
	}
}

// SetRing replaces the secrets. It closes the streams whose secret is no longer in the ring.
func (b *Bus) SetRing(ring *Ring) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.ring = ring
	b.datagrams.SetRing(ring)
	for _, id := range b.order {
		l := b.streams[id]
		if l.stream != nil && !l.stream.SetRing(ring) {
			b.close(id, l, refuse(UnknownSecret)) // not counted: nothing invalid has arrived
		}
	}
}

// Close implements transport.Bus.
func (b *Bus) Close() error {
	b.mutex.Lock()
	for _, id := range b.order {
		b.streams[id].cancel()
	}
	b.mutex.Unlock()
	return b.inner.Close()
}

// SendDatagram implements transport.Bus.
func (b *Bus) SendDatagram(to transport.Address, data []byte) {
	transport.CheckDatagram(data, b.MaxDatagram())
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.mode != Accept {
		data = b.datagrams.Seal(to, data)
	}
	b.inner.SendDatagram(to, data)
}

// innerReceiver is the inner bus's Receiver, so its calls come one at a time.
type innerReceiver struct{ *Bus }

// Datagram implements transport.Receiver.
func (r innerReceiver) Datagram(from transport.Address, data []byte) {
	if opened := r.openDatagram(from, data); opened.HasData {
		r.receiver.Datagram(from, opened.Data)
	}
}

// openDatagram opens a datagram and sends any replies. The result stays valid during the current
// innerReceiver call, because nothing else opens datagrams.
func (b *Bus) openDatagram(from transport.Address, data []byte) Opened {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	opened, err := b.datagrams.Open(from, data)
	switch {
	case b.acceptPlain(err):
		return Opened{Data: data, HasData: true}
	case err != nil:
		b.count(err)
	}
	for _, answer := range opened.Answers {
		b.inner.SendDatagram(answer.To, answer.Bytes)
	}
	return opened
}

// acceptPlain reports whether err only rejects plaintext that the mode allows, and counts it if so.
func (b *Bus) acceptPlain(err error) bool {
	refusal, ok := err.(*Error)
	if !ok || refusal.Kind != NotSealed || b.mode == Require {
		return false
	}
	b.plain++
	return true
}

// count counts a rejection. The caller must hold the mutex.
func (b *Bus) count(err error) {
	refusal, ok := err.(*Error)
	if !ok {
		panic("seal: unexpected error type: " + err.Error())
	}
	b.counters[refusal.Kind]++
}
