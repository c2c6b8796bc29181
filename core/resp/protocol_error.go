package resp

import "strconv"

// ProtocolErrorKind classifies an invalid request.
type ProtocolErrorKind uint8

const (
	// TooBigInline: no end of line within Limits.MaxInline.
	TooBigInline ProtocolErrorKind = iota
	// UnbalancedQuotes: a quote that is not closed, or a closing quote not followed by a space.
	UnbalancedQuotes
	// TooBigMultibulkCount: "*", and no end of line within Limits.MaxInline.
	TooBigMultibulkCount
	// InvalidMultibulkLength: "*" and no integer, or one above Limits.MaxArguments.
	InvalidMultibulkLength
	// UnauthenticatedMultibulkLength: above the limit before AUTH.
	UnauthenticatedMultibulkLength
	// TooBigBulkCount: "$", and no end of line within Limits.MaxInline.
	TooBigBulkCount
	// ExpectedDollar: something else where an argument's length should be.
	ExpectedDollar
	// InvalidBulkLength: "$" and no integer, a negative one, or one above Limits.MaxBulk.
	InvalidBulkLength
	// UnauthenticatedBulkLength: above the limit before AUTH.
	UnauthenticatedBulkLength

	// ProtocolErrorKinds is the number of kinds, for arrays of counters indexed by kind.
	ProtocolErrorKinds = int(UnauthenticatedBulkLength) + 1
)

// protocolErrorTexts are Redis's texts, which clients and their tests expect.
var protocolErrorTexts = [ProtocolErrorKinds]string{
	TooBigInline:                   "too big inline request",
	UnbalancedQuotes:               "unbalanced quotes in request",
	TooBigMultibulkCount:           "too big mbulk count string",
	InvalidMultibulkLength:         "invalid multibulk length",
	UnauthenticatedMultibulkLength: "unauthenticated multibulk length",
	TooBigBulkCount:                "too big bulk count string",
	ExpectedDollar:                 "expected '$'",
	InvalidBulkLength:              "invalid bulk length",
	UnauthenticatedBulkLength:      "unauthenticated bulk length",
}

func (k ProtocolErrorKind) String() string {
	if int(k) < ProtocolErrorKinds {
		return protocolErrorTexts[k]
	}
	return "unknown protocol error " + strconv.Itoa(int(k))
}

// ProtocolError reports an invalid request. Nothing after it can be parsed, so the server sends the
// error and closes the connection.
type ProtocolError struct {
	Kind ProtocolErrorKind
	Got  byte // the unexpected byte, for ExpectedDollar
}

// Error returns Redis's error line, without the leading '-' and the CRLF.
func (e *ProtocolError) Error() string {
	text := "ERR Protocol error: " + e.Kind.String()
	if e.Kind != ExpectedDollar {
		return text
	}
	got := e.Got
	if got == '\r' || got == '\n' {
		got = ' ' // an error is a single line
	}
	return text + ", got '" + string([]byte{got}) + "'"
}
