package step

import (
	"net/netip"
	"time"
)

// EffectKind identifies what the driver must do. Each kind's comment names the fields of Effect
// that it uses.
type EffectKind uint8

const (
	// Reply sends Bytes to Client.
	Reply EffectKind = iota + 1
	// ReplyAndDrain sends Bytes to Client and requests a ClientDrained event once all output has
	// been written. The node pauses the client's commands until then. This backpressure bounds the
	// memory used by a client that does not read. Bytes may be empty.
	ReplyAndDrain
	// CloseClient closes Client after its output has been written, or immediately if Abort is set.
	// No ClientClosed event follows.
	CloseClient
	// SendDatagram sends Bytes to the bus address To, once, with no guarantee of delivery.
	SendDatagram
	// OpenStream opens Stream to the bus address To. The driver buffers data sent before the stream
	// is open, up to its own limits. A StreamClosed event follows when the stream ends, even if it
	// never opened.
	OpenStream
	// SendStream sends Bytes on Stream, after all earlier data.
	SendStream
	// CloseStream closes Stream. No StreamClosed event follows.
	CloseStream
	// Append appends Bytes to Log as the record at Position, and starts to make it durable. A
	// Persisted or LogFailed event follows. For the DataLog, Bytes stays valid until then.
	Append
	// Release allows the driver to delete the records of Log before Position.
	Release
	// Stop requests an orderly shutdown with the options in Stop. The driver sends the node a
	// Shutdown event, executes its effects and exits. The cause is a client's SHUTDOWN, a log
	// failure before this boot became durable (so the node may send nothing), or the fatal error in
	// Err.
	Stop
	// Log writes the event in News to the operator's log. It occurs only if Options.News is set.
	Log
	// Sync makes everything appended to Log durable, regardless of the fsync settings. A Persisted
	// event without Written follows.
	Sync
	// CallServer sends the request in Call to an external server, as a client would. A
	// ServerAnswered event follows.
	CallServer
	// RecallClient stops reading from Client, which came through the primary port. The driver
	// passes on what it has read already, and then sends ClientClosed.
	RecallClient
	// ReturnClient answers that ClientClosed. The driver writes the client's remaining output,
	// keeps its connection open, and leads it to the next primary with the session in Bytes.
	ReturnClient
)

var effectNames = [...]string{
	Reply: "reply", ReplyAndDrain: "reply-and-drain", CloseClient: "close-client", SendDatagram: "send-datagram",
	OpenStream: "open-stream", SendStream: "send-stream", CloseStream: "close-stream", Append: "append", Release: "release",
	Stop: "stop", Log: "tell", Sync: "sync", CallServer: "call-server", RecallClient: "recall-client", ReturnClient: "return-client",
}

// String returns the name of the effect in traces.
func (k EffectKind) String() string { return effectNames[k] }

// Effect is an action for the driver to execute. Bytes belongs to the node and is valid until its
// next Step.
type Effect struct {
	Kind EffectKind
	// Kept is set if the node will not reuse the memory of Bytes, so that the driver need not copy
	// a large reply.
	Kept  bool
	Abort bool
	// Acknowledged is set on an Append if the step's replies do not wait for the record. If the log
	// rejects it, the driver should drop those replies, and list their clients in LogFailed.
	Acknowledged bool
	// Lazy is set on an Append if nothing waits for the record's sync. The driver may put that off
	// briefly, until the next Append that is not lazy, or a Sync.
	Lazy     bool
	Client   ClientID
	Stream   StreamID
	Log      LogID
	Position uint64
	To       netip.AddrPort
	Stop     StopOptions
	// Err is the fatal error that caused a Stop that no client requested, such as an unreadable
	// DataLog.
	Err   error
	Bytes []byte
	// News and Call belong to the driver: the node does not use them again.
	News *LogEvent
	Call *Call
}

// Call is a request to a server outside the cluster.
type Call struct {
	// Number identifies the call. It is unique within one boot of the node.
	Number uint64
	// Host and Port are as the client gave them. Host is an address or a name.
	Host, Port string
	// Request holds the commands, each of which has a one-line reply. Replies is their number.
	Request []byte
	Replies int
	// Timeout is the longest that the server may be silent at any point.
	Timeout time.Duration
}

// CallFailure identifies why a call ended early.
type CallFailure uint8

const (
	// NoFailure means that all replies arrived.
	NoFailure CallFailure = iota
	// HostUnknown means that the server was not found.
	HostUnknown
	// RequestUnsent means that the request was not sent completely.
	RequestUnsent
	// RepliesMissing means that the connection closed or timed out before the last reply.
	RepliesMissing
)

// StopOptions holds the arguments of SHUTDOWN.
type StopOptions struct {
	// Save and NoSave force or skip saving the data, overriding the settings.
	Save, NoSave bool
	// Now skips waiting for replicas. Force ignores errors that would prevent the shutdown.
	Now, Force bool
}
