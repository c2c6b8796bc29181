package core

import (
	"net/netip"
)

// Event is one input of Node.Step. Events are pointers so that a driver can reuse them. The node
// keeps neither an event nor its bytes after the step.
type Event interface{ event() }

// Start is the first event of every node.
type Start struct{}

// ClientOpened reports a new client connection.
type ClientOpened struct {
	Client ClientID
	// Remote and Local are the two ends of the connection; zero if it has none.
	Remote, Local netip.AddrPort
	// Path is the Unix socket to which the client connected, or empty.
	Path string
	// TLS is set if the connection uses TLS.
	TLS bool
	// Trusted is set for the driver's own connections, which have all permissions without AUTH.
	Trusted bool
	// PrimaryPort is set for a client that must talk only to the primary, in standalone mode (see
	// Node.Primary). A driver that sets it must carry out RecallClient and ReturnClient effects.
	PrimaryPort bool
	// Relay is the driver's number for the node through which such a client has come, or 0 if it
	// has connected to this one.
	Relay uint64
	// Session continues such a client after a change of primary. It holds the bytes of a
	// ReturnClient effect, followed by any input that the driver has read since.
	Session string
	// Certified has the names that the client's verified certificate gives to its user, each
	// followed by a newline (tls-auth-clients-user).
	Certified string
}

// RelayStopping reports that the node through which some clients of the primary port have come is
// about to stop. Each is closed together with its next reply.
type RelayStopping struct {
	// Relay is as in ClientOpened.
	Relay uint64
	// Now ends that wait. The clients execute no more commands, and each is closed once it has the
	// replies to those that it has executed.
	Now bool
}

// ClientBatch holds what the driver read from all ready connections in one iteration. How the input
// is divided into batches never changes a reply.
type ClientBatch struct {
	Inputs []ClientInput
}

// ClientInput is the next bytes of one connection.
type ClientInput struct {
	Client ClientID
	Bytes  []byte
}

// ClientDrained reports that all replies up to a ReplyAndDrain were sent, so the client may
// continue. A driver that has left the client's input unread during a long stall first checks that
// the client is still there.
type ClientDrained struct {
	Client ClientID
}

// ClientInputEnded reports that a client will send nothing more, but may still read. The node runs
// its remaining commands, sends the replies, and then closes the client. A driver may report
// ClientClosed instead, which drops the commands and the replies that wait.
type ClientInputEnded struct {
	Client ClientID
}

// ClientClosed reports that the client or the driver closed a connection. Nothing more may be sent
// on it.
type ClientClosed struct {
	Client ClientID
	// Overrun is set if the driver closed it for exceeding its output buffer limit.
	Overrun bool
}

// Datagram is one datagram of the bus.
type Datagram struct {
	From  netip.AddrPort
	Bytes []byte
}

// StreamOpened reports that a peer opened a stream. Its ID has InboundStream set.
type StreamOpened struct {
	Stream StreamID
	Peer   netip.AddrPort
}

// StreamData is the next bytes of a stream.
type StreamData struct {
	Stream StreamID
	Bytes  []byte
}

// StreamClosed reports that a stream ended or could not be opened. Bytes in flight are lost.
type StreamClosed struct {
	Stream StreamID
}

// Persisted reports that a log's records up to and including Position are as durable as the
// settings require.
type Persisted struct {
	Log      LogID
	Position uint64
	// Written is set if the latest records may be written but not synced, as appendfsync no allows.
	Written bool
}

// LogFailed reports that a log has failed. No further record will be reported as durable, although
// some may be found when the log is reopened.
//
// If the log rejected a record of a step, LogFailed must be the next event, because the next step
// assumes that all appended records were written. If both logs did, DataLog comes first. Until
// LogReopened, the node ignores Persisted, appended records are lost, and LogFailed is not
// repeated. The node keeps doing what needs no log and refuses the rest.
type LogFailed struct {
	Log LogID
	// Reason is the operating system's error text, such as "No space left on device". Clients see
	// it.
	Reason string
	// Unanswered are the clients whose replies the driver has dropped in the previous step (see
	// Effect.Acknowledged), whichever log this event is about. The node closes them, because their
	// writes were executed but may be lost. It may be nil, and is a pointer so that LogFailed stays
	// comparable.
	Unanswered *[]ClientID
}

// LogReopened reports that a failed log is open again and ends at Position. It holds every record
// that was reported as durable, and perhaps more. New records are numbered from there. The node
// writes again what it must keep, and stops refusing commands. Reopening is optional: a restart has
// the same result.
type LogReopened struct {
	Log      LogID
	Position uint64
}

// DiskMeasured reports the bytes of the file system that has the DataLog. A driver should send it
// about once a second, so that the node can keep a reserve (aof-disk-reserve). Free must reflect
// every Append and Release so far, so a driver sends it again when it has carried out a Release.
type DiskMeasured struct {
	Free, Total int64
	// WasReached says that the previous boot ended with Node.DiskReserveReached. Without it, a node
	// that starts with less than its reserve keeps none until it has the room.
	WasReached bool
}

// MemoryMeasured reports that the memory available to the process has changed, as when its
// container is resized.
type MemoryMeasured struct {
	// Limit replaces Options.MemoryLimit, and System replaces Options.Process.SystemMemory.
	Limit  int64
	System uint64
}

// DataRecords carries the next records of the DataLog. A driver that keeps one delivers them after
// Start and before it appends to that log. Clients get LOADING until the last one.
type DataRecords struct {
	// Records are valid only during the step. First is the position of the first one.
	Records [][]byte
	First   uint64
	// Kept says that the driver does not reuse the records' memory, so that the node may keep large
	// records instead of copying them.
	Kept bool
	// Read is how many bytes of the log have been read so far, and Size the total, for INFO.
	Read, Size int64
	// End is set if there are no more records. The log is then open, and Last is its last position,
	// or 0 if it never held a record.
	End  bool
	Last uint64
}

// DataRead answers a call of Options.ReadLog.
type DataRead struct {
	Request uint64
	// Records are consecutive, and begin with the one asked for. There are none if the log does not
	// have it. The node keeps their memory.
	Records [][]byte
	// Reason is the error if the log cannot be read.
	Reason string
}

// DeadlineReached reports that the time returned by NextDeadline has come.
type DeadlineReached struct{}

// Meet is CLUSTER MEET without a reply. At is the other node's bus address.
type Meet struct {
	At netip.AddrPort
}

// Seeds reports the addresses to which the seed peers' names resolve now. They replace those of the
// previous Seeds event and add to Options.SeedPeers. Node.Seeking says when they would help.
type Seeds struct {
	At []netip.AddrPort
	// Unresolved are those of ClusterInit.SeedNames that have no address at present.
	Unresolved []string
}

// Shutdown makes the node announce to its peers that it is stopping. The driver carries out the
// effects and then stops.
type Shutdown struct{}

// ServerAnswered reports the outcome of a CallServer effect.
type ServerAnswered struct {
	Number uint64
	// Replies are the reply lines received, in command order and without line endings.
	Replies [][]byte
	Failure CallFailure
}

// DiscardedSaved reports the outcome of Options.SaveDiscarded.
type DiscardedSaved struct {
	// Failed is set if there is no durable file. The node then keeps its data and tries again.
	Failed bool
}

// DumpSaved reports the outcome of Options.SaveDump.
type DumpSaved struct {
	// Reason is the error, or empty if the file is durable.
	Reason string
}

// End asks for a clean stop, like SHUTDOWN. A Stop effect follows once all keys are saved. None
// follows if the save fails.
type End struct {
	// HandOver makes the node first pass on its roles, for up to shutdown-timeout, and save its
	// keys only if SavesAtEnd is true then.
	HandOver bool
}

func (*Start) event()            {}
func (*ClientOpened) event()     {}
func (*RelayStopping) event()    {}
func (*ClientBatch) event()      {}
func (*ClientDrained) event()    {}
func (*ClientInputEnded) event() {}
func (*ClientClosed) event()     {}
func (*Datagram) event()         {}
func (*StreamOpened) event()     {}
func (*StreamData) event()       {}
func (*StreamClosed) event()     {}
func (*Persisted) event()        {}
func (*LogFailed) event()        {}
func (*LogReopened) event()      {}
func (*DiskMeasured) event()     {}
func (*MemoryMeasured) event()   {}
func (*DataRecords) event()      {}
func (*DataRead) event()         {}
func (*DeadlineReached) event()  {}
func (*Meet) event()             {}
func (*Seeds) event()            {}
func (*Shutdown) event()         {}
func (*DiscardedSaved) event()   {}
func (*DumpSaved) event()        {}
func (*End) event()              {}
func (*ServerAnswered) event()   {}
