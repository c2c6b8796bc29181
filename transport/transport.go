package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// MaxDatagram is the maximum size of a datagram on the network, chosen to avoid IP fragmentation.
const MaxDatagram = 1400

// MinSendQueue is the number of bytes that every bus can queue on one stream before it closes the
// stream with ErrTooSlow. It fits two of the largest frames.
const MinSendQueue = 2 << 20

// ConnectTimeout is how long a node's bus tries to open a stream.
const ConnectTimeout = 2 * time.Second

// Reasons for an abnormal close of a stream; an orderly close has a nil reason. A reason may wrap
// one of these, so test it with errors.Is.
var (
	// ErrRefused means that nothing listens at the peer's address or that the peer accepts no more
	// streams.
	ErrRefused = errors.New("stream refused")
	// ErrTimeout means that the peer did not respond in time.
	ErrTimeout = errors.New("stream timed out")
	// ErrReset means that the connection broke. Bytes in flight in either direction may be lost.
	ErrReset = errors.New("stream reset")
	// ErrTooSlow means that the stream's send queue exceeded the bus's limit.
	ErrTooSlow = errors.New("stream closed: the peer reads too slowly")
)

// An Address is the address of a bus. Datagrams and streams use the same port number.
type Address = netip.AddrPort

// A StreamID identifies an inbound or outbound stream of one bus. It is never 0, and the bus never
// reuses it.
type StreamID uint64

// A Receiver handles what arrives at a bus. The bus makes one call at a time, and the Receiver may
// call any of the bus's methods except Close. Data is valid only during the call.
type Receiver interface {
	// Datagram is called for each datagram that arrives. from is the address of the sender's bus.
	Datagram(from Address, data []byte)
	// StreamOpened is called once for each connected stream, before any of its data. For an inbound
	// stream only the IP address of peer is meaningful; the port need not be the one that the peer
	// listens on.
	StreamOpened(id StreamID, peer Address, inbound bool)
	// StreamData delivers a stream's bytes in order, split at arbitrary points. data is never
	// empty.
	StreamData(id StreamID, data []byte)
	// StreamClosed is the last call for a stream. Unless the bus is closed first, it is made
	// exactly once for every OpenStream and every inbound StreamOpened. That includes a failed
	// open, which has no StreamOpened, and a local CloseStream. reason is nil if either side closed
	// the stream in an orderly way.
	StreamClosed(id StreamID, reason error)
}

// A Bus sends datagrams and streams, with best effort: a datagram may be lost, and a stream either
// delivers its bytes in order or is closed. No method blocks or calls the Receiver synchronously.
// The bus copies the slices passed to it, so the caller may reuse them.
type Bus interface {
	// LocalAddress returns the address at which peers reach this bus.
	LocalAddress() Address
	// MaxDatagram returns the maximum payload of a datagram on this bus: the constant MaxDatagram
	// minus the bus's own overhead.
	MaxDatagram() int
	// SendDatagram sends a datagram. It panics if data is longer than MaxDatagram().
	SendDatagram(to Address, data []byte)
	// OpenStream starts to open a stream; StreamOpened or StreamClosed reports the outcome. Bytes
	// may be sent immediately and are queued until the stream is connected.
	OpenStream(to Address) StreamID
	// SendStream sends bytes on a stream, or drops them if the stream is closed or unknown. If the
	// send queue exceeds the bus's limit, which is at least MinSendQueue, the stream is closed with
	// ErrTooSlow.
	SendStream(id StreamID, data []byte)
	// CloseStream closes a stream in an orderly way. Bytes already sent are still delivered if the
	// peer reads them. No more incoming data is reported, except by a call that another goroutine
	// is already making. StreamClosed follows, with a nil reason if the close succeeded. Closing a
	// closed or unknown stream does nothing.
	CloseStream(id StreamID)
	// Close closes the bus and all its streams. Once it returns, the Receiver is never called
	// again, not even for the streams that were open. Peers see those streams closed or reset.
	// Later calls to any method do nothing.
	Close() error
}

// CheckDatagram panics if data is longer than limit. Implementations of SendDatagram call it first.
func CheckDatagram(data []byte, limit int) {
	if len(data) > limit {
		panic(fmt.Sprintf("transport: datagram of %d bytes, at most %d are allowed", len(data), limit))
	}
}
