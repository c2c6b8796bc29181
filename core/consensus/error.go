package consensus

import (
	"errors"
	"strconv"
)

// Errors returned by Propose.
var (
	// ErrBusy means that Config.MaxPending or Config.MaxUncommitted has been reached.
	ErrBusy = errors.New("consensus: too many pending proposals")
	// ErrTooLarge means that a proposal is larger than Config.MaxProposal.
	ErrTooLarge = errors.New("consensus: the proposal is too large")
	// ErrUnderWay means that a proposal with the same ID is already pending.
	ErrUnderWay = errors.New("consensus: a proposal with this ID is already pending")
)

// ErrorKind says why a well-formed message was rejected.
type ErrorKind uint8

const (
	// WrongGeneration: the sender's group or this node's was rebuilt after losing its quorum.
	WrongGeneration ErrorKind = iota
	// FromSelf: the sender has this node's ID.
	FromSelf
	// Impostor: the raft ID in the message does not belong to the sender.
	Impostor
	// NotForUs: the message is for a raft ID that this node does not have, or no longer has.
	NotForUs
	// UnknownSender: a response came from a raft ID that is not a member.
	UnknownSender
	// UnexpectedType: nodes do not exchange this type of raft message.
	UnexpectedType
	// BadTerm: no correct node can be in this term.
	BadTerm
	// BadIndex: an index or the entries do not fit the log.
	BadIndex
	// BadContext: a raft message has a context that no node sends.
	BadContext
	// BadConfiguration: the raft configuration is inconsistent.
	BadConfiguration
	// BadState: a snapshot is malformed or the state machine rejects it.
	BadState
	// BadChunk: a snapshot chunk has an impossible size or offset.
	BadChunk
	// BadProposal: a proposal is too large.
	BadProposal

	// ErrorKinds is the number of kinds, for sizing an array of counters.
	ErrorKinds = int(BadProposal) + 1
)

var errorKindNames = [ErrorKinds]string{
	"the sender is in another generation of the group", "the sender has this node's ID", "the raft ID belongs to another node",
	"addressed to another raft ID", "response from a non-member", "unexpected message type", "impossible term", "impossible index",
	"unexpected context", "inconsistent configuration", "invalid snapshot", "invalid snapshot chunk", "proposal too large",
}

func (k ErrorKind) String() string {
	if int(k) < ErrorKinds {
		return errorKindNames[k]
	}
	return "unknown consensus error " + strconv.Itoa(int(k))
}

// Error reports a rejected message. A rejected message must change nothing except a counter. Bytes
// that cannot be decoded are rejected with a *wire.Error instead.
type Error struct{ Kind ErrorKind }

func (e *Error) Error() string { return "consensus: " + e.Kind.String() }
