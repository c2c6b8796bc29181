package redis

import (
	"math"
	"slices"
	"strings"
)

// streamReferenceSpecs holds the commands that delete or release entries with regard to groups.
// They are modelled with valid arguments in the documented order.
var streamReferenceSpecs = map[string]spec{
	"XDELEX":  {-6, func(args []string) command { return parseDeletion(args[0], "", args[1:]) }},
	"XACKDEL": {-7, func(args []string) command { return parseDeletion(args[0], args[1], args[2:]) }},
	"XNACK":   {-7, parseRelease},
}

// The model uses the same reserved names as the server, so that [Revert] can restore their state.
const (
	// releasedConsumer owns the pending entries that XNACK has released.
	releasedConsumer = "\x00ember:released"
	// idempotencePrefix begins the names of the groups that XADD IDMP keeps. The group of a
	// producer has a pending entry for each idempotent ID, which is its consumer.
	idempotencePrefix = "\x00ember:idmp"
	// idempotentIDs is how many of them a producer keeps. Their expiry is not modelled.
	idempotentIDs = 100
	// neverIdle is the least idle time of XREADGROUP CLAIM that only released entries reach.
	neverIdle = 100_000_000_000
)

var policies = []string{"KEEPREF", "DELREF", "ACKED"}

func isModelledReferenceCommand(name string, args []string) bool {
	at, words := 3, policies
	switch name {
	case "XREADGROUP":
		var r readArgs
		return !r.parse(args[1:]) || !r.claims || r.minIdle >= neverIdle && r.limit == 0 && len(r.keys) == 1
	case "XDELEX":
		at = 2
	case "XNACK":
		words = []string{"SILENT", "FAIL", "FATAL"}
	}
	count, _ := parseInteger(args[at+2])
	_, ok := streamIDs(args[at+3:])
	return ok && hasOption(args[at:at+1], words...) && strings.EqualFold(args[at+1], "ids") && count == int64(len(args)-at-3)
}

// referenced reports whether a group has yet to read or to acknowledge an ID.
func (s *Stream) referenced(id StreamID) bool {
	return slices.ContainsFunc(s.Groups, func(g StreamGroup) bool {
		_, pending := g.pending(id)
		return !strings.HasPrefix(g.Name, idempotencePrefix) && (pending || id.compare(g.LastID) > 0)
	})
}

// acknowledge removes a pending entry, and reports whether there was one.
func (g *StreamGroup) acknowledge(id StreamID) bool {
	at, found := g.pending(id)
	if found {
		g.Pending = slices.Delete(g.Pending, at, at+1)
	}
	return found
}

// remove deletes an entry under a policy, and returns the result of XDELEX.
func (s *Stream) remove(id StreamID, policy string) int64 {
	if policy == "ACKED" && s.referenced(id) {
		return 2
	}
	for i := range s.Groups {
		if g := &s.Groups[i]; policy == "DELREF" && !strings.HasPrefix(g.Name, idempotencePrefix) {
			g.acknowledge(id)
		}
	}
	if s.entry(id) == nil {
		return -1
	}
	s.Entries = slices.Delete(s.Entries, s.from(id), s.from(id)+1)
	return 1
}

// trim removes up to count of the oldest entries that the policy allows, and returns how many.
func (t *trimArgs) trim(s *Stream, count int) (removed int) {
	if t.policy == "" {
		s.Entries = s.Entries[count:]
		return count
	}
	for i, e := range slices.Clone(s.Entries) {
		if removed == count || t.by == "MINID" && i == count {
			break
		}
		if s.remove(e.ID, t.policy) == 1 {
			removed++
		}
	}
	return removed
}

// parseDeletion parses XDELEX, or XACKDEL if there is a group. args begin with the policy.
func parseDeletion(key, group string, args []string) command {
	ids, _ := streamIDs(args[3:])
	changed := func(r Reply) bool {
		return slices.ContainsFunc(r.Items, func(item Reply) bool { return item.Int == 1 || item.Int == 2 && group != "" })
	}
	return command{keys: []string{key}, changed: changed, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		reply, g := Reply{Kind: Array}, s.group(group)
		for _, id := range ids {
			result := int64(-1)
			if group == "" && s != nil {
				result = s.remove(id, strings.ToUpper(args[0]))
			} else if g != nil && g.acknowledge(id) {
				result = max(s.remove(id, strings.ToUpper(args[0])), 1)
			}
			reply.Items = append(reply.Items, integerReply(result))
		}
		return reply, s
	})}
}

// parseRelease parses XNACK.
func parseRelease(args []string) command {
	ids, _ := streamIDs(args[5:])
	return command{keys: args[:1], changed: positiveReply, run: onStream(func(s *Stream, _ *Reply) (Reply, *Stream) {
		g, released := s.group(args[1]), int64(0)
		if g == nil {
			return errNoGroup(args[0], args[1]), s
		}
		for _, id := range ids {
			at, pending := g.pending(id)
			if !pending {
				continue
			}
			d := &g.Pending[at]
			switch d.Consumer, released = releasedConsumer, released+1; strings.ToUpper(args[2]) {
			case "SILENT":
				d.Times = max(d.Times-1, 0)
			case "FATAL":
				d.Times = math.MaxInt64
			}
		}
		return integerReply(released), s
	})}
}

// deliverAgain counts another delivery. The count of XNACK FATAL stays.
func (d *StreamDelivery) deliverAgain() { d.Times = min(d.Times, math.MaxInt64-1) + 1 }

// takeReleased is take for XREADGROUP CLAIM. It returns the entries in the form of
// withoutClaimOrder.
func (r *readArgs) takeReleased(s *Stream, g *StreamGroup) (Reply, bool) {
	reply := Reply{Kind: Array}
	add := func(e *StreamEntry, times int64) {
		reply.Items = append(reply.Items, Reply{Kind: Array, Items: append(e.reply().Items, integerReply(0), integerReply(times))})
	}
	for i := range g.Pending {
		if d := &g.Pending[i]; d.Consumer == releasedConsumer && s.entry(d.ID) != nil {
			add(s.entry(d.ID), d.Times)
			d.Consumer = r.consumer
			d.deliverAgain()
		}
	}
	for _, e := range s.after(g.LastID, 0) {
		add(&e, 0)
		if g.LastID = e.ID; !r.noAck {
			g.deliver(StreamDelivery{e.ID, r.consumer, 1})
		}
	}
	return reply, len(reply.Items) > 0
}

// withoutClaimOrder returns a reply of XREADGROUP CLAIM with the claimed entries sorted by ID, and
// their idle times set to 0, because the model does not know when they were released.
func withoutClaimOrder(seen Reply) Reply {
	seen.Items = slices.Clone(seen.Items)
	isClaimed := func(e Reply) bool { return len(e.Items) == 4 && e.Items[2].Int > 0 }
	claimed := 0
	for ; claimed < len(seen.Items) && isClaimed(seen.Items[claimed]); claimed++ {
		items := slices.Clone(seen.Items[claimed].Items)
		seen.Items[claimed].Items, items[2] = items, integerReply(0)
	}
	slices.SortFunc(seen.Items[:claimed], func(a, b Reply) int {
		first, _ := parseStreamID(a.Items[0].Text, 0)
		second, _ := parseStreamID(b.Items[0].Text, 0)
		return first.compare(second)
	})
	for i := claimed; i < len(seen.Items); i++ {
		seen.Items[i] = withoutClaimOrder(seen.Items[i])
	}
	return seen
}

// duplicate returns the ID of the entry that an XADD IDMP has added before.
func (a *addArgs) duplicate(s *Stream) (StreamID, bool) {
	if g := s.group(a.producer); g != nil && a.producer != "" {
		if at := slices.IndexFunc(g.Pending, func(d StreamDelivery) bool { return d.Consumer == a.iid }); at >= 0 {
			return g.Pending[at].ID, true
		}
	}
	return StreamID{}, false
}

// remember records the entry of an XADD IDMP.
func (a *addArgs) remember(s *Stream, id StreamID) {
	at, exists := slices.BinarySearchFunc(s.Groups, a.producer, compareGroup)
	if !exists {
		s.Groups = slices.Insert(s.Groups, at, StreamGroup{Name: a.producer, LastID: lastStreamID})
	}
	g := &s.Groups[at]
	g.Pending = g.Pending[max(len(g.Pending)+1-idempotentIDs, 0):]
	g.deliver(StreamDelivery{id, a.iid, 1})
}
