package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	// version is the RDB version written by default: that of Redis 7.0.
	version = 10
	// newestVersion is the newest Redis version accepted. Valkey numbers its own versions from
	// valkeyVersion, and those up to newestValkeyVersion are accepted. A newer server's value is
	// readable if it uses a known encoding, which its type byte identifies.
	newestVersion       = 15
	valkeyVersion       = 80
	newestValkeyVersion = 82
	footerSize          = 10
)

// Errors for invalid payloads.
var (
	// ErrFooter means that the version is unknown or the checksum is wrong.
	ErrFooter = errors.New("rdb: the version or the checksum of a payload is wrong")
	// ErrMalformed means that the payload does not hold a valid value of a known type.
	ErrMalformed = errors.New("rdb: a payload is malformed")
)

func knownVersion(number int) bool {
	return number <= newestVersion || number >= valkeyVersion && number <= newestValkeyVersion
}

// AppendFooter appends the footer of a payload that begins at the start of dst.
func AppendFooter(dst []byte) []byte { return Redis70.appendFooter(dst) }

func (f Format) appendFooter(dst []byte) []byte {
	_, number := f.header()
	dst = binary.LittleEndian.AppendUint16(dst, number)
	return binary.LittleEndian.AppendUint64(dst, addChecksum(0, dst))
}

// AppendPayload appends the payload of a value to an empty dst.
func (e *Encoder) AppendPayload(dst []byte, value keyspace.Value) []byte {
	w := valueWriter{}
	dst = w.appendType(e, dst, value)
	switch value.Type() {
	case keyspace.String:
		if body, ok := e.appendRepetitive(dst, value.Bytes(&e.scratch)); ok {
			return e.Format.appendFooter(body)
		}
	case keyspace.Stream:
		dst = w.appendAllPacks(e, dst, value)
	}
	if dst = w.appendAll(e, dst, value); dst[0] == typeStream7 {
		dst = appendActiveTimes(dst, value.Stream())
	}
	return e.Format.appendFooter(dst)
}

// CheckFooter returns a payload without its footer. The error is ErrFooter.
func CheckFooter(payload []byte) (body []byte, err error) {
	if len(payload) < footerSize {
		return nil, ErrFooter
	}
	body, footer := payload[:len(payload)-footerSize], payload[len(payload)-footerSize:]
	number := int(binary.LittleEndian.Uint16(footer))
	if !knownVersion(number) || addChecksum(0, payload[:len(payload)-8]) != binary.LittleEndian.Uint64(footer[2:]) {
		return nil, ErrFooter
	}
	return body, nil
}

// ParsePayload decodes a payload. The result may alias it. Like Redis, it ignores any bytes between
// the value and the footer. The error is ErrFooter or ErrMalformed.
func ParsePayload(payload []byte) (Value, error) {
	body, err := CheckFooter(payload)
	if err != nil {
		return Value{}, err
	}
	value, err := decodeBody(body, nil)
	if err == nil && value.Kind != keyspace.List && !value.distinct() {
		return Value{}, ErrMalformed
	}
	return value, err
}

// ParsePayloadFor is like ParsePayload, but faster for a value that is to be stored in space. It
// may reorder the elements of a large hash or set, and a list may have no Elements but mutations
// (see EachInsert).
func ParsePayloadFor(space *keyspace.Space, payload []byte) (Value, error) {
	isList := len(payload) > 0 && collectionType(payload[0]) == keyspace.List
	return new(Decoder).decode(space, payload, isList)
}

// Decode is like ParsePayloadFor, but a hash, set or sorted set may have mutations in place of
// Elements too. Mutations and the changes of a stream are valid until the next call.
func (d *Decoder) Decode(space *keyspace.Space, payload []byte) (Value, error) {
	return d.decode(space, payload, true)
}

func (d *Decoder) decode(space *keyspace.Space, payload []byte, mayConvert bool) (value Value, err error) {
	d.reset()
	body, err := CheckFooter(payload)
	if err != nil {
		return Value{}, err
	}
	if mayConvert && value.convert(d, space, body) {
		return value, nil
	}
	value, err = decodeBody(body, d)
	if err != nil || value.Kind == keyspace.List || len(value.Elements) == 0 {
		return value, err
	}
	arranged, distinct := space.Arrange(value.Kind, value.Elements)
	if !distinct {
		return Value{}, ErrMalformed
	}
	if value.FieldTimes == nil { // they are in the order of Elements
		value.Elements = arranged
	}
	return value, nil
}

// decodeBody decodes a payload without its footer. It does not check for duplicates. d may be nil.
func decodeBody(body []byte, d *Decoder) (Value, error) {
	r := reader{data: body, decoder: d}
	value := r.value(r.byte(), nil)
	if times, extended := bytes.CutPrefix(r.data, []byte(activeTimesTag)); extended && body[0] == typeStream7 {
		r = reader{data: body, decoder: d, activeTimes: times}
		value = r.value(r.byte(), nil)
	}
	if r.failed || !value.complete() {
		return Value{}, ErrMalformed
	}
	return value, nil
}

// littleEndian decodes a signed integer of up to eight bytes.
func littleEndian(data []byte) int64 {
	var bits uint64
	for i, b := range data {
		bits |= uint64(b) << (8 * i)
	}
	unused := 64 - 8*len(data)
	return int64(bits<<unused) >> unused
}

// bitsOfScore returns a score's IEEE 754 bits.
//
// float: a number as it is stored
func bitsOfScore(score keyspace.Score) uint64 { return math.Float64bits(score.Float()) }

// scoreOfBits converts IEEE 754 bits to a score. It returns false for NaN.
//
// float: a number as it is stored
func scoreOfBits(bits uint64) (keyspace.Score, bool) {
	number := math.Float64frombits(bits)
	if math.IsNaN(number) {
		return 0, false
	}
	return keyspace.ScoreOf(number), true
}
