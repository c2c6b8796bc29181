package command

import "github.com/ember-cluster/ember/core/store/keyspace"

const (
	errNegativeMaxLen Error = "ERR The MAXLEN argument must be >= 0."
	errNegativeLimit  Error = "ERR The LIMIT argument must be >= 0."
	errTrimTwice      Error = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	errLimitAlone     Error = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	errLimitExact     Error = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	errTrimNothing    Error = "ERR syntax error, XTRIM must be called with a trimming strategy"
)

// trimming holds the trimming options of XTRIM and XADD.
type trimming struct {
	byLength, byID bool
	// length is the MAXLEN threshold.
	length int64
	// minID is the MINID threshold.
	minID keyspace.StreamID
	// approximate trims only whole nodes, and at most limit entries unless limit is 0. limited is
	// set if LIMIT was given.
	approximate, limited bool
	limit                int64
	policy               referencePolicy
}

// regardsGroups reports whether the trimming depends on consumer groups, or changes them.
func (t *trimming) regardsGroups() bool { return t.policy > keepReferences && (t.byLength || t.byID) }

// parse parses one option at the start of args. It returns the number of arguments consumed, or 0
// if there is no trimming option.
func (t *trimming) parse(args [][]byte) (words int, err error) {
	if t.policy.parse(args[0]) {
		return 1, nil
	}
	if len(args) < 2 {
		return 0, nil
	}
	word := args[0]
	if isWord(word, "limit") {
		number, ok := keyspace.ParseInteger(args[1])
		switch {
		case !ok:
			return 0, errNotInteger
		case number < 0:
			return 0, errNegativeLimit
		}
		t.limited, t.limit = true, number
		return 2, nil
	}
	byLength := isWord(word, "maxlen")
	if !byLength && !isWord(word, "minid") {
		return 0, nil
	}
	if t.byLength || t.byID {
		return 0, errTrimTwice
	}
	words = 2
	t.approximate = false
	if sign := string(args[1]); len(args) > 2 && (sign == "~" || sign == "=") {
		t.approximate = sign == "~"
		words = 3
	}
	return words, t.parseBound(byLength, args[words-1])
}

func (t *trimming) parseBound(byLength bool, bound []byte) error {
	t.byLength, t.byID = byLength, !byLength
	if byLength {
		length, ok := keyspace.ParseInteger(bound)
		if !ok {
			return errNotInteger
		}
		if length < 0 {
			return errNegativeMaxLen
		}
		t.length = length
		return nil
	}
	id, chosen, ok := parseStreamID(bound, 0)
	if !ok || chosen {
		return errStreamID
	}
	t.minID = id
	return nil
}

// check validates the options together, and sets Redis's default limit of 100 nodes.
func (t *trimming) check(c *Context) error {
	switch {
	case t.limited && c.Server.ReplaysAOF():
		// The server has replaced ~ and the threshold by what it really trimmed, but kept LIMIT.
		t.limit = 0
		return nil
	case t.limit != 0 && !t.byLength && !t.byID:
		return errLimitAlone
	case t.limited && !t.approximate:
		return errLimitExact
	case t.limited || !t.approximate:
		return nil
	}
	const usual, most = 10_000, 1_000_000
	nodeEntries := c.Settings.StreamNodeEntries
	if t.limit = usual; nodeEntries > 0 {
		t.limit = min(100*min(nodeEntries, most), most)
	}
	return nil
}

// count returns the number of oldest entries to remove from a stream of the given length, in which
// before entries are older than minID.
//
// Redis stores entries in nodes of stream-node-max-entries (fewer if they are long), and
// approximate trimming removes whole nodes. Ember has no such nodes, but removes the same entries,
// provided that they are short and none was deleted from the middle.
func (t *trimming) count(length, before int, added uint64, nodeEntries int64) int {
	remove := int64(before)
	if t.byLength {
		remove = max(0, int64(length)-t.length)
	}
	if !t.approximate {
		return int(remove)
	}
	if t.limit > 0 {
		remove = min(remove, t.limit)
	}
	if remove >= int64(length) {
		return length
	}
	if nodeEntries <= 0 { // a single unbounded node
		return 0
	}
	// entries left in the oldest node
	first := nodeEntries - int64((added-uint64(length))%uint64(nodeEntries))
	if remove < first {
		return 0
	}
	return int(first + (remove-first)/nodeEntries*nodeEntries)
}

// trimTo adds the removal of the oldest entries to a change. last is the ID of the entry that the
// same change adds, or zero.
func trimTo(change *keyspace.StreamChange, stream keyspace.StreamView, remove int, last keyspace.StreamID) {
	switch {
	case remove == 0:
	case remove < stream.Len():
		change.Trim(stream.At(remove))
	case remove == stream.Len() && !last.IsZero():
		change.Trim(last)
	default:
		if last.IsZero() {
			last = stream.TopID()
		}
		change.Trim(last)
		change.Remove(last)
	}
}

// streamTrim implements XTRIM.
func streamTrim(c *Context) {
	var t trimming
	for args := c.Args[2:]; len(args) > 0; {
		words, err := t.parse(args)
		if err == nil && words == 0 {
			err = errSyntax
		}
		if err != nil {
			c.fail(err)
			return
		}
		args = args[words:]
	}
	nodeEntries := c.Settings.StreamNodeEntries
	err := t.check(c)
	if err == nil && !t.byLength && !t.byID {
		err = errTrimNothing
	}
	if err != nil {
		c.fail(err)
		return
	}
	stream, _, ok := c.findStream(c.Args[1])
	if !ok {
		return
	}
	if t.regardsGroups() {
		c.Reply.Int(int64(c.trimByPolicy(c.Args[1], &t)))
		return
	}
	remove := 0
	if stream.Len() > 0 {
		remove = t.count(stream.Len(), stream.CountBefore(t.minID), stream.Added, nodeEntries)
	}
	c.chargeElements(remove)
	if remove > 0 {
		change := c.beginStream()
		trimTo(&change, stream, remove, keyspace.StreamID{})
		c.applyStream(c.Args[1], change)
	}
	c.Reply.Int(int64(remove))
}
