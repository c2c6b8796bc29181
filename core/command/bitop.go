package command

import "strings"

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
	// fold combines the accumulated bytes with those of the next source. It is nil for NOT.
	fold func(accumulated, other []byte)
	// withFirst, if set, keeps the first source out of the fold, and combines it with the result.
	withFirst func(first, others byte) byte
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
		return bitOperator{fold: exactlyOne()}, true
	case isWord(word, "diff"):
		return bitOperator{orBytes, func(first, others byte) byte { return first &^ others }}, true
	case isWord(word, "diff1"):
		return bitOperator{orBytes, func(first, others byte) byte { return others &^ first }}, true
	case isWord(word, "andor"):
		return bitOperator{orBytes, func(first, others byte) byte { return first & others }}, true
	}
	return operator, isWord(word, "not")
}

// exactlyOne returns a fold that keeps the bits that are set in exactly one source.
func exactlyOne() func(accumulated, other []byte) {
	var repeated []byte
	return func(accumulated, other []byte) {
		if repeated == nil {
			repeated = make([]byte, len(accumulated))
		}
		for i, b := range other {
			repeated[i] |= accumulated[i] & b
			accumulated[i] = (accumulated[i] | b) &^ repeated[i]
		}
	}
}

// andBytes treats other as padded with zeros.
func andBytes(accumulated, other []byte) {
	for i, b := range other {
		accumulated[i] &= b
	}
	clear(accumulated[len(other):])
}

func orBytes(accumulated, other []byte) {
	for i, b := range other {
		accumulated[i] |= b
	}
}

func xorBytes(accumulated, other []byte) {
	for i, b := range other {
		accumulated[i] ^= b
	}
}

func notBytes(text []byte) {
	for i := range text {
		text[i] = ^text[i]
	}
}

// bitOperation implements BITOP. An absent key is an empty string, and shorter strings are padded
// with zeros.
func bitOperation(c *Context) {
	operator, ok := parseBitOperator(c.Args[1])
	destination, sources := c.Args[2], c.Args[3:]
	switch {
	case !ok:
		c.fail(errSyntax)
		return
	case operator.fold == nil && len(sources) != 1:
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
	c.extend(destination, result) // as in Redis, the result has the raw encoding
	c.Reply.Int(int64(longest))
}

// combine applies the operator to the sources. The caller has already read them, so the lookups
// here cannot expire a key.
func (c *Context) combine(operator bitOperator, sources [][]byte, length int) []byte {
	result := make([]byte, length)
	first, _ := c.Space.Lookup(c.Slot, sources[0], c.Wall)
	if operator.withFirst == nil {
		copy(result, first.Bytes(&c.scratch))
	}
	if operator.fold == nil {
		notBytes(result)
	}
	for _, key := range sources[1:] {
		value, _ := c.Space.Lookup(c.Slot, key, c.Wall)
		operator.fold(result, value.Bytes(&c.scratch))
	}
	if operator.withFirst != nil {
		text := first.Bytes(&c.scratch)
		for i, others := range result {
			var b byte
			if i < len(text) {
				b = text[i]
			}
			result[i] = operator.withFirst(b, others)
		}
	}
	return result
}
