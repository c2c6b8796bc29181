package command

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var hyperLogLogSpecs = []*Spec{
	{
		Name: "pfadd", Arity: -2, Flags: Write | DenyOOM | Fast, Categories: HyperLogLogCategory, Keys: oneKey("RW insert"),
		Group: "hyperloglog", Since: "2.8.9", Summary: "Adds elements to a HyperLogLog, and returns whether its estimate may have changed.",
		Complexity: "O(1) for each element",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "element", Type: StringArgument, Optional: true, Multiple: true}},
		Run:        hyperLogLogAdd,
	},
	{
		Name: "pfcount", Arity: -2, Flags: ReadOnly, Categories: HyperLogLogCategory, MayReplicate: true,
		Keys: KeySpec{
			First: 1, Last: -1, Step: 1, Flags: "RW access",
			Notes: "RW because it may change the internal representation of the key, and propagate to replicas",
		},
		Group: "hyperloglog", Since: "2.8.9", Summary: "Estimates the number of distinct elements in the union of HyperLogLogs.",
		Complexity: "O(1) for one key with a cached estimate, otherwise O(N) in the number of keys",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}},
		Run:        hyperLogLogCount,
	},
	{
		Name: "pfmerge", Arity: -2, Flags: Write | DenyOOM, Event: "pfadd", Categories: HyperLogLogCategory,
		Keys:     KeySpec{First: 1, Last: -1, Step: 1},
		KeyParts: []KeySpec{oneKey("RW access insert"), {First: 2, Last: -1, Step: 1, Flags: "RO access"}},
		Group:    "hyperloglog", Since: "2.8.9", Summary: "Merges HyperLogLogs into a destination.",
		Complexity: "O(N) in the number of keys",
		Arguments: []Argument{
			{Name: "destkey", Type: KeyArgument},
			{Name: "sourcekey", Type: KeyArgument, KeySpec: 1, Optional: true, Multiple: true},
		},
		Run: hyperLogLogMerge,
	},
	{
		Name: "pfdebug", Arity: 3, Flags: Write | DenyOOM | Admin, Categories: HyperLogLogCategory, Keys: subcommandKey("RW access"),
		Group: "hyperloglog", Since: "2.8.9", Summary: "Shows the registers of a HyperLogLog, or makes them dense.",
		Complexity: "O(1)",
		Internal:   true,
		Arguments:  []Argument{{Name: "subcommand", Type: StringArgument}, {Name: "key", Type: KeyArgument}},
		Run:        hyperLogLogDebug,
	},
	{
		Name: "pfselftest", Arity: 1, Flags: Admin, Categories: HyperLogLogCategory,
		Group: "hyperloglog", Since: "2.8.9", Summary: "Tests the sparse and dense HyperLogLog encodings.",
		Complexity: "O(1)",
		Internal:   true,
		Run:        hyperLogLogSelfTest,
	},
}

const (
	errNotHyperLogLog    Error = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errCorruptRegisters  Error = "INVALIDOBJ Corrupted HLL object detected"
	errMissingKey        Error = "ERR The specified key does not exist"
	errNotSparse         Error = "ERR HLL encoding is not sparse"
	errSelfTestRegisters Error = "TESTFAILED sparse and dense registers differ"
	errSelfTestEstimate  Error = "TESTFAILED the estimate is too inaccurate"
)

// hyperLogLogIn returns the HyperLogLog in a value, or nil if the key is absent. For any other
// value it writes an error reply.
func (c *Context) hyperLogLogIn(value keyspace.Value, found bool) (h hyperLogLog, ok bool) {
	if !found || !c.isString(value, found) {
		return nil, !found
	}
	text := value.Bytes(&c.scratch)
	if !isHyperLogLog(text) {
		c.fail(errNotHyperLogLog)
		return nil, false
	}
	return text, true
}

// sparseLimit returns the maximum size of a sparse HyperLogLog, in bytes.
func (c *Context) sparseLimit() int64 { return c.Settings.HyperLogLogSparse }

func hyperLogLogAdd(c *Context) {
	key := c.Args[1]
	value, found := c.find(key)
	borrowed, ok := c.hyperLogLogIn(value, found)
	if !ok {
		return
	}
	var h hyperLogLog
	if !found {
		h = newHyperLogLog()
	}
	for _, element := range c.Args[2:] {
		index, rank := registerOf(element)
		if found && !borrowed.isDense() {
			c.Work += len(borrowed) / 4 // sparse registers are searched from the start
		}
		if h == nil { // copy lazily, because most elements change nothing
			before, ok := borrowed.rank(index)
			if ok && before >= rank {
				continue
			}
			h = c.editable(borrowed)
		}
		if h, ok = h.raise(index, rank, c.sparseLimit()); !ok {
			c.fail(errCorruptRegisters)
			return
		}
	}
	if h != nil {
		h[staleAt] |= staleBit
		c.rewrite(key, value, found, h)
	}
	c.writeBit(h != nil)
}

// editable returns a copy of h that is valid until the next call.
func (c *Context) editable(h hyperLogLog) hyperLogLog {
	if len(h) > denseLength { // not worth keeping
		return slices.Clone(h)
	}
	c.registers = append(c.registers[:0], h...)
	return c.registers
}

// rewrite replaces a key's value with text and keeps its expiry. The mutations hold only the blocks
// that differ.
func (c *Context) rewrite(key []byte, value keyspace.Value, found bool, text []byte) {
	const block = 64           // not smaller, because each mutation has a header
	const stretch = 16 * block // skipped with one comparison if nothing in it differs
	if !found {
		c.set(key, text, 0)
		return
	}
	before := value.Bytes(&c.scratch)
	if len(before) > len(text) {
		c.set(key, text, value.ExpireAt())
		return
	}
	// Compare first, because the first mutation invalidates before.
	var parts [][2]int
	for at := 0; at < len(text); at += block {
		if far := at + stretch; at%stretch == 0 && far <= len(before) && bytes.Equal(before[at:far], text[at:far]) {
			at = far - block
			continue
		}
		end := min(at+block, len(text))
		switch {
		case end <= len(before) && bytes.Equal(before[at:end], text[at:end]):
		case len(parts) > 0 && parts[len(parts)-1][1] == at:
			parts[len(parts)-1][1] = end
		default:
			parts = append(parts, [2]int{at, end})
		}
	}
	for _, part := range parts {
		c.overwrite(key, uint32(part[0]), text[part[0]:part[1]])
	}
}

func hyperLogLogCount(c *Context) {
	if len(c.Args) > 2 {
		c.countUnion()
		return
	}
	key := c.Args[1]
	value, found := c.read(key)
	h, ok := c.hyperLogLogIn(value, found)
	switch {
	case !ok:
		return
	case !found:
		c.Reply.Int(0)
		return
	}
	count, known := h.cached()
	if !known {
		c.Work += registerWork
		counted, ok := h.count()
		if !ok {
			c.fail(errCorruptRegisters)
			return
		}
		count = counted.estimate()
		if !c.Server.MustHideExpired() && !c.NoCaching {
			c.overwrite(key, cachedCountAt, binary.LittleEndian.AppendUint64(c.scratch[:0], count))
		}
	}
	c.Reply.Int(int64(count))
}

// countUnion implements PFCOUNT of several keys.
func (c *Context) countUnion() {
	var all registerUnion
	for _, key := range c.Args[1:] {
		c.Work += registerWork
		value, found := c.read(key)
		h, ok := c.hyperLogLogIn(value, found)
		switch {
		case !ok:
			return
		case found && !all.add(h):
			c.fail(errCorruptRegisters)
			return
		}
	}
	counted := all.registers().countDense()
	c.Reply.Int(int64(counted.estimate()))
}

// hyperLogLogMerge implements PFMERGE. The result is dense if any input is.
func hyperLogLogMerge(c *Context) {
	var all registerUnion
	dense := false
	for _, key := range c.Args[1:] {
		c.Work += registerWork
		value, found := c.read(key)
		h, ok := c.hyperLogLogIn(value, found)
		switch {
		case !ok:
			return
		case found && !all.add(h):
			c.fail(errCorruptRegisters)
			return
		}
		dense = dense || found && h.isDense()
	}
	key := c.Args[1]
	value, found := c.find(key)
	merged := newHyperLogLog()
	if found {
		merged = c.editable(value.Bytes(&c.scratch))
	}
	registers := all.registers()
	for at := 0; at < registerCount && !dense && !merged.isDense(); at += blockRegisters {
		if registers.isZeroBlock(at) {
			continue
		}
		for i := at; i < at+blockRegisters; i++ {
			if rank := registers.register(i); rank > 0 {
				merged, _ = merged.raise(i, rank, c.sparseLimit())
			}
		}
	}
	if dense || merged.isDense() { // registers include those of the destination
		copy(registers, merged[:hyperLogLogHeader])
		registers[encodingAt] = denseEncoding
		c.registers = append(c.registers[:0], registers...)
		merged = c.registers
	}
	merged[staleAt] |= staleBit
	if found { // Redis publishes the event even if nothing changes
		c.SetEvent(eventUnnamed)
		c.addEvent("pfadd", key)
	}
	c.rewrite(key, value, found, merged)
	c.ok()
}

func hyperLogLogDebug(c *Context) {
	word, key := c.Args[1], c.Args[2]
	value, found := c.find(key)
	h, ok := c.hyperLogLogIn(value, found)
	switch {
	case !ok:
	case !found:
		c.fail(errMissingKey)
	case isWord(word, "encoding") && h.isDense():
		c.Reply.Simple("dense")
	case isWord(word, "encoding"):
		c.Reply.Simple("sparse")
	case isWord(word, "decode") && h.isDense():
		c.fail(errNotSparse)
	case isWord(word, "decode"):
		c.Reply.BulkString(h.describe())
	case isWord(word, "getreg"), isWord(word, "todense"):
		dense, ok := h.dense()
		if !ok {
			c.fail(errCorruptRegisters)
			return
		}
		wasSparse := !h.isDense()
		if wasSparse {
			c.rewrite(key, value, found, dense)
		} else {
			dense = slices.Clone(dense)
		}
		if isWord(word, "todense") {
			c.writeBit(wasSparse)
			return
		}
		c.Reply.Array(registerCount)
		for i := range registerCount {
			c.Reply.Int(int64(dense.register(i)))
		}
	default:
		c.fail(Error(fmt.Sprintf("ERR Unknown PFDEBUG subcommand '%s'", word)))
	}
}

// describe lists the sparse runs: z and Z for one- and two-byte runs of zeros, and v for ranks.
func (h hyperLogLog) describe() string {
	var runs []string
	for at := hyperLogLogHeader; at < len(h); {
		rank, length, size := readRun(h[at:])
		switch {
		case size == 0:
			return strings.Join(runs, " ")
		case rank > 0:
			runs = append(runs, fmt.Sprintf("v:%d,%d", rank, length))
		case size == 1:
			runs = append(runs, fmt.Sprintf("z:%d", length))
		default:
			runs = append(runs, fmt.Sprintf("Z:%d", length))
		}
		at += size
	}
	return strings.Join(runs, " ")
}

// hyperLogLogSelfTest counts a few thousand elements in both encodings.
func hyperLogLogSelfTest(c *Context) {
	const elements, tolerated = 4000, 200 // the standard error is 0.81%
	sparse := newHyperLogLog()
	dense, _ := sparse.dense()
	for i := range uint64(elements) {
		index, rank := registerOf(binary.LittleEndian.AppendUint64(c.scratch[:0], i))
		sparse, _ = sparse.raise(index, rank, denseLength)
		dense, _ = dense.raise(index, rank, denseLength)
	}
	counted, ok := sparse.count()
	again, _ := dense.count()
	switch count := counted.estimate(); {
	case !ok || counted != again:
		c.fail(errSelfTestRegisters)
	case count < elements-tolerated || count > elements+tolerated:
		c.fail(errSelfTestEstimate)
	default:
		c.ok()
	}
}
