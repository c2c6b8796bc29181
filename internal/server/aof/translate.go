package aof

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"math"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// translate changes the arguments of a logged command, in place, so that Ember does what the server
// did. The number of arguments must fit the command.
func translate(name string, args [][]byte) {
	switch name {
	case "restore", "restore-asking":
		addMissingChecksum(args[3])
	case "lset":
		// Redis 7.2 and Valkey keep 32 bits of the index. Earlier versions refuse a larger one.
		if index, ok := keyspace.ParseInteger(args[2]); ok && index != int64(int32(index)) {
			args[2] = integerText(int64(int32(index)))
		}
	case "bitfield":
		translateBitfield(args[2:])
	case "xgroup|create", "xgroup|setid":
		// A counter that has overflowed is unknown.
		last := len(args) - 1
		if isWord(args[last-1], "entriesread") && bytes.HasPrefix(args[last], []byte("-")) {
			args[last] = integerText(keyspace.UnknownRead)
		}
	}
}

func integerText(number int64) []byte { return strconv.AppendInt(nil, number, 10) }

// translateBitfield imitates an overflow in Redis and Valkey: under OVERFLOW SAT, they set a signed
// field to its maximum if the value is at least 2^63 less than that.
func translateBitfield(args [][]byte) {
	saturates := false
	for ; len(args) >= 4; args = args[1:] { // no other argument can be one of these words
		switch {
		case isWord(args[0], "overflow"):
			saturates = isWord(args[1], "sat")
		case saturates && isWord(args[0], "set") && len(args[1]) > 1 && isWord(args[1][:1], "i"):
			bits, _ := keyspace.ParseInteger(args[1][1:])
			value, _ := keyspace.ParseInteger(args[3])
			if bits < 1 || bits > 63 {
				continue
			}
			if greatest := int64(1)<<(bits-1) - 1; value <= math.MinInt64+greatest {
				args[3] = integerText(greatest)
			}
		}
	}
}

var errNegativeOffset = errors.New("servers differ in what a negative offset stores. " +
	"Let the source server rewrite the file with BGREWRITEAOF")

// hasNegativeOffset reports whether a command is a ZRANGESTORE with such a LIMIT. It should select
// nothing, but some versions count from the end of the range, in one of their encodings.
func hasNegativeOffset(name string, args [][]byte) bool {
	if name != "zrangestore" {
		return false
	}
	options := args[5:]
	at := slices.IndexFunc(options, func(arg []byte) bool { return isWord(arg, "limit") })
	return at >= 0 && at+1 < len(options) && bytes.HasPrefix(options[at+1], []byte("-"))
}

// hasRelativeExpiry reports whether a command gives a key a time to live instead of an expiry time.
// Only Redis 6 and earlier log such commands.
func hasRelativeExpiry(name string, args [][]byte) bool {
	switch name {
	case "setex", "psetex", "expire", "pexpire":
		return true
	case "restore", "restore-asking":
		return !slices.ContainsFunc(args[4:], func(arg []byte) bool { return isWord(arg, "absttl") })
	case "set":
		for i := 3; i+1 < len(args); i++ {
			if isWord(args[i], "ex") || isWord(args[i], "px") {
				_, isOption := keyspace.ParseInteger(args[i+1]) // otherwise it is the value of IFEQ
				return isOption
			}
		}
	}
	return false
}

// jonesTable is for Redis's CRC-64, which unlike Go's does not invert the sum.
var jonesTable = crc64.MakeTable(0x95ac9329ac4bc9b5)

// addMissingChecksum completes a payload whose checksum is 0, as in an atomic migration of Redis.
func addMissingChecksum(payload []byte) {
	if covered, isMissing := bytes.CutSuffix(payload, make([]byte, crc64.Size)); isMissing {
		binary.LittleEndian.PutUint64(payload[len(covered):], ^crc64.Update(^uint64(0), jonesTable, covered))
	}
}
