package command

import (
	"crypto/subtle"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var bitopSpec = &Spec{
	Name: "bitop", Arity: -4, Flags: Write | DenyOOM, Event: "set", Categories: BitmapCategory,
	Keys: KeySpec{First: 2, Last: -1, Step: 1},
	KeyParts: []KeySpec{
		{First: 2, Last: 2, Step: 1, Flags: "OW update"}, {First: 3, Last: -1, Step: 1, Flags: "RO access"},
	},
	Group: "bitmap", Since: "2.6.0", Summary: "Applies a bitwise operation to strings and stores the result.",
	Complexity: "O(N) in the lengths of the values",
	Arguments: []Argument{
		{Name: "operation", Type: OneOf, Arguments: []Argument{
			token("AND", ""), token("OR", ""), token("XOR", ""), token("NOT", ""),
			token("DIFF", "8.2.0"), token("DIFF1", "8.2.0"), token("ANDOR", "8.2.0"), token("ONE", "8.2.0"),
		}},
		{Name: "destkey", Type: KeyArgument},
		{Name: "key", Type: KeyArgument, Multiple: true, KeySpec: 1},
	},
	Run: bitOperation,
}

const errBitopNot Error = "ERR BITOP NOT must be called with a single source key."

// bitOperator says how BITOP combines its sources.
type bitOperator struct {
	// fold combines the accumulated bytes with those of the next source. It is nil for NOT and
	// ONE.
	fold func(accumulated, other []byte)
	// withFirst, if set, keeps the first source out of the fold, and combines it with the result.
	withFirst func(others, first []byte)
	// isOne is set for ONE, which needs more state than the accumulated bytes.
	isOne bool
}

// parseBitOperator returns the operator for a keyword.
func parseBitOperator(word []byte) (operator bitOperator, ok bool) {
	switch {
	case isWord(word, "and"):
		return bitOperator{fold: andBytes}, true
	case isWord(word, "or"):
		return bitOperator{fold: orBytes}, true
	case isWord(word, "xor"):
		return bitOperator{fold: xorBytes}, true
	case isWord(word, "one"):
		return bitOperator{isOne: true}, true
	case isWord(word, "diff"):
		return bitOperator{fold: orBytes, withFirst: onlyInFirst}, true
	case isWord(word, "diff1"):
		return bitOperator{fold: orBytes, withFirst: andNotBytes}, true
	case isWord(word, "andor"):
		return bitOperator{fold: orBytes, withFirst: andBytes}, true
	}
	return operator, isWord(word, "not")
}

// addOnce folds other into once, which has the bits that are set in exactly one source so far, and
// into repeated, which has those that are set in several.
func addOnce(once, repeated, other []byte) {
	le := binary.LittleEndian
	for at := 0; at+8 <= len(other); at += 8 {
		single, several := once[at:at+8:at+8], repeated[at:at+8:at+8]
		a, b := le.Uint64(single), le.Uint64(other[at:at+8:at+8])
		again := le.Uint64(several) | a&b
		le.PutUint64(several, again)
		le.PutUint64(single, (a|b)&^again)
	}
	for i := len(other) &^ 7; i < len(other); i++ {
		repeated[i] |= once[i] & other[i]
		once[i] = (once[i] | other[i]) &^ repeated[i]
	}
}

// maskBytes computes (accumulated^flipOwn)&(other^flipOther)^flipResult in place, for the length of
// other. Each flip is 0 or allBits, which yields AND, OR and AND NOT.
func maskBytes(accumulated, other []byte, flipOwn, flipOther, flipResult uint64) {
	le, at := binary.LittleEndian, 0
	for ; at+32 <= len(other); at += 32 {
		a, b := (*[32]byte)(accumulated[at:at+32:at+32]), (*[32]byte)(other[at:at+32:at+32])
		le.PutUint64(a[0:], (le.Uint64(a[0:])^flipOwn)&(le.Uint64(b[0:])^flipOther)^flipResult)
		le.PutUint64(a[8:], (le.Uint64(a[8:])^flipOwn)&(le.Uint64(b[8:])^flipOther)^flipResult)
		le.PutUint64(a[16:], (le.Uint64(a[16:])^flipOwn)&(le.Uint64(b[16:])^flipOther)^flipResult)
		le.PutUint64(a[24:], (le.Uint64(a[24:])^flipOwn)&(le.Uint64(b[24:])^flipOther)^flipResult)
	}
	for ; at < len(other); at++ {
		accumulated[at] = (accumulated[at]^byte(flipOwn))&(other[at]^byte(flipOther)) ^ byte(flipResult)
	}
}

const allBits = 1<<64 - 1

// andBytes treats other as padded with zeros.
func andBytes(accumulated, other []byte) {
	maskBytes(accumulated, other, 0, 0, 0)
	clear(accumulated[len(other):])
}

func onlyInFirst(others, first []byte) {
	maskBytes(others, first, allBits, 0, 0)
	clear(others[len(first):])
}

func andNotBytes(accumulated, other []byte) { maskBytes(accumulated, other, 0, allBits, 0) }
func orBytes(accumulated, other []byte)     { maskBytes(accumulated, other, allBits, allBits, allBits) }
func xorBytes(accumulated, other []byte)    { subtle.XORBytes(accumulated, accumulated, other) }
func notBytes(text []byte)                  { maskBytes(text, text, 0, 0, allBits) }

// bitOperation implements BITOP. An absent key is an empty string, and shorter strings are padded
// with zeros.
func bitOperation(c *Context) {
	operator, ok := parseBitOperator(c.Args[1])
	destination, sources := c.Args[2], c.Args[3:]
	switch {
	case !ok:
		c.fail(errSyntax)
		return
	case operator.fold == nil && !operator.isOne && len(sources) != 1:
		c.fail(errBitopNot)
		return
	case operator.withFirst != nil && len(sources) < 2:
		c.fail(Error("ERR BITOP " + strings.ToUpper(string(c.Args[1])) + " must be called with at least two source keys."))
		return
	}
	longest := 0
	for _, key := range sources {
		value, found, ok := c.readString(key)
		if !ok {
			return
		}
		if found {
			longest = max(longest, value.Len())
		}
	}
	if longest == 0 {
		c.delete(destination)
		c.Reply.Int(0)
		return
	}
	c.chargeBytes(longest * (len(sources) + 1))
	result := c.combine(operator, sources, longest)
	c.replace(destination, nil, 0)
	// Appending gives the result the raw encoding, as in Redis.
	c.mutation = keyspace.Mutation{Kind: keyspace.Append, Slot: c.Slot, Key: destination, Value: result}
	c.applyDropping()
	c.Reply.Int(int64(longest))
}

// combine applies the operator to the sources. The caller has already read them, so the lookups
// here cannot expire a key.
func (c *Context) combine(operator bitOperator, sources [][]byte, length int) []byte {
	first, _ := c.Space.Lookup(c.Slot, sources[0], c.Wall)
	var initial []byte
	if operator.withFirst == nil {
		initial = first.Bytes(&c.scratch)
	}
	result := make([]byte, length) // the compiler does not clear memory that a copy then fills
	copy(result, initial)
	if operator.isOne {
		c.keepExactlyOne(result, sources[1:])
		return result
	}
	if operator.fold == nil {
		notBytes(result)
	}
	for _, key := range sources[1:] {
		value, _ := c.Space.Lookup(c.Slot, key, c.Wall)
		operator.fold(result, value.Bytes(&c.scratch))
	}
	if operator.withFirst != nil {
		operator.withFirst(result, first.Bytes(&c.scratch))
	}
	return result
}

// keepExactlyOne leaves in result the bits that are set in exactly one of it and the sources. It
// works block by block, so that its state needs no second buffer as long as the result.
func (c *Context) keepExactlyOne(result []byte, sources [][]byte) {
	const blockBytes = 8 << 10
	texts := make([][]byte, 0, 8)
	for _, key := range sources {
		value, _ := c.Space.Lookup(c.Slot, key, c.Wall)
		text := value.Bytes(&c.scratch)
		if len(text) <= len(c.scratch) { // it may be in scratch
			text = slices.Clone(text)
		}
		texts = append(texts, text)
	}
	for block := range slices.Chunk(result, blockBytes) {
		repeated := append(c.encoded[:0], make([]byte, len(block))...)
		c.keepEncoded(repeated)
		for i, text := range texts {
			size := min(len(text), len(block))
			addOnce(block, repeated, text[:size])
			texts[i] = text[size:]
		}
		texts = slices.DeleteFunc(texts, func(text []byte) bool { return len(text) == 0 })
	}
}
