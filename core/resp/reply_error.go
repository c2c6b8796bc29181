package resp

import "strconv"

// ReplyErrorKind classifies an invalid reply.
type ReplyErrorKind uint8

const (
	UnknownType     ReplyErrorKind = iota // an unknown type byte
	MalformedLine                         // an invalid number or boolean, or a bare CR or LF
	LineTooLong                           // beyond ReplyLimits.MaxLine
	BulkTooLong                           // beyond ReplyLimits.MaxBulk
	TooManyElements                       // beyond ReplyLimits.MaxElements
	TooDeep                               // beyond ReplyLimits.MaxDepth
	Unterminated                          // a string not followed by CRLF

	// ReplyErrorKinds is the number of kinds, for arrays of counters indexed by kind.
	ReplyErrorKinds = int(Unterminated) + 1
)

var replyErrorTexts = [ReplyErrorKinds]string{
	"unknown type", "malformed line", "line too long", "string too long", "too many elements", "nested too deep",
	"string not terminated",
}

func (k ReplyErrorKind) String() string {
	if int(k) < ReplyErrorKinds {
		return replyErrorTexts[k]
	}
	return "unknown reply error " + strconv.Itoa(int(k))
}

// ReplyError reports an invalid reply. The connection is unusable afterwards.
type ReplyError struct {
	Kind   ReplyErrorKind
	Offset int // of the invalid line, from the start of the reply
}

func (e *ReplyError) Error() string {
	return "resp: reply: " + e.Kind.String() + " at byte " + strconv.Itoa(e.Offset)
}
