package command

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errStreamID      Error = "ERR Invalid stream ID specified as stream command argument"
	errIntervalStart Error = "ERR invalid start ID for the interval"
	errIntervalEnd   Error = "ERR invalid end ID for the interval"
)

// maxIDArgument is the maximum length of an ID.
const maxIDArgument = 127

// parseUnsigned parses an unsigned integer as Redis does. A non-canonical number may have leading
// whitespace, a sign and zeros, and then a negative one wraps around.
func parseUnsigned(text []byte) (uint64, bool) {
	if number, ok := keyspace.ParseInteger(text); ok {
		return uint64(number), number >= 0
	}
	text = trimLeadingSpace(text)
	negative := false
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		negative = text[0] == '-'
		text = text[1:]
	}
	number := uint64(0)
	for _, digit := range text {
		if !isDecimalDigit(digit) || number > (math.MaxUint64-uint64(digit-'0'))/10 {
			return 0, false
		}
		number = 10*number + uint64(digit-'0')
	}
	if negative {
		number = -number
	}
	return number, len(text) > 0
}

// parseStreamID parses <milliseconds>-<sequence>. An omitted sequence defaults to missing. chosen
// is set if the sequence is "*", which leaves it to the server.
func parseStreamID(text []byte, missing uint64) (id keyspace.StreamID, chosen, ok bool) {
	if len(text) > maxIDArgument {
		return id, false, false
	}
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	milliseconds, sequence, complete := bytes.Cut(text, []byte{'-'})
	if id.Milliseconds, ok = parseUnsigned(milliseconds); !ok {
		return id, false, false
	}
	switch {
	case !complete:
		id.Sequence = missing
	case string(sequence) == "*":
		return id, true, true
	default:
		id.Sequence, ok = parseUnsigned(sequence)
	}
	return id, false, ok
}

// streamID parses an ID, or writes an error reply.
func (c *Context) streamID(text []byte, missing uint64) (keyspace.StreamID, bool) {
	id, chosen, ok := parseStreamID(text, missing)
	if !ok || chosen {
		c.fail(errStreamID)
		return id, false
	}
	return id, true
}

// edgeID is like streamID, but also accepts "-" and "+" for the smallest and largest ID.
func (c *Context) edgeID(text []byte, missing uint64) (keyspace.StreamID, bool) {
	switch string(text) {
	case "-":
		return keyspace.StreamID{}, true
	case "+":
		return keyspace.MaxStreamID, true
	}
	return c.streamID(text, missing)
}

// startID parses the start of a range, which a leading "(" makes exclusive, or writes an error
// reply.
func (c *Context) startID(text []byte) (keyspace.StreamID, bool) {
	return c.intervalID(text, 0, keyspace.StreamID.Next, errIntervalStart)
}

// endID parses the end of a range.
func (c *Context) endID(text []byte) (keyspace.StreamID, bool) {
	return c.intervalID(text, math.MaxUint64, keyspace.StreamID.Previous, errIntervalEnd)
}

func (c *Context) intervalID(
	text []byte, missing uint64, beside func(keyspace.StreamID) (keyspace.StreamID, bool), refusal Error) (keyspace.StreamID, bool) {
	if len(text) < 2 || text[0] != '(' {
		return c.edgeID(text, missing)
	}
	id, ok := c.streamID(text[1:], missing)
	if !ok {
		return id, false
	}
	if id, ok = beside(id); !ok {
		c.fail(refusal)
	}
	return id, ok
}

// formattedID is the text of an ID. Its first prefix bytes serve the next ID too, if that has the
// same milliseconds.
type formattedID struct {
	milliseconds uint64
	text         []byte
	prefix       int
}

// writeID writes an ID.
func (c *Context) writeID(id keyspace.StreamID) {
	last := &c.lastID
	if last.prefix == 0 || last.milliseconds != id.Milliseconds {
		last.milliseconds, last.text = id.Milliseconds, append(strconv.AppendUint(last.text[:0], id.Milliseconds, 10), '-')
		last.prefix = len(last.text)
	}
	last.text = strconv.AppendUint(last.text[:last.prefix], id.Sequence, 10)
	c.Reply.Bulk(last.text)
}
