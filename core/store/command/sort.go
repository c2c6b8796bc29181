package command

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// sortArguments document SORT_RO. SORT adds a destination.
var sortArguments = []Argument{
	{Name: "key", Type: KeyArgument},
	{Name: "pattern", Type: PatternArgument, Token: "BY", KeySpec: 1, Optional: true},
	{Name: "offset_count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
		{Name: "offset", Type: IntegerArgument}, {Name: "count", Type: IntegerArgument},
	}},
	{Name: "pattern", Type: PatternArgument, Token: "GET", KeySpec: 1, Optional: true, Multiple: true, MultipleToken: true},
	{Name: "order", Type: OneOf, Optional: true, Arguments: []Argument{token("ASC", ""), token("DESC", "")}},
	{Name: "sorting", Type: TokenArgument, Token: "ALPHA", Optional: true},
}

// sortParts are the keys of SORT. SORT_RO has no destination.
var sortParts = []KeySpec{
	oneKey("RO access"),
	{Unknown: true, Flags: "RO access", Notes: "For the optional BY/GET keyword. It is marked 'unknown' because the key names derive from the content of the key we sort"},
	{Unknown: true, Flags: "OW update", Notes: "For the optional STORE keyword. It is marked 'unknown' because the keyword can appear anywhere in the argument array"},
}

var sortSpecs = []*Spec{
	{
		Name: "sort", Arity: -2, Flags: Write | DenyOOM, Event: "sortstore", Categories: SetCategory | SortedSetCategory | ListCategory | DangerousCategory,
		Keys: oneKey("RO access"), KeyParts: sortParts, OptionKeys: sortDestination,
		Group: "generic", Since: "1.0.0", Summary: "Returns the elements of a list, set or sorted set in order, or stores them as a list.",
		Complexity: "O(N+M*log(M)) for N elements, and M that are returned",
		Arguments:  append(sortArguments[:6:6], Argument{Name: "destination", Type: KeyArgument, Token: "STORE", KeySpec: 2, Optional: true}),
		Run:        sortElements,
	},
	{
		Name: "sort_ro", Arity: -2, Flags: ReadOnly, Categories: SetCategory | SortedSetCategory | ListCategory | DangerousCategory,
		Keys: oneKey("RO access"), KeyParts: sortParts[:2],
		Group: "generic", Since: "7.0.0", Summary: "Returns the elements of a list, set or sorted set in order.",
		Complexity: "O(N+M*log(M)) for N elements, and M that are returned",
		Arguments:  sortArguments,
		Run:        sortElements,
	},
}

const (
	errSortBy    Error = "ERR BY option of SORT denied in Cluster mode."
	errSortGet   Error = "ERR GET option of SORT denied in Cluster mode."
	errNotScores Error = "ERR One or more scores can't be converted into double"
)

// sortDestination returns the position of the key after STORE.
func sortDestination(args [][]byte) (at, none int) {
	for i := 2; i < len(args); i++ {
		switch {
		case isWord(args[i], "limit"):
			i += 2
		case isWord(args[i], "by"), isWord(args[i], "get"):
			i++
		case isWord(args[i], "store") && i+1 < len(args):
			i++
			at = i
		}
	}
	return at, 0
}

// sortOptions are the options of SORT.
type sortOptions struct {
	descending, alphabetic, unsorted bool
	offset, count                    int64 // a negative count means all
	target                           []byte
	// by is the pattern of BY, if it names keys, and get has those of GET.
	by  []byte
	get [][]byte
}

// sortOptions parses the options, or writes an error reply.
func (c *Context) sortOptions(args [][]byte) (o sortOptions, ok bool) {
	o.count = -1
	for len(args) > 0 {
		word, taken := args[0], 1
		switch {
		case isWord(word, "asc"):
			o.descending = false
		case isWord(word, "desc"):
			o.descending = true
		case isWord(word, "alpha"):
			o.alphabetic = true
		case isWord(word, "limit") && len(args) > 2:
			taken = 3
			if o.offset, ok = c.integer(args[1]); !ok {
				return o, false
			}
			if o.count, ok = c.integer(args[2]); !ok {
				return o, false
			}
		case isWord(word, "store") && len(args) > 1 && c.Spec.Flags.Has(Write):
			taken, o.target = 2, args[1]
		case isWord(word, "by") && len(args) > 1:
			// A pattern with '*' names other keys, which may be in any slot. A pattern without one
			// means "do not sort".
			if taken = 2; bytes.IndexByte(args[1], '*') < 0 {
				o.unsorted = true
			} else if o.by = args[1]; !c.allowsPattern("BY", errSortBy) {
				return o, false
			}
		case isWord(word, "get") && len(args) > 1:
			if taken, o.get = 2, append(o.get, args[1]); !c.allowsPattern("GET", errSortGet) {
				return o, false
			}
		default:
			c.fail(errSyntax)
			return o, false
		}
		args = args[taken:]
	}
	return o, true
}

func sortElements(c *Context) {
	o, ok := c.sortOptions(c.Args[2:])
	if !ok {
		return
	}
	value, found := c.read(c.Args[1])
	if found && value.Type() != keyspace.List && value.Type() != keyspace.PlainSet && value.Type() != keyspace.SortedSet {
		c.fail(errWrongType)
		return
	}
	var sorted [][]byte
	// A set has no order of its own, so it is sorted where the result must be reproducible.
	reproducible := o.target != nil || (c.InScript && c.standalone())
	switch {
	case !found:
	case o.unsorted && (value.Type() != keyspace.PlainSet || !reproducible):
		sorted = c.unsortedRange(&o, value)
	default:
		c.chargeValue(value)
		if sorted, ok = c.sortCandidates(&o, value); ok {
			sorted, ok = c.sort(&o, sorted)
		}
		if !ok {
			c.fail(errNotScores)
			return
		}
		first, count := o.limit(len(sorted))
		sorted = sorted[first:][:count]
	}
	if o.get != nil {
		sorted = c.lookUpPatterns(o.get, sorted)
	}
	if o.target != nil {
		c.storeAt(o.target, &rdb.Value{Kind: keyspace.List, Elements: sorted})
		return
	}
	c.Reply.Array(len(sorted))
	for _, element := range sorted {
		if element == nil && o.get != nil {
			c.Reply.Null()
		} else {
			c.Reply.Bulk(element)
		}
	}
}

// unsortedRange copies only the elements that LIMIT selects, in the collection's own order.
func (c *Context) unsortedRange(o *sortOptions, value keyspace.Value) [][]byte {
	first, count := o.limit(value.Count())
	rows := value.Rows(first)
	if o.descending && value.Type() != keyspace.PlainSet {
		rows = value.RowsBackward(value.Count() - 1 - first)
	}
	elements := c.newElementCopies(count)
	for row := range rows {
		if len(elements.list) == count {
			break
		}
		elements.add(row)
		c.chargeElements(1)
		c.chargeBytes(row.Element().Len())
	}
	return elements.list
}

// sortCandidates copies the elements of a collection. If they are sorted by themselves, it omits
// those that come after the end of LIMIT, and reports false if they must be numbers and are not.
func (c *Context) sortCandidates(o *sortOptions, value keyspace.Value) ([][]byte, bool) {
	end, few := o.end(value.Count())
	if !few || o.by != nil || o.unsorted {
		elements := c.newElementCopies(value.Count())
		for row := range value.Rows(0) {
			elements.add(row)
		}
		return elements.list, true
	}
	first := selection[scoredRow]{limit: end, compare: compareScoredRows}
	if o.descending {
		first.compare = func(a, b scoredRow) int { return compareScoredRows(b, a) }
	}
	for row := range value.Rows(0) {
		score, ok := c.rowScore(o, row)
		if !ok {
			return nil, false
		}
		first.add(scoredRow{score, row})
	}
	elements := c.newElementCopies(end)
	for _, item := range first.sorted() {
		elements.add(item.row)
	}
	return elements.list, true
}

// scoredRow is a row with the score by which SORT orders it.
type scoredRow struct {
	score keyspace.Score
	row   keyspace.Row
}

func compareScoredRows(a, b scoredRow) int {
	if a.score != b.score {
		return cmp.Compare(a.score, b.score)
	}
	var scratch [2][keyspace.MaxIntegerLength]byte
	return bytes.Compare(a.row.Text(&scratch[0]), b.row.Text(&scratch[1]))
}

// rowScore is sortOptions.score for a row. It does not format and parse a small integer.
func (c *Context) rowScore(o *sortOptions, row keyspace.Row) (keyspace.Score, bool) {
	if number, ok := row.Integer(); ok && !o.alphabetic && number == int64(int32(number)) {
		return keyspace.IntegerScore(int32(number)), true
	}
	return o.score(row.Text(&c.scratch))
}

// sort returns elements in order, at least up to the end of LIMIT. It reports false if they must be
// numbers and are not.
func (c *Context) sort(o *sortOptions, elements [][]byte) ([][]byte, bool) {
	order, weights, ok := c.sortScores(o, elements)
	if !ok {
		return nil, false
	}
	var tie tieBreak = func(a, b int) int {
		if weights != nil && !bytes.Equal(weights[a], weights[b]) {
			return bytes.Compare(weights[a], weights[b])
		}
		return bytes.Compare(elements[a], elements[b])
	}
	if weights != nil && c.Server.ReplaysAOF() {
		tie = c.stableTies(o, elements, weights)
	}
	if end, few := o.end(len(elements)); few {
		first := selection[ranked]{limit: end, compare: tie.compare}
		if o.descending {
			first.compare = func(a, b ranked) int { return tie.compare(b, a) }
		}
		for _, item := range order {
			first.add(item)
		}
		order = first.sorted()
	} else {
		sortRanked(order, tie)
		if o.descending {
			slices.Reverse(order)
		}
	}
	sorted := make([][]byte, len(order))
	for i, item := range order {
		sorted[i] = elements[item.index]
	}
	return sorted, true
}

// stableTies orders elements as Redis with glibc does for BY and ALPHA: an absent weight precedes
// an empty one, and elements with equal weights keep their order, even with DESC.
func (c *Context) stableTies(o *sortOptions, elements, weights [][]byte) tieBreak {
	by, present := parseSortPattern(o.by), make([]bool, len(elements))
	for i, element := range elements {
		_, present[i] = by.lookUp(c, element)
	}
	return func(a, b int) int {
		switch order := bytes.Compare(weights[a], weights[b]); {
		case order != 0:
			return order
		case !present[a] && present[b]:
			return -1
		case present[a] && !present[b]:
			return 1
		case o.descending: // the caller reverses the order
			return b - a
		}
		return a - b
	}
}

// sortScores returns the scores of elements, and for ALPHA also the strings that BY selects.
func (c *Context) sortScores(o *sortOptions, elements [][]byte) (order []ranked, weights [][]byte, ok bool) {
	order = make([]ranked, len(elements))
	by := parseSortPattern(o.by)
	var copies elementCopies
	for i, text := range elements {
		if o.by != nil && !o.unsorted {
			if text, _ = by.lookUp(c, text); o.alphabetic {
				copies.addText(text)
			}
		}
		order[i].index = i
		if order[i].score, ok = o.score(text); !ok {
			return nil, nil, false
		}
	}
	return order, copies.list, true
}

// score returns the score of an element or weight, or false if it must be a number and is not. The
// score of a string is its first eight bytes.
func (o *sortOptions) score(text []byte) (keyspace.Score, bool) {
	if !o.alphabetic && !o.unsorted {
		return sortScore(text)
	}
	var prefix [8]byte
	copy(prefix[:], text)
	return keyspace.Score(binary.BigEndian.Uint64(prefix[:])), true
}

// sortScore parses a number like C's strtod: it allows leading whitespace, and an empty string is
// 0.
func sortScore(text []byte) (keyspace.Score, bool) {
	if score, ok := parseScore(text); ok {
		return score, true
	}
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if len(text) == 0 {
		return keyspace.IntegerScore(0), true
	}
	return parseScore(trimLeadingSpace(text))
}

// end returns the number of elements up to the end of LIMIT, and whether they are so few of the
// total that selecting them is faster than sorting all.
func (o *sortOptions) end(total int) (end int, few bool) {
	last := min(max(o.offset, 0), int64(total)) + min(o.count, int64(total))
	return int(last), o.count > 0 && last < int64(total/4)
}

// limit returns the index of the first of total elements that LIMIT selects, and their number.
func (o *sortOptions) limit(total int) (first, count int) {
	first = int(min(max(o.offset, 0), int64(total)))
	if o.count < 0 {
		return first, total - first
	}
	return first, int(min(o.count, int64(total-first)))
}
