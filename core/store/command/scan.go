package command

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const errBadCursor Error = "ERR invalid cursor"

// defaultScanCount is the default COUNT of SCAN.
const defaultScanCount = 10

// scanOptions are the options of SCAN.
type scanOptions struct {
	count int
	// pattern and typeName are nil if they do not filter.
	pattern, typeName []byte
	// onlyElements omits the values of a hash or the scores of a sorted set.
	onlyElements bool
}

func scan(c *Context) {
	cursor, ok := parseCursor(c.Args[1])
	if !ok {
		c.fail(errBadCursor)
		return
	}
	options, ok := c.scanOptions(c.Args[2:])
	if !ok {
		return
	}
	order := slotsOrder
	if c.standalone() {
		order = databaseOrder
	}
	if cursor, ok = c.positionOf(cursor, order); !ok {
		return
	}
	var expired [][]byte
	var wanted func(key []byte) bool
	if options.pattern != nil {
		wanted = func(key []byte) bool {
			matches := globMatch(options.pattern, key, false)
			if !matches { // scanKey charges for the others
				c.chargeScan(len(key))
			}
			return matches
		}
	}
	next := c.allData().ScanMatching(c.Session.Database, cursor, options.count, wanted, func(key []byte, value keyspace.Value) {
		expired = c.scanKey(&options, key, value, expired)
	})
	c.writeScanned(strconv.FormatUint(c.cursorOf(next, order), 10), expired)
}

// scanKey adds a key to c.keys if it matches the options, or to expired.
func (c *Context) scanKey(options *scanOptions, key []byte, value keyspace.Value, expired [][]byte) [][]byte {
	c.chargeScan(len(key))
	switch {
	case options.pattern != nil && !globMatch(options.pattern, key, false):
	case value.Expired(c.Wall) && !c.Space.Pinned(c.keySlot(key), key):
		return append(expired, bytes.Clone(key))
	case options.typeName != nil && !isWord(options.typeName, value.Type().String()):
	default:
		c.keys = append(c.keys, key)
	}
	return expired
}

// writeScanned writes the next cursor and c.keys, and deletes the expired keys that the scan met.
func (c *Context) writeScanned(cursor string, expired [][]byte) {
	c.Reply.Array(2)
	c.Reply.BulkString(cursor)
	c.writeKeys()
	for _, key := range expired {
		c.expire(c.keySlot(key), key)
	}
}

// writeKeys writes c.keys as an array and clears it.
func (c *Context) writeKeys() {
	c.Reply.Array(len(c.keys))
	for _, key := range c.keys {
		c.Reply.Bulk(key)
	}
	clear(c.keys)
	c.keys = c.keys[:0]
}

// scanOptions parses the options, or writes an error reply.
func (c *Context) scanOptions(args [][]byte) (o scanOptions, ok bool) {
	o.count = defaultScanCount
	for ; len(args) > 0; args = args[1:] {
		word := args[0]
		if isWord(word, "novalues") || isWord(word, "noscores") {
			if o.onlyElements = true; !c.allowsOnlyElements(word) {
				return o, false
			}
			continue
		}
		if args = args[1:]; len(args) == 0 {
			c.fail(errSyntax)
			return o, false
		}
		argument := args[0]
		switch {
		case isWord(word, "count"):
			count, ok := c.integer(argument)
			if !ok {
				return o, false
			}
			if count < 1 {
				c.fail(errSyntax)
				return o, false
			}
			o.count = int(min(count, math.MaxInt32))
		case isWord(word, "match"):
			o.pattern = argument
			if string(argument) == "*" {
				o.pattern = nil // unlike globMatch, this also matches the empty key
			}
		case isWord(word, "type"):
			o.typeName = argument
		default:
			c.fail(errSyntax)
			return o, false
		}
	}
	return o, true
}

// allowsOnlyElements reports whether the command has the option NOVALUES or NOSCORES, or writes an
// error reply.
func (c *Context) allowsOnlyElements(option []byte) bool {
	switch {
	case isWord(option, "novalues") && c.Spec.Name != "hscan":
		c.fail(Error("ERR NOVALUES option can only be used in HSCAN"))
	case isWord(option, "noscores") && c.Spec.Name != "zscan":
		c.fail(Error("ERR NOSCORES option can only be used in ZSCAN"))
	default:
		return true
	}
	return false
}

// parseCursor parses a cursor like C's strtoul: an empty string is 0, and a sign is allowed.
func parseCursor(text []byte) (uint64, bool) {
	if len(text) == 0 {
		return 0, true
	}
	negative := text[0] == '-'
	if negative || text[0] == '+' {
		text = text[1:]
	}
	if len(text) == 0 || text[0] < '0' || text[0] > '9' {
		return 0, false // reject a second sign
	}
	cursor, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return 0, false
	}
	if negative {
		cursor = -cursor
	}
	return cursor, true
}
