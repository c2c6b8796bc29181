package session

import (
	"net/netip"
	"slices"
)

// Session is one client's connection.
type Session struct {
	// ID is the value of CLIENT ID. It is never reused while the server runs.
	ID int64
	// Connection is the node's handle for the connection. It is reused after the connection closes.
	Connection uint32
	// Name is set by CLIENT SETNAME.
	Name string
	// LibraryName and LibraryVersion are set by CLIENT SETINFO.
	LibraryName, LibraryVersion string
	// Protocol is the RESP version of the replies: 2 or 3.
	Protocol int
	// Address is the client's end of the connection, LocalAddress the server's.
	Address, LocalAddress string
	// Unix is set for a Unix socket connection. Both addresses are then the socket's path with port
	// 0.
	Unix bool
	// TLS is set for a TLS connection.
	TLS bool
	// Sentinel is set for a connection to the Sentinel port.
	Sentinel bool
	// PrimaryPort is set for a connection to the primary port. Relay is 0 if that is this node's,
	// and otherwise identifies the other node.
	PrimaryPort bool
	Relay       uint64
	// Database is set by SELECT. It is 0 in cluster mode.
	Database int
	// CreatedWall is the time of the connection and UsedWall that of its last command, in Unix
	// milliseconds.
	CreatedWall, UsedWall int64
	// Received and Sent are the bytes received from the client and sent to it.
	Received, Sent uint64
	// LargestSent is the size of the largest single output.
	LargestSent int
	// LastCommand is the full name of the last command, or empty.
	LastCommand string
	Login
	// ReadOnly lets a replica serve the client's reads (READONLY).
	ReadOnly bool
	// Asking lets the next command or transaction use a slot that is being imported (ASKING). The
	// node clears it afterwards.
	Asking bool
	// NoEvict and NoTouch are set by CLIENT NO-EVICT and CLIENT NO-TOUCH.
	NoEvict, NoTouch bool
	// FollowsRedirects is set by CLIENT CAPA redirect. A replica in standalone mode then replies
	// REDIRECT.
	FollowsRedirects bool
	// Notices is set by CLIENT MAINT_NOTIFICATIONS ON, through Registry.SetNotices.
	Notices bool
	// Waiting is the size in bytes of the command that is blocked on a key, or 0.
	Waiting int
	// Monitor is set by MONITOR.
	Monitor bool
	// CloseAfterReply asks the node to close the connection once the replies written so far are
	// sent.
	CloseAfterReply bool
	// Sync is set by REPLCONF.
	Sync SyncOptions
	// Replies is set by CLIENT REPLY.
	Replies ReplyMode
	// Transaction is the state of MULTI.
	Transaction Transaction
	// Tracking is set by CLIENT TRACKING.
	Tracking Tracking

	// subscriptions holds the client's subscriptions by kind.
	subscriptions [kinds]subscriptionList
	// watched are the keys that the client watches.
	watched []*watchers
	// retained is the number of bytes that the registry's tables hold for the session.
	retained int
	// closed is set by Registry.Close. The rest of a transaction may still run in the session, but
	// the registry gives it nothing that would be sent to the connection.
	closed bool
}

// Local reports whether the client connected from the server's own host.
func (s *Session) Local() bool {
	address, err := netip.ParseAddrPort(s.Address)
	return s.Unix || err == nil && s.Relay == 0 && address.Addr().Unmap().IsLoopback()
}

// SyncOptions are a client's options for SYNC.
type SyncOptions struct {
	// UntilMark is set if the client accepts a file that ends with a marker instead of starting
	// with its length (capa eof). FileOnly is set if it wants no command stream after the file
	// (rdb-only). WithoutKeys is set if the file may omit the keys (rdb-filter-only).
	UntilMark, FileOnly, WithoutKeys bool
	// Replica is set if the client has described itself as a replica (listening-port).
	Replica bool
	// Slots are the slot ranges that a backup asks for, or "". OpenSlot is set if it is one slot,
	// and the backup wants this node's part of its key-by-key migration.
	Slots    string
	OpenSlot bool
}

// ReplyMode is the mode of CLIENT REPLY.
type ReplyMode uint8

const (
	// ReplyOn, the default, replies to every command.
	ReplyOn ReplyMode = iota
	// ReplyOff replies to no command.
	ReplyOff
	// ReplySkipNext skips the reply to the next command.
	ReplySkipNext
	// ReplySkip skips the reply to the current command.
	ReplySkip
)

// Muted reports whether the reply to the current command is suppressed.
func (s *Session) Muted() bool { return s.Replies == ReplyOff || s.Replies == ReplySkip }

// NextReply advances the reply mode after a command.
func (s *Session) NextReply() {
	switch s.Replies {
	case ReplySkipNext:
		s.Replies = ReplySkip
	case ReplySkip:
		s.Replies = ReplyOn
	}
}

// Transaction is the state of MULTI. The node holds the queued commands themselves.
type Transaction struct {
	// Open is set from MULTI to EXEC or DISCARD.
	Open bool
	// Failed is set if a command could not be queued. EXEC then fails.
	Failed bool
	// Changed is set if a watched key has changed. EXEC then returns null.
	Changed bool
	// Commands and Bytes are the size of the queue.
	Commands, Bytes int
}

// entryOverhead is the number of bytes counted for a table entry in addition to its name.
const entryOverhead = 64

// Retained returns the number of bytes that the node holds for the session.
func (s *Session) Retained() int { return s.retained + s.Transaction.Bytes + s.Waiting }

// Subscribed reports whether the client has any subscription.
func (s *Session) Subscribed() bool {
	return s.subscriptions[Channel].count+s.subscriptions[Pattern].count+s.subscriptions[ShardChannel].count > 0
}

// UsesIPv6 reports whether the client has connected over IPv6.
func (s *Session) UsesIPv6() bool { return len(s.Address) > 0 && s.Address[0] == '[' }

// AllowsFastPath reports whether the session has no state that affects its next command: no
// subscriptions, tracking, watches, transaction or ASKING.
func (s *Session) AllowsFastPath() bool {
	return s.Retained() == 0 && !s.Subscribed() && !s.Monitor && !s.Tracking.On && !s.Tracking.Caching && !s.Asking && !s.Transaction.Open &&
		!s.CloseAfterReply && !s.Sentinel
}

// SubscribesTo reports whether the client has subscribed to a channel by its name. It visits all
// of the client's channels.
func (s *Session) SubscribesTo(channel string) bool {
	return slices.Contains(s.SubscribedNames(Channel), channel)
}

// Subscriptions returns the number of subscriptions of one kind.
func (s *Session) Subscriptions(kind Kind) int { return s.subscriptions[kind].count }

// Watching returns the number of watched keys.
func (s *Session) Watching() int { return len(s.watched) }
