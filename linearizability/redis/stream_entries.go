package redis

import (
	"slices"
	"strings"
)

// streamSpecs holds the commands on stream entries. Approximate trimming is not modelled.
var streamSpecs = map[string]spec{
	"XADD":      {-5, parseStreamAdd},
	"XLEN":      {2, readingStream(func(s *Stream, _ []string) Reply { return integerReply(int64(len(s.all()))) })},
	"XRANGE":    {-4, readingStream(func(s *Stream, args []string) Reply { return s.between(args[0], args[1], args[2:], false) })},
	"XREVRANGE": {-4, readingStream(func(s *Stream, args []string) Reply { return s.between(args[1], args[0], args[2:], true) })},
	"XDEL":      {-3, parseStreamDelete},
	"XTRIM":     {-4, parseStreamTrim},
	"XREAD":     {-4, parseStreamRead},
}

const (
	errStreamID = "ERR Invalid stream ID specified as stream command argument"
	errZeroID   = "ERR The ID specified in XADD must be greater than 0-0"
	errSmallID  = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
)

// all returns the entries. A nil stream has none.
func (s *Stream) all() []StreamEntry {
	if s == nil {
		return nil
	}
	return s.Entries
}

// addArgs holds the arguments of XADD.
type addArgs struct {
	noCreate bool
	trim     trimArgs
	// id is "*" or an ID, whose sequence number may be "*".
	id       string
	elements []string
	// producer is the name of the producer's group for IDMP, and iid the idempotent ID.
	producer, iid string
}

// trimArgs holds a trimming strategy, MAXLEN or MINID, its threshold, and one of policies.
type trimArgs struct{ by, bound, policy string }

// parse parses a trimming option at the start of args and returns the number of arguments consumed,
// or 0 if there is no such option.
func (t *trimArgs) parse(args []string) int {
	by := strings.ToUpper(args[0])
	if slices.Contains(policies, by) && t.policy == "" {
		t.policy = by
		return 1
	}
	if by != "MAXLEN" && by != "MINID" || len(args) < 2 {
		return 0
	}
	words := 2
	if args[1] == "=" && len(args) > 2 {
		words = 3
	}
	t.by, t.bound = by, args[words-1]
	return words
}

// isApproximate reports whether a command uses approximate trimming.
func isApproximate(args []string) bool { return slices.Contains(args[2:], "~") }

// of returns the number of entries to trim from s. It returns false if the threshold is invalid.
func (t *trimArgs) of(s *Stream) (int, bool) {
	switch t.by {
	case "MAXLEN":
		most, ok := parseInteger(t.bound)
		return int(max(int64(len(s.Entries))-most, 0)), ok && most >= 0
	case "MINID":
		id, ok := parseStreamID(t.bound, 0)
		return s.from(id), ok
	}
	return 0, true
}

func parseStreamAdd(args []string) command {
	var a addArgs
	rest := args[1:]
	for len(rest) > 0 {
		if strings.EqualFold(rest[0], "nomkstream") {
			a.noCreate, rest = true, rest[1:]
		} else if strings.EqualFold(rest[0], "idmp") && len(rest) > 2 {
			a.producer, a.iid, rest = idempotencePrefix+":"+rest[1], rest[2], rest[3:]
		} else if words := a.trim.parse(rest); words > 0 {
			rest = rest[words:]
		} else {
			break
		}
	}
	if len(rest) < 3 || len(rest)%2 == 0 {
		return rejected(args[:1], "ERR wrong number of arguments for 'xadd' command")
	}
	a.id, a.elements = rest[0], rest[1:]
	changed := someReply
	if a.producer != "" { // a duplicate gets the same reply
		changed = noReply
	}
	return command{keys: args[:1], changed: changed, serverChosenID: a.id == "*", run: onStream(a.add)}
}

func (a *addArgs) add(s *Stream, seen *Reply) (Reply, *Stream) {
	if a.id == "0-0" || a.id == "0" {
		return errorReply(errZeroID), s
	}
	if s == nil && a.noCreate {
		return Reply{Kind: Nil}, nil
	}
	if id, added := a.duplicate(s); added {
		return bulkReply(id.String()), s
	}
	before := s
	if s == nil {
		s = &Stream{}
	}
	id, ok := a.newID(s.LastID, seen)
	if !ok {
		return errorReply(errStreamID), before
	}
	if id.compare(s.LastID) <= 0 {
		return errorReply(errSmallID), before
	}
	s.LastID, s.Entries = id, append(s.Entries, StreamEntry{id, a.elements})
	remove, ok := a.trim.of(s)
	if !ok {
		return errorReply(errNotInteger), before
	}
	if a.trim.trim(s, remove); a.producer != "" {
		a.remember(s, id)
	}
	return bulkReply(id.String()), s
}

// newID returns the ID of the new entry. A generated ID is taken from the reply if it starts a new
// millisecond, and is otherwise the successor of last.
func (a *addArgs) newID(last StreamID, seen *Reply) (StreamID, bool) {
	if a.id == "*" {
		next := last.next()
		if seen != nil {
			if id, ok := parseStreamID(seen.Text, 0); ok && id.Sequence == 0 && id.Milliseconds > last.Milliseconds {
				return id, true
			}
		}
		return next, true
	}
	if first, chosen := strings.CutSuffix(a.id, "-*"); chosen {
		id, ok := parseStreamID(first, 0)
		if id.Milliseconds == last.Milliseconds {
			return last.next(), ok
		}
		return id, ok
	}
	return parseStreamID(a.id, 0)
}

// between implements XRANGE and XREVRANGE.
func (s *Stream) between(first, last string, options []string, backward bool) Reply {
	from, ok := parseRangeBound(first, 0)
	to, alsoOK := parseRangeBound(last, lastStreamID.Sequence)
	limit := int64(-1)
	if len(options) == 2 && strings.EqualFold(options[0], "count") {
		limit, _ = parseInteger(options[1])
		limit = max(limit, 0)
	}
	switch {
	case !ok || !alsoOK:
		return errorReply(errStreamID)
	case s == nil:
		return Reply{Kind: Array}
	case limit == 0:
		return Reply{Kind: Nil}
	}
	entries := slices.DeleteFunc(slices.Clone(s.Entries), func(e StreamEntry) bool { return e.ID.compare(from) < 0 || e.ID.compare(to) > 0 })
	if backward {
		slices.Reverse(entries)
	}
	return entriesReply(limited(entries, limit))
}

// parseRangeBound parses one end of an ID range, using sequence if the text has no sequence number.
// Exclusive bounds, with "(", are not modelled.
func parseRangeBound(text string, sequence uint64) (StreamID, bool) {
	switch text {
	case "-":
		return StreamID{}, true
	case "+":
		return lastStreamID, true
	}
	return parseStreamID(text, sequence)
}

func parseStreamDelete(args []string) command {
	ids, ok := streamIDs(args[1:])
	if !ok {
		return rejected(args[:1], errStreamID)
	}
	return command{keys: args[:1], changed: positiveReply, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		before := len(s.all())
		if s != nil {
			s.Entries = slices.DeleteFunc(s.Entries, func(e StreamEntry) bool { return slices.Contains(ids, e.ID) })
		}
		return integerReply(int64(before - len(s.all()))), s
	})}
}

func streamIDs(args []string) ([]StreamID, bool) {
	ids := make([]StreamID, len(args))
	for i, arg := range args {
		var ok bool
		if ids[i], ok = parseStreamID(arg, 0); !ok {
			return nil, false
		}
	}
	return ids, true
}

func parseStreamTrim(args []string) command {
	var t trimArgs
	rest := args[1:]
	for words := 1; words > 0 && len(rest) > 0; rest = rest[words:] {
		words = t.parse(rest)
	}
	if len(rest) > 0 || t.by == "" {
		return rejected(args[:1], errSyntax)
	}
	return command{keys: args[:1], changed: positiveReply, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		if s == nil {
			return integerReply(0), nil
		}
		remove, ok := t.of(s)
		if !ok {
			return errorReply(errNotInteger), s
		}
		return integerReply(int64(t.trim(s, remove))), s
	})}
}

// readArgs holds the arguments of XREAD and XREADGROUP.
type readArgs struct {
	group, consumer string
	noAck, claims   bool
	limit, minIdle  int64
	keys, ids       []string
}

func (r *readArgs) parse(args []string) bool {
	for i := 0; i < len(args); i++ {
		switch strings.ToUpper(args[i]) {
		case "NOACK":
			r.noAck = true
		case "BLOCK":
			i++
		case "COUNT":
			if i++; i == len(args) {
				return false
			}
			r.limit, _ = parseInteger(args[i])
		case "CLAIM":
			if i++; i == len(args) {
				return false
			}
			r.minIdle, r.claims = parseInteger(args[i])
		case "GROUP":
			if i += 2; i >= len(args) {
				return false
			}
			r.group, r.consumer = args[i-1], args[i]
		case "STREAMS":
			streams := args[i+1:]
			r.keys, r.ids = streams[:len(streams)/2], streams[len(streams)/2:]
			return len(streams) > 0 && len(streams)%2 == 0
		default:
			return false
		}
	}
	return false
}

// parseStreamRead parses XREAD. The model cannot know at which instant the server resolved "$", so
// it starts from the first entry in the reply.
func parseStreamRead(args []string) command {
	var r readArgs
	if !r.parse(args) {
		return rejected(args[:1], errSyntax)
	}
	return command{keys: r.keys, reads: true, run: func(x *step, w world) {
		reply, found := Reply{Kind: Array}, readByKey(x.seen)
		for i, key := range r.keys {
			elements, ok := streamKind.elements(w[x.positions[i]])
			s := streamOf(elements)
			after, idOK := parseStreamID(r.ids[i], 0)
			switch {
			case !ok:
				x.emit(errorReply(errWrongType), w)
				return
			case r.ids[i] == "$" && s != nil:
				after = s.LastID
				if entries := found[key]; len(entries) > 0 && len(entries[0].Items) > 0 {
					if first, ok := parseStreamID(entries[0].Items[0].Text, 0); ok && first != (StreamID{}) {
						after = first.previous()
					}
				}
			case r.ids[i] != "$" && !idOK:
				x.emit(errorReply(errStreamID), w)
				return
			}
			if s == nil {
				continue
			}
			if entries := s.after(after, r.limit); len(entries) > 0 {
				reply.Items = append(reply.Items, Reply{Kind: Array, Items: []Reply{bulkReply(key), entriesReply(entries)}})
			}
		}
		x.emitRead(reply, w)
	}}
}

// previous returns the preceding ID. The ID must not be 0-0.
func (id StreamID) previous() StreamID {
	if id.Sequence == 0 {
		return StreamID{id.Milliseconds - 1, lastStreamID.Sequence}
	}
	return StreamID{id.Milliseconds, id.Sequence - 1}
}

// emitRead emits the reply of XREAD or XREADGROUP, given as pairs of key and entries. An empty
// reply is nil. In RESP3 the reply is a map, which is recorded as alternating keys and entries.
func (x *step) emitRead(reply Reply, w world) {
	if len(reply.Items) == 0 {
		x.emit(Reply{Kind: Nil}, w)
		return
	}
	if isMapOfStreams(x.seen) {
		flat := Reply{Kind: Array}
		for _, item := range reply.Items {
			flat.Items = append(flat.Items, item.Items...)
		}
		reply = flat
	}
	x.emit(reply, w)
}

func isMapOfStreams(seen *Reply) bool {
	return seen != nil && len(seen.Items) > 0 && seen.Items[0].Kind == Bulk
}

// readByKey returns the entries of each stream in a reply.
func readByKey(seen *Reply) map[string][]Reply {
	if seen == nil || seen.Kind != Array {
		return nil
	}
	found := map[string][]Reply{}
	items := seen.Items
	if !isMapOfStreams(seen) {
		items = nil
		for _, item := range seen.Items {
			items = append(items, item.Items...)
		}
	}
	for i := 0; i+1 < len(items); i += 2 {
		found[items[i].Text] = items[i+1].Items
	}
	return found
}
