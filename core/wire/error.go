package wire

import "strconv"

// ErrorKind classifies invalid input from the network.
type ErrorKind uint8

const (
	Truncated   ErrorKind = iota // the bytes end before the message does
	BadMagic                     // not an envelope
	BadVersion                   // an unsupported envelope version
	TooLarge                     // a length or count above its limit
	BadChecksum                  // corrupted in transit
	Malformed                    // intact, but not something a correct node sends
	Trailing                     // extra bytes after the end of the message

	// Kinds is the number of kinds, for arrays of counters indexed by kind.
	Kinds = int(Trailing) + 1
)

var errorKindNames = [Kinds]string{
	"truncated", "bad magic", "bad version", "too large", "bad checksum", "malformed", "trailing bytes",
}

func (k ErrorKind) String() string {
	if int(k) < Kinds {
		return errorKindNames[k]
	}
	return "unknown wire error " + strconv.Itoa(int(k))
}

// Error reports invalid input from the network. The receiver counts it by kind and changes no other
// state.
type Error struct {
	Kind   ErrorKind
	Offset int // byte offset at which the problem was detected
}

func (e *Error) Error() string {
	return "wire: " + e.Kind.String() + " at byte " + strconv.Itoa(e.Offset)
}
