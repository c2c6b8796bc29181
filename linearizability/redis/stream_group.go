package redis

import (
	"maps"
	"slices"
	"strings"
)

// streamGroupSpecs holds the consumer group commands. Idle time is not modelled, so options that
// depend on it are not supported.
var streamGroupSpecs = map[string]spec{
	"XGROUP":     {-4, parseStreamGroup},
	"XREADGROUP": {-7, parseGroupRead},
	"XACK":       {-4, parseAcknowledge},
	"XPENDING":   {-3, parsePending},
	"XCLAIM":     {-6, parseClaim},
	"XAUTOCLAIM": {-6, parseAutoClaim},
}

const (
	errGroupNeedsKey = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
		"to create an empty stream automatically."
	errGroupExists = "BUSYGROUP Consumer Group name already exists"
)

func errNoGroup(key, group string) Reply {
	return errorReply("NOGROUP No such key '" + key + "' or consumer group '" + group + "'")
}

// group returns the group with the given name, or nil.
func (s *Stream) group(name string) *StreamGroup {
	if s == nil {
		return nil
	}
	if at, found := slices.BinarySearchFunc(s.Groups, name, compareGroup); found {
		return &s.Groups[at]
	}
	return nil
}

func compareGroup(g StreamGroup, name string) int { return strings.Compare(g.Name, name) }

func compareDelivery(d StreamDelivery, id StreamID) int { return d.ID.compare(id) }

// pending returns the index of id in g.Pending, or the index at which to insert it.
func (g *StreamGroup) pending(id StreamID) (at int, found bool) {
	return slices.BinarySearchFunc(g.Pending, id, compareDelivery)
}

// deliver makes an entry pending for a consumer.
func (g *StreamGroup) deliver(d StreamDelivery) {
	at, found := g.pending(d.ID)
	if !found {
		g.Pending = slices.Insert(g.Pending, at, d)
	}
	g.Pending[at] = d
}

// isModelledGroupCommand reports whether the model supports the options of a consumer group
// command. It returns true for all other commands.
func isModelledGroupCommand(name string, args []string) bool {
	switch name {
	case "XCLAIM":
		return args[4] == "0" && !hasOption(args[5:], "LASTID", "IDLE", "TIME", "RETRYCOUNT", "FORCE")
	case "XAUTOCLAIM":
		return args[4] == "0"
	case "XPENDING":
		return len(args) == 3 || !strings.EqualFold(args[3], "idle")
	case "XGROUP": // consumers without pending entries are not modelled
		return !strings.EqualFold(args[1], "createconsumer") && !hasOption(args[min(5, len(args)):], "ENTRIESREAD")
	}
	return true
}

// parseStreamGroup parses XGROUP CREATE, SETID, DESTROY and DELCONSUMER.
func parseStreamGroup(args []string) command {
	keys, name := args[1:2], args[2]
	change := func(*Stream, *StreamGroup) Reply { return errorReply(errSyntax) }
	changed := anyReply
	switch word := strings.ToUpper(args[0]); {
	case word == "CREATE" && len(args) > 3:
		return parseGroupCreate(args)
	case word == "SETID" && len(args) == 4:
		change = func(s *Stream, g *StreamGroup) Reply {
			id, ok := s.position(args[3])
			if !ok {
				return errorReply(errStreamID)
			}
			g.LastID = id
			return okReply
		}
	case word == "DESTROY" && len(args) == 3:
		changed = positiveReply
		change = func(s *Stream, _ *StreamGroup) Reply {
			s.Groups = slices.DeleteFunc(s.Groups, func(g StreamGroup) bool { return g.Name == name })
			return integerReply(1)
		}
	case word == "DELCONSUMER" && len(args) == 4:
		changed = positiveReply
		change = func(_ *Stream, g *StreamGroup) Reply {
			before := len(g.Pending)
			g.Pending = slices.DeleteFunc(g.Pending, func(d StreamDelivery) bool { return d.Consumer == args[3] })
			return integerReply(int64(before - len(g.Pending)))
		}
	}
	return command{keys: keys, changed: changed, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		g := s.group(name)
		switch {
		case s == nil:
			return errorReply(errGroupNeedsKey), nil
		case g == nil && strings.EqualFold(args[0], "destroy"):
			return integerReply(0), s
		case g == nil:
			return errorReply("NOGROUP No such consumer group '" + name + "' for key name '" + keys[0] + "'"), s
		}
		return change(s, g), s
	})}
}

// position parses the ID after which a group starts reading.
func (s *Stream) position(text string) (StreamID, bool) {
	if text == "$" {
		return s.LastID, true
	}
	return parseRangeBound(text, 0)
}

func parseGroupCreate(args []string) command {
	makes := len(args) > 4 && strings.EqualFold(args[4], "mkstream")
	return command{keys: args[1:2], changed: anyReply, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		if s == nil && !makes {
			return errorReply(errGroupNeedsKey), nil
		}
		before := s
		if s == nil {
			s = &Stream{}
		}
		id, ok := s.position(args[3])
		at, exists := slices.BinarySearchFunc(s.Groups, args[2], compareGroup)
		switch {
		case !ok:
			return errorReply(errStreamID), before
		case exists:
			return errorReply(errGroupExists), before
		}
		s.Groups = slices.Insert(s.Groups, at, StreamGroup{Name: args[2], LastID: id})
		return okReply, s
	})}
}

// parseGroupRead parses XREADGROUP.
func parseGroupRead(args []string) command {
	var r readArgs
	if !r.parse(args) || r.group == "" {
		return rejected(args[:1], errSyntax)
	}
	return command{keys: r.keys, changed: someEntries, run: func(x *step, w world) {
		if r.claims && x.seen != nil {
			inner, seen := *x, withoutClaimOrder(*x.seen)
			x, inner.seen = &inner, &seen
		}
		streams := make([]*Stream, len(r.keys))
		for i, key := range r.keys {
			elements, ok := streamKind.elements(w[x.positions[i]])
			if !ok {
				x.emit(errorReply(errWrongType), w)
				return
			}
			if streams[i] = streamOf(elements); streams[i].group(r.group) == nil {
				x.emit(errorReply(errNoGroup(key, r.group).Text+" in XREADGROUP with GROUP option"), w)
				return
			}
		}
		reply := Reply{Kind: Array}
		for i, key := range r.keys {
			if entries, any := r.take(streams[i], r.ids[i]); any {
				reply.Items = append(reply.Items, Reply{Kind: Array, Items: []Reply{bulkReply(key), entries}})
				w = x.withStream(w, x.positions[i], streams[i])
			}
		}
		x.emitRead(reply, w)
	}}
}

// someEntries reports whether a reply of XREADGROUP contains an entry other than the ID of a
// deleted one.
func someEntries(r Reply) bool {
	//unordered: any will do
	for _, entries := range readByKey(&r) {
		if slices.ContainsFunc(entries, func(e Reply) bool { return len(e.Items) >= 2 && e.Items[1].Kind != Nil }) {
			return true
		}
	}
	return false
}

// take delivers new entries to the consumer if from is ">", and its pending entries otherwise. It
// returns false if there are no new entries.
func (r *readArgs) take(s *Stream, from string) (Reply, bool) {
	g := s.group(r.group)
	if from == ">" && r.claims {
		return r.takeReleased(s, g)
	}
	if from == ">" {
		entries := s.after(g.LastID, r.limit)
		for _, e := range entries {
			if g.LastID = e.ID; !r.noAck {
				g.deliver(StreamDelivery{e.ID, r.consumer, 1})
			}
		}
		return entriesReply(entries), len(entries) > 0
	}
	after, ok := parseStreamID(from, 0)
	if !ok {
		return errorReply(errStreamID), true
	}
	reply := Reply{Kind: Array}
	for i := range g.Pending {
		d := &g.Pending[i]
		if d.Consumer != r.consumer || d.ID.compare(after) <= 0 {
			continue
		}
		if e := s.entry(d.ID); e != nil {
			reply.Items = append(reply.Items, e.reply())
			d.deliverAgain()
		} else {
			reply.Items = append(reply.Items, Reply{Kind: Array, Items: []Reply{bulkReply(d.ID.String()), {Kind: Nil}}})
		}
		if int64(len(reply.Items)) == r.limit {
			break
		}
	}
	return reply, true
}

func parseAcknowledge(args []string) command {
	ids, ok := streamIDs(args[2:])
	return command{keys: args[:1], changed: positiveReply, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		g := s.group(args[1])
		switch {
		case g == nil:
			return integerReply(0), s
		case !ok:
			return errorReply(errStreamID), s
		}
		before := len(g.Pending)
		g.Pending = slices.DeleteFunc(g.Pending, func(d StreamDelivery) bool { return slices.Contains(ids, d.ID) })
		return integerReply(int64(before - len(g.Pending))), s
	})}
}

// parsePending parses both forms of XPENDING. Idle times in the reply are ignored.
func parsePending(args []string) command {
	run := onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		g := s.group(args[1])
		switch {
		case g == nil:
			return errNoGroup(args[0], args[1]), s
		case len(args) == 2:
			return g.summary(), s
		case len(args) < 5:
			return errorReply(errSyntax), s
		}
		return g.deliveries(args[2], args[3], args[4], args[5:]), s
	})
	return command{keys: args[:1], reads: true, run: func(x *step, w world) {
		if len(args) > 2 && x.seen != nil {
			inner, seen := *x, withoutTimes(x.seen)
			inner.seen = &seen
			run(&inner, w)
			return
		}
		run(x, w)
	}}
}

// withoutTimes returns a reply of XPENDING with all idle times set to 0.
func withoutTimes(seen *Reply) Reply {
	reply := *seen
	reply.Items = slices.Clone(seen.Items)
	for i, item := range reply.Items {
		if len(item.Items) == 4 {
			reply.Items[i].Items = slices.Clone(item.Items)
			reply.Items[i].Items[2] = integerReply(0)
		}
	}
	return reply
}

func (g *StreamGroup) summary() Reply {
	if len(g.Pending) == 0 {
		return Reply{Kind: Array, Items: []Reply{integerReply(0), {Kind: Nil}, {Kind: Nil}, {Kind: Nil}}}
	}
	counts, consumers := map[string]int{}, Reply{Kind: Array}
	for _, d := range g.Pending {
		counts[d.Consumer]++
	}
	delete(counts, releasedConsumer)
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		consumers.Items = append(consumers.Items, Reply{Kind: Array, Items: []Reply{bulkReply(name), bulkReply(integerReply(int64(counts[name])).String())}})
	}
	first, last := g.Pending[0].ID, g.Pending[len(g.Pending)-1].ID
	return Reply{Kind: Array, Items: []Reply{integerReply(int64(len(g.Pending))), bulkReply(first.String()), bulkReply(last.String()), consumers}}
}

func (g *StreamGroup) deliveries(first, last, count string, consumer []string) Reply {
	from, ok := parseRangeBound(first, 0)
	to, alsoOK := parseRangeBound(last, lastStreamID.Sequence)
	limit, isNumber := parseInteger(count)
	switch {
	case !isNumber:
		return errorReply(errNotInteger)
	case !ok || !alsoOK:
		return errorReply(errStreamID)
	}
	reply := Reply{Kind: Array}
	for _, d := range g.Pending {
		if d.ID.compare(from) < 0 || d.ID.compare(to) > 0 || len(consumer) > 0 && d.Consumer != consumer[0] || int64(len(reply.Items)) >= limit {
			continue
		}
		if d.Consumer == releasedConsumer {
			d.Consumer = ""
		}
		reply.Items = append(reply.Items, Reply{Kind: Array, Items: []Reply{
			bulkReply(d.ID.String()), bulkReply(d.Consumer), integerReply(0), integerReply(d.Times),
		}})
	}
	return reply
}

// claim is the state of an XCLAIM or XAUTOCLAIM, which transfers pending entries to a consumer.
type claim struct {
	consumer       string
	force, onlyIDs bool
	claimed        Reply
	deleted        []string // pending IDs whose entries no longer exist
}

func (c *claim) take(s *Stream, g *StreamGroup, id StreamID) {
	at, pending := g.pending(id)
	e := s.entry(id)
	switch {
	case e == nil && pending:
		c.deleted = append(c.deleted, id.String())
		g.Pending = slices.Delete(g.Pending, at, at+1)
		return
	case e == nil || !pending && !c.force:
		return
	}
	d := StreamDelivery{ID: id, Consumer: c.consumer, Times: 1}
	if pending {
		d.Times = g.Pending[at].Times
	}
	if c.onlyIDs {
		c.claimed.Items = append(c.claimed.Items, bulkReply(id.String()))
	} else {
		d.deliverAgain()
		c.claimed.Items = append(c.claimed.Items, e.reply())
	}
	g.deliver(d)
}

// parseClaim parses XCLAIM with the options FORCE and JUSTID.
func parseClaim(args []string) command {
	c := claim{consumer: args[2], claimed: Reply{Kind: Array}}
	var ids []StreamID
	for _, arg := range args[4:] {
		id, ok := parseStreamID(arg, 0)
		switch {
		case strings.EqualFold(arg, "force"):
			c.force = true
		case strings.EqualFold(arg, "justid"):
			c.onlyIDs = true
		case !ok:
			return rejected(args[:1], "ERR Unrecognized XCLAIM option '"+arg+"'")
		default:
			ids = append(ids, id)
		}
	}
	changed := func(r Reply) bool { return len(r.Items) > 0 }
	return command{keys: args[:1], changed: changed, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		g := s.group(args[1])
		if g == nil {
			return errNoGroup(args[0], args[1]), s
		}
		c := c
		for _, id := range ids {
			c.take(s, g, id)
		}
		return c.claimed, s
	})}
}

// parseAutoClaim parses XAUTOCLAIM, which scans at most ten times COUNT entries.
func parseAutoClaim(args []string) command {
	c, count := claim{consumer: args[2], claimed: Reply{Kind: Array}}, int64(100)
	for i := 5; i < len(args); i++ {
		if strings.EqualFold(args[i], "justid") {
			c.onlyIDs = true
		} else if i++; i < len(args) {
			count, _ = parseInteger(args[i])
		}
	}
	changed := func(r Reply) bool { return len(r.Items) == 3 && len(r.Items[1].Items)+len(r.Items[2].Items) > 0 }
	return command{keys: args[:1], changed: changed, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		from, ok := parseRangeBound(args[4], 0)
		g := s.group(args[1])
		switch {
		case !ok:
			return errorReply(errStreamID), s
		case g == nil:
			return errNoGroup(args[0], args[1]), s
		}
		c, next := c, StreamID{}
		at, _ := g.pending(from)
		for i, d := range slices.Clone(g.Pending[at:]) {
			if int64(i) == 10*count || int64(len(c.claimed.Items)+len(c.deleted)) == count {
				next = d.ID
				break
			}
			c.take(s, g, d.ID)
		}
		return Reply{Kind: Array, Items: []Reply{bulkReply(next.String()), c.claimed, arrayReply(c.deleted)}}, s
	})}
}
