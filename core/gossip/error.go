package gossip

import "strconv"

// ErrorKind says why a well-formed message was rejected.
type ErrorKind uint8

const (
	NotMember   ErrorKind = iota // the sender is not a member of the group
	FromSelf                     // the sender has this node's ID
	UnknownKind                  // this version does not know the message kind
	// NeedsStream: a state exchange arrived in a datagram, where a forged sender could trigger a
	// large reply.
	NeedsStream
	BadHealth      // a claim has an invalid health value
	BadIncarnation // an incarnation is above MaxIncarnation or too high to refute
	BadTarget      // an indirect probe targets its requester or its helper

	// ErrorKinds is the number of kinds, for sizing an array of counters.
	ErrorKinds = int(BadTarget) + 1
)

var errorKindNames = [ErrorKinds]string{
	"the sender is not a member", "the sender has this node's own id", "unknown kind of message",
	"an exchange of state needs a stream", "no such health", "impossible incarnation", "impossible target of an indirect probe",
}

func (k ErrorKind) String() string {
	if int(k) < ErrorKinds {
		return errorKindNames[k]
	}
	return "unknown gossip error " + strconv.Itoa(int(k))
}

// Error reports a rejected message. A rejected message must change nothing except a counter. Bytes
// that cannot be decoded are rejected with a *wire.Error instead.
type Error struct{ Kind ErrorKind }

func (e *Error) Error() string { return "gossip: " + e.Kind.String() }
