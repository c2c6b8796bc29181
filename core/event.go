package core

import "net/netip"

// Event is one input of Node.Step. The events are pointers, so that a driver can reuse them; the node keeps neither the
// event nor the bytes in it beyond the Step.
type Event interface{ event() }

// Start is the first event of every node.
type Start struct{}

// ClientOpened says that a client has connected.
type ClientOpened struct {
	Client ClientID
	// Remote and Local are the two ends of the connection; zero if it has none.
	Remote, Local netip.AddrPort
	// Path is that of the Unix socket by which the client has come, empty if it has come by another way.
	Path string
	// TLS says that the client has come by TLS.
	TLS bool
	// Trusted says that the client is the process around the node itself, which may do everything and need not log in.
	Trusted bool
}

// ClientBatch holds what one wake-up of the driver found on all of its ready connections. Where a stream of commands is
// cut into batches never changes a reply.
type ClientBatch struct {
	Inputs []ClientInput
}

// ClientInput is some bytes of one connection, in the order of their arrival.
type ClientInput struct {
	Client ClientID
	Bytes  []byte
}

// ClientDrained says that the replies up to a ReplyAndDrain have left for the client, which may go on.
type ClientDrained struct {
	Client ClientID
}

// ClientClosed says that a connection has ended, by the client or by the driver's own doing. Nothing more may be sent on it.
type ClientClosed struct {
	Client ClientID
	// Overrun says that the driver has closed it because too much was waiting to be read by it.
	Overrun bool
}

// Datagram is one datagram of the bus.
type Datagram struct {
	From  netip.AddrPort
	Bytes []byte
}

// StreamOpened says that a peer has opened a stream, whose number has InboundStream set.
type StreamOpened struct {
	Stream StreamID
	Peer   netip.AddrPort
}

// StreamData is some bytes of a stream, in order.
type StreamData struct {
	Stream StreamID
	Bytes  []byte
}

// StreamClosed says that a stream has ended, or that an opening has failed. What was in flight is lost.
type StreamClosed struct {
	Stream StreamID
}

// Persisted says that every record of a log up to and including Position is durable, or as durable as the node's settings ask for.
type Persisted struct {
	Log      LogID
	Position uint64
	// Written says that the records behind an earlier position may be no more than written, which is all that appendfsync no asks for.
	Written bool
}

// LogFailed says that the log has ended: no record that has not been reported as durable will be,
// though it may be found when the log is opened again. If it has refused a record of a Step, this comes as the
// next event, for the next Step takes what was appended for written. A Persisted behind it is ignored, and what is appended then is lost. The node goes on
// with what needs no log, and refuses the rest, until a LogReopened. Before that it does not come again.
type LogFailed struct {
	Log LogID
	// Reason is what the operating system calls the error, such as "No space left on device". Clients are shown it.
	Reason string
}

// LogReopened says that the log which has failed is open again and ends at Position, with all that was reported as durable, and perhaps with
// more. The records that follow are numbered from there. The node writes anew what it has to keep, and then refuses nothing any more. A
// driver need not do this: the node's next start comes to the same.
type LogReopened struct {
	Log      LogID
	Position uint64
}

// DataRecords are the next records of the DataLog, which a node that has one is handed behind its Start, before any other record of that log is
// appended. Until the last of them is in place, clients are told that the node is loading.
type DataRecords struct {
	// Records are lent for the Step, and First is the position of the first one.
	Records [][]byte
	First   uint64
	// Kept says that the driver does not reuse the records' memory, so that the node may keep large
	// records instead of copying them.
	Kept bool
	// Read is how many bytes of the log have been read with these, Size how many there are: for INFO.
	Read, Size int64
	// End says that the log holds no more. It is open and goes on behind Last, which is 0 if it has never held a record.
	End  bool
	Last uint64
}

// DeadlineReached says that NextDeadline has come.
type DeadlineReached struct{}

// Meet asks the node to become one cluster with the node whose bus listens at an address, as CLUSTER MEET does. Nobody is answered.
type Meet struct {
	At netip.AddrPort
}

// Seeds tells the node where nodes of its cluster may be found now, in the place of what was told before, beside Options.SeedPeers: what
// the names of seed peers have come to mean. Node.Seeking says when that would help.
type Seeds struct {
	At []netip.AddrPort
	// Unresolved are those of ClusterInit.SeedNames that have no address at present.
	Unresolved []string
}

// Shutdown asks the node to tell its peers that it leaves. The driver carries out the effects and then stops.
type Shutdown struct{}

// ServerAnswered ends a CallServer.
type ServerAnswered struct {
	Number uint64
	// Replies are lines without their ends, in the order of the commands: all that have come.
	Replies [][]byte
	Failure CallFailure
}

func (*Start) event()           {}
func (*ClientOpened) event()    {}
func (*ClientBatch) event()     {}
func (*ClientDrained) event()   {}
func (*ClientClosed) event()    {}
func (*Datagram) event()        {}
func (*StreamOpened) event()    {}
func (*StreamData) event()      {}
func (*StreamClosed) event()    {}
func (*Persisted) event()       {}
func (*LogFailed) event()       {}
func (*LogReopened) event()     {}
func (*DataRecords) event()     {}
func (*DeadlineReached) event() {}
func (*Meet) event()            {}
func (*Seeds) event()           {}
func (*Shutdown) event()        {}
func (*ServerAnswered) event()  {}
