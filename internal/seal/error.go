package seal

import (
	"strconv"
	"strings"
)

// Kind says why a datagram or stream was rejected.
type Kind uint8

const (
	// NotSealed: plaintext, such as a node without a secret sends.
	NotSealed Kind = iota
	// BadVersion: an unknown version or packet kind.
	BadVersion
	// Truncated: a short packet, or a stream that closed without an end record.
	Truncated
	// UnknownSecret: sealed with a secret that is not in the ring.
	UnknownSecret
	// Forged: authentication failed. The data was modified, made without the secret, or is a stream
	// record out of sequence.
	Forged
	// Replayed: the sequence number was seen before or is older than the replay window.
	Replayed
	// Reflected: sent by this bus itself.
	Reflected
	// StaleSession: sealed for another session, such as one from before this node restarted.
	StaleSession
	// Unsolicited: a handshake reply that matches no request.
	Unsolicited
	// Malformed: not something that a correct bus sends, even if authentic.
	Malformed
	// HandshakeTimeout: a stream's handshake took too long.
	HandshakeTimeout
	// HandshakesTooMany: a stream was evicted during its handshake to make room for a newer one.
	HandshakesTooMany

	// Kinds is the number of kinds, for sizing an array of counters.
	Kinds = int(HandshakesTooMany) + 1
)

var kindNames = [Kinds]string{
	"not sealed", "bad version", "truncated", "unknown secret", "forged", "replayed", "reflected", "stale session",
	"unsolicited", "malformed", "handshake timeout", "too many handshakes",
}

// String returns the kind's name.
func (k Kind) String() string {
	if int(k) < Kinds {
		return kindNames[k]
	}
	return "unknown refusal " + strconv.Itoa(int(k))
}

// Word returns the kind's name with underscores, for use in field names.
func (k Kind) Word() string { return strings.ReplaceAll(k.String(), " ", "_") }

// Error reports a rejected datagram or stream. The caller should count it by kind and change
// nothing else.
type Error struct{ Kind Kind }

// Error implements error.
func (e *Error) Error() string { return "seal: " + e.Kind.String() }

func refuse(kind Kind) error { return &Error{kind} }
