package command

import (
	"math"
	"math/bits"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var lcsSpec = &Spec{
	Name: "lcs", Arity: -3, Flags: ReadOnly, Categories: StringCategory,
	Keys:  KeySpec{First: 1, Last: 2, Step: 1, Flags: "RO access"},
	Group: "string", Since: "7.0.0", Summary: "Finds a longest common subsequence of the values of two keys.",
	Complexity: "O(N*M) in the lengths of the values",
	Arguments: []Argument{
		{Name: "key1", Type: KeyArgument},
		{Name: "key2", Type: KeyArgument},
		{Name: "len", Type: TokenArgument, Token: "LEN", Optional: true},
		{Name: "idx", Type: TokenArgument, Token: "IDX", Optional: true},
		{Name: "min-match-len", Type: IntegerArgument, Token: "MINMATCHLEN", Optional: true},
		{Name: "withmatchlen", Type: TokenArgument, Token: "WITHMATCHLEN", Optional: true},
	},
	Run: longestCommonSubsequence,
}

const (
	errLCSType    Error = "ERR The specified keys must contain string values"
	errLCSChoice  Error = "ERR If you want both the length and indexes, please just use IDX."
	errLCSTooLong Error = "ERR String too long for LCS"
	errLCSMemory  Error = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
)

// lcsOptions are the options of LCS.
type lcsOptions struct {
	length, indexes, withMatchLength bool
	// minMatchLength is the length of the shortest match to list.
	minMatchLength int64
}

// lcsOptions parses the options, or writes an error reply.
func (c *Context) lcsOptions(args [][]byte) (o lcsOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case isWord(word, "idx"):
			o.indexes = true
		case isWord(word, "len"):
			o.length = true
		case isWord(word, "withmatchlen"):
			o.withMatchLength = true
		case isWord(word, "minmatchlen") && i+1 < len(args):
			i++
			if o.minMatchLength, ok = c.integer(args[i]); !ok {
				return o, false
			}
		default:
			c.fail(errSyntax)
			return o, false
		}
	}
	if o.indexes && o.length {
		c.fail(errLCSChoice)
		return o, false
	}
	return o, true
}

func longestCommonSubsequence(c *Context) {
	first, firstFound := c.read(c.Args[1])
	a := first.Append(nil) // copy, because the second lookup may invalidate first
	second, secondFound := c.read(c.Args[2])
	if firstFound && first.Type() != keyspace.String || secondFound && second.Type() != keyspace.String {
		c.fail(errLCSType)
		return
	}
	b := second.Append(nil)
	c.chargeBytes(len(a) + len(b))
	options, ok := c.lcsOptions(c.Args[3:])
	if !ok {
		return
	}
	const cellSize = 4
	switch cells := (uint64(len(a)) + 1) * (uint64(len(b)) + 1); {
	case uint64(max(len(a), len(b))) >= math.MaxUint32-1:
		c.fail(errLCSTooLong)
		return
	case cells > uint64(c.maxStringLength())/cellSize:
		c.fail(errLCSMemory)
		return
	}
	table := newLCSTable(a, b)
	c.Work += (len(a) + 1) * (len(b) + 1) / 4
	switch {
	case options.indexes:
		c.writeMatches(table, &options)
	case options.length:
		c.Reply.Int(int64(table.length))
	default:
		c.Reply.Bulk(table.subsequence())
	}
}

// lcsTable is the textbook dynamic programming table, with the length of the longest common
// subsequence of a[:i] and b[:j] for all i and j. Along a row, that length grows by 0 or 1, so a
// cell takes one bit, and one addition computes 64 cells.
type lcsTable struct {
	a, b []byte
	// level has a set bit for each cell that equals the one to its left. Word j/64*len(a)+i holds
	// that of a[i] and b[j].
	level []uint64
	// length is the length of the subsequence.
	length int
}

func newLCSTable(a, b []byte) *lcsTable {
	t := &lcsTable{a: a, b: b, level: make([]uint64, 0, (len(b)+63)/64*len(a))}
	carries := make([]uint8, len(a))
	for columns := range slices.Chunk(b, 64) {
		var positions [256]uint64
		for j, char := range columns {
			positions[char] |= 1 << j
		}
		row := uint64(math.MaxUint64)
		for i, char := range a {
			// In each run of level cells, the step that ends it moves to the first match.
			matches := row & positions[char]
			sum, carry := bits.Add64(row, matches, uint64(carries[i]))
			row = sum | row&^matches
			carries[i] = uint8(carry)
			t.level = append(t.level, row)
		}
		t.length += bits.OnesCount64(^row)
	}
	return t
}

// grows reports whether b[j] lengthens the subsequence of a[:i+1] and b[:j].
func (t *lcsTable) grows(i, j int) bool { return t.level[j/64*len(t.a)+i]>>(j%64)&1 == 0 }

// walk visits the positions of a longest common subsequence, from last to first. If there are
// several, it picks the same one as Redis.
func (t *lcsTable) walk(visit func(i, j int)) {
	for i, j := len(t.a), len(t.b); i > 0 && j > 0; {
		switch {
		case t.a[i-1] == t.b[j-1]:
			i--
			j--
			visit(i, j)
		case t.grows(i-1, j-1):
			i--
		default:
			j--
		}
	}
}

// subsequence returns the bytes of the subsequence.
func (t *lcsTable) subsequence() []byte {
	result := make([]byte, t.length)
	next := len(result)
	t.walk(func(i, _ int) {
		next--
		result[next] = t.a[i]
	})
	return result
}

// lcsMatch is a part of the subsequence that is contiguous in both strings. The indexes are
// inclusive.
type lcsMatch struct{ firstA, lastA, firstB, lastB int }

// matches returns the contiguous parts, last first.
func (t *lcsTable) matches() (matches []lcsMatch) {
	t.walk(func(i, j int) {
		if n := len(matches); n > 0 && matches[n-1].firstA == i+1 && matches[n-1].firstB == j+1 {
			matches[n-1].firstA, matches[n-1].firstB = i, j
			return
		}
		matches = append(matches, lcsMatch{firstA: i, lastA: i, firstB: j, lastB: j})
	})
	return matches
}

// writeMatches writes the reply of IDX.
func (c *Context) writeMatches(t *lcsTable, options *lcsOptions) {
	shown := slices.DeleteFunc(t.matches(), func(m lcsMatch) bool { return int64(m.lastA-m.firstA+1) < options.minMatchLength })
	w := c.Reply
	w.Map(2)
	w.BulkString("matches")
	w.Array(len(shown))
	for _, match := range shown {
		if options.withMatchLength {
			w.Array(3)
		} else {
			w.Array(2)
		}
		w.Array(2)
		w.Int(int64(match.firstA))
		w.Int(int64(match.lastA))
		w.Array(2)
		w.Int(int64(match.firstB))
		w.Int(int64(match.lastB))
		if options.withMatchLength {
			w.Int(int64(match.lastA - match.firstA + 1))
		}
	}
	w.BulkString("len")
	w.Int(int64(t.length))
}
