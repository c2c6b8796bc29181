package command

import (
	"slices"
	"sort"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file deletes entries with regard to the groups that refer to them. A group refers to an
// entry that is pending in it, or that it has not read yet.

// referencePolicy says what the deletion of an entry does about the references to it.
type referencePolicy uint8

const (
	noPolicy referencePolicy = iota
	// keepReferences deletes the entry and leaves it pending, as XDEL does (KEEPREF).
	keepReferences
	// deleteReferences also acknowledges it in all groups (DELREF).
	deleteReferences
	// awaitReferences deletes it only if no group refers to it (ACKED).
	awaitReferences
)

// parse parses a policy. It reports false for another word, or if there already is a policy.
func (p *referencePolicy) parse(word []byte) bool {
	switch {
	case *p != noPolicy:
		return false
	case isWord(word, "keepref"):
		*p = keepReferences
	case isWord(word, "delref"):
		*p = deleteReferences
	case isWord(word, "acked"):
		*p = awaitReferences
	}
	return *p != noPolicy
}

var (
	policyArgument = Argument{Name: "condition", Type: OneOf, Since: "8.2.0", Optional: true, Arguments: []Argument{
		token("KEEPREF", ""), token("DELREF", ""), token("ACKED", ""),
	}}
	idsArgument = Argument{Name: "ids", Type: Block, Token: "IDS", Arguments: []Argument{
		{Name: "numids", Type: IntegerArgument}, {Name: "id", Type: StringArgument, Multiple: true},
	}}
)

var (
	deleteEntriesSpec = &Spec{
		Name: "xdelex", Arity: -5, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW delete"),
		Group: "stream", Since: "8.2.0", Summary: "Removes entries from a stream, with regard to its consumer groups.",
		Complexity: "O(log(N)) for each entry and group",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, policyArgument, idsArgument},
		Run:        func(c *Context) { c.deleteEntries(false, c.Args[2:]) },
	}
	acknowledgeAndDeleteSpec = &Spec{
		Name: "xackdel", Arity: -6, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW update delete"),
		Group: "stream", Since: "8.2.0", Summary: "Acknowledges entries and removes them from the stream.",
		Complexity: "O(log(N)) for each entry and group",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, groupArgument, policyArgument, idsArgument},
		Run:        func(c *Context) { c.deleteEntries(true, c.Args[3:]) },
	}
)

const (
	errIDCount    Error = "ERR Number of IDs must be a positive integer"
	errIDMismatch Error = "ERR The `numids` parameter must match the number of arguments"
)

// The results of XDELEX and XACKDEL for one ID.
const (
	entryMissing    = -1
	entryDeleted    = 1
	entryReferenced = 2
)

// parseDeletion parses the policy and the list of IDs, in any order.
func parseDeletion(args [][]byte) (policy referencePolicy, ids [][]byte, err error) {
	for ; len(args) > 0; args = args[1:] {
		if policy.parse(args[0]) {
			continue
		}
		if !isWord(args[0], "ids") || len(args) == 1 {
			return policy, nil, errSyntax
		}
		count, ok := keyspace.ParseInteger(args[1])
		if !ok || count < 1 {
			return policy, nil, errIDCount
		} else if count > int64(len(args)-2) {
			return policy, nil, errIDMismatch
		}
		ids, args = args[2:2+count], args[1+count:]
	}
	return policy, ids, nil
}

// deleteEntries implements XDELEX, and XACKDEL if acknowledges is set.
func (c *Context) deleteEntries(acknowledges bool, options [][]byte) {
	key := c.Args[1]
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	}
	policy, texts, err := parseDeletion(options)
	if err != nil {
		c.fail(err)
		return
	}
	var own *keyspace.StreamGroup
	if acknowledges {
		group, known := groupNamed(stream, c.Args[2])
		own, found = &group, known
	}
	if !found {
		c.Reply.Array(len(texts))
		for range texts {
			c.Reply.Int(entryMissing)
		}
		return
	}
	ids, ok := c.parseIDs(texts)
	if !ok {
		return
	}
	acknowledged, deleted := c.judgeDeletions(stream, own, policy, ids)
	c.acknowledge(key, c.Args[2], acknowledged)
	if policy == deleteReferences {
		c.acknowledgeEverywhere(key, deleted)
	}
	c.SetEvent("xdel")
	c.removeEntries(key, deleted)
}

// judgeDeletions writes the result for each ID. It returns the IDs to acknowledge in the group own,
// which is nil for XDELEX, and the IDs to delete.
func (c *Context) judgeDeletions(
	stream keyspace.StreamView, own *keyspace.StreamGroup, policy referencePolicy, ids []keyspace.StreamID,
) (acknowledged, deleted []keyspace.StreamID) {
	groups := policy.awaited(&stream, make([]keyspace.StreamGroup, 0, fewGroups))
	c.Reply.Array(len(ids))
	done := newRepeatedIDs[bool](ids)
	for _, id := range ids {
		if done[id] || own != nil && !isPending(own, id) {
			c.Reply.Int(entryMissing)
			continue
		}
		if own != nil {
			acknowledged = append(acknowledged, id)
		}
		if c.isReferenced(groups, id, own) {
			done.set(id, own != nil)
			c.Reply.Int(entryReferenced)
			continue
		}
		done.set(id, true)
		deleted = append(deleted, id)
		if own != nil || hasEntry(&stream, id) {
			c.Reply.Int(entryDeleted)
		} else {
			c.Reply.Int(entryMissing)
		}
	}
	return acknowledged, deleted
}

// fewGroups is the number of groups that a command collects on the stack.
const fewGroups = 4

// awaited appends to groups those whose references keep an entry under the policy.
func (p *referencePolicy) awaited(stream *keyspace.StreamView, groups []keyspace.StreamGroup) []keyspace.StreamGroup {
	if *p != awaitReferences {
		return groups
	}
	for group := range groupsOf(*stream) {
		groups = append(groups, group)
	}
	return groups
}

func isPending(group *keyspace.StreamGroup, id keyspace.StreamID) bool {
	_, found := group.PendingEntry(id)
	return found
}

// isReferenced reports whether one of the groups refers to an ID. It ignores what is pending in
// own, which may be nil.
func (c *Context) isReferenced(groups []keyspace.StreamGroup, id keyspace.StreamID, own *keyspace.StreamGroup) bool {
	c.chargeElements(len(groups))
	return slices.ContainsFunc(groups, func(group keyspace.StreamGroup) bool {
		isOwn := own != nil && string(own.Name) == string(group.Name)
		return id.Compare(group.LastID) > 0 || !isOwn && isPending(&group, id)
	})
}

// currentStream returns a stream that the command has looked up before, and may have changed since.
func (c *Context) currentStream(key []byte) keyspace.StreamView {
	value, _ := c.Space.Peek(c.Slot, key)
	return value.Stream()
}

// acknowledgeEverywhere removes entries from the pending entries of all groups.
func (c *Context) acknowledgeEverywhere(key []byte, ids []keyspace.StreamID) {
	if len(ids) == 0 {
		return
	}
	var names [][]byte
	var pending [][]keyspace.StreamID
	for group := range groupsOf(c.currentStream(key)) {
		c.chargeElements(len(ids))
		found := slices.DeleteFunc(slices.Clone(ids), func(id keyspace.StreamID) bool { return !isPending(&group, id) })
		if len(found) > 0 {
			names = append(names, slices.Clone(group.Name))
			pending = append(pending, found)
		}
	}
	for i, name := range names {
		c.acknowledge(key, name, pending[i])
	}
}

// trimByPolicy trims a stream under DELREF or ACKED, and returns the number of entries removed. It
// is exact even with "~", apart from the limit.
func (c *Context) trimByPolicy(key []byte, t *trimming) int {
	stream := c.currentStream(key)
	excess, end := int64(stream.Len()), keyspace.MaxStreamID
	if t.byLength {
		excess -= t.length
	}
	if t.limit > 0 {
		excess = min(excess, t.limit)
	}
	groups := t.policy.awaited(&stream, make([]keyspace.StreamGroup, 0, fewGroups))
	for _, group := range groups {
		if group.LastID.Compare(end) < 0 {
			end = group.LastID
		}
	}
	// The entries are checked in batches, which lets each group be read in order.
	var ids []keyspace.StreamID
	batch, size := make([]keyspace.StreamID, 0, fewEntries), int(min(max(excess, 1), fewEntries))
	for entry := range stream.Entries(keyspace.StreamID{}, end, false) {
		if int64(len(ids)) >= excess || t.byID && entry.ID.Compare(t.minID) >= 0 {
			break
		}
		if batch = append(batch, entry.ID); len(batch) == size {
			ids, batch = append(ids, c.withoutPending(groups, batch)...), batch[:0]
			size = min(2*size, maxTrimBatch)
		}
	}
	ids = append(ids, c.withoutPending(groups, batch)...)
	ids = ids[:min(int64(len(ids)), max(excess, 0))]
	if t.policy == deleteReferences {
		c.acknowledgeEverywhere(key, ids)
	}
	c.removeOldest(key, ids)
	return len(ids)
}

const maxTrimBatch = 1024

// withoutPending removes from ascending IDs those that are pending in one of the groups.
func (c *Context) withoutPending(groups []keyspace.StreamGroup, ids []keyspace.StreamID) []keyspace.StreamID {
	c.chargeElements(len(ids) * (1 + len(groups)))
	for _, group := range groups {
		kept, rest := ids[:0], ids
		for len(rest) > 0 {
			kept, rest = skipPending(group, kept, rest)
		}
		ids = kept
	}
	return ids
}

// skipPending moves the first IDs of rest to kept, except for those that are pending in a group. It
// stops after many pending entries that are not among the IDs, so that the caller searches again.
func skipPending(group keyspace.StreamGroup, kept, rest []keyspace.StreamID) (_, _ []keyspace.StreamID) {
	const maxOthers = 16
	others := 0
	for e := range group.Pending(rest[0]) {
		for len(rest) > 0 && rest[0].Compare(e.ID) < 0 {
			kept, rest = append(kept, rest[0]), rest[1:]
		}
		if len(rest) > 0 && rest[0] == e.ID {
			rest = rest[1:]
		} else {
			others++
		}
		if len(rest) == 0 || others > maxOthers {
			return kept, rest
		}
	}
	return append(kept, rest...), nil
}

// removeOldest removes entries with ascending IDs. It trims those before the first entry that
// stays, which takes a single record.
func (c *Context) removeOldest(key []byte, ids []keyspace.StreamID) {
	if len(ids) == 0 {
		return
	}
	stream := c.currentStream(key)
	if leading := sort.Search(len(ids), func(i int) bool { return stream.At(i) != ids[i] }); leading > 0 {
		change := c.beginStream()
		trimTo(&change, stream, leading, keyspace.StreamID{})
		c.applyStream(key, change)
		ids = ids[leading:]
	}
	for part := range slices.Chunk(ids, c.mutationElements()) {
		change := c.beginStream()
		for _, id := range part {
			change.Remove(id)
		}
		c.applyStream(key, change)
	}
}
