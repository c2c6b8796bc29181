package resp

// Kind is the type of a reply.
type Kind uint8

const (
	KindNull      Kind = iota // "$-1" and "*-1" in RESP2, "_" in RESP3
	KindSimple                // +
	KindError                 // "-", and "!" of RESP3
	KindInteger               // :
	KindBulk                  // $
	KindArray                 // *
	KindMap                   // %
	KindSet                   // ~
	KindPush                  // ">": not a reply to a request
	KindDouble                // ,
	KindBool                  // #
	KindVerbatim              // =
	KindBigNumber             // (
	kinds
)

var kindNames = [kinds]string{
	"null", "simple string", "error", "integer", "bulk string", "array", "map", "set", "push", "double", "boolean",
	"verbatim string", "big number",
}

func (k Kind) String() string {
	if k < kinds {
		return kindNames[k]
	}
	return "unknown kind of reply"
}

// Value is a parsed reply. Str aliases the input.
type Value struct {
	Kind Kind
	// Str is the text of a simple string, an error (without '-' or CRLF), a bulk or verbatim
	// string, a double, a big number.
	Str    []byte
	Format string // of a verbatim string: three letters
	Int    int64  // of an integer; of a boolean 1 or 0
	//float: what a client reads; no decision of a node rests on it
	Double float64 // of a double
	// Array holds the elements of an array, set or push, or the alternating keys and values of a
	// map.
	Array []Value
	// Attributes holds the value's RESP3 attributes as alternating keys and values.
	Attributes []Value
}

// IsError reports whether the reply is an error.
func (v *Value) IsError() bool { return v.Kind == KindError }
