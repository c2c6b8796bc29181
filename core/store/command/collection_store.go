package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// This file stores the results of SINTERSTORE, ZRANGESTORE and similar commands.

// additions collects the distinct members of a new set or sorted set, as the Values of the Add
// mutations that create it. A command cannot apply those while it reads its sources.
type additions struct {
	kind keyspace.Type
	// full holds the finished Values. value is the next one, which has room for left more members.
	full  [][]byte
	value []byte
	left  int
	count int
}

// newAdditions returns an empty list. It uses c.elements until it is stored.
func (c *Context) newAdditions(kind keyspace.Type) additions {
	return additions{kind: kind, value: keyspace.BeginAdd(c.elements[:0], kind), left: c.mutationElements()}
}

// add adds a member. score is ignored for a plain set.
func (a *additions) add(c *Context, member []byte, score keyspace.Score) {
	if a.left == 0 || len(a.value) >= c.mutationBytes() {
		likelySize := min(len(a.value), c.mutationBytes())
		a.full = append(a.full, a.value)
		a.value = keyspace.BeginAdd(make([]byte, 0, likelySize+likelySize/8), a.kind)
		a.left = c.mutationElements()
	}
	if a.kind == keyspace.SortedSet {
		a.value = keyspace.AppendScore(a.value, score)
	}
	a.value = keyspace.AppendElement(a.value, member)
	a.left--
	a.count++
}

// storeAdditions replaces the command's first key with a collection, or deletes the key if that is
// empty. It replies with the number of members.
func (c *Context) storeAdditions(a *additions) {
	key := c.Args[1]
	c.deleteDestination(key, a.count)
	c.chargeElements(a.count)
	apply := func() {
		for _, value := range a.full {
			c.chargeBytes(len(value))
			c.applyElements(keyspace.Add, key, value, 0)
		}
		c.chargeBytes(len(a.value))
		c.applyElements(keyspace.Add, key, a.value, 0)
		c.recordEncoding(key, nil)
	}
	switch {
	case a.count == 0:
	case a.kind == keyspace.SortedSet:
		c.Space.AddNewMembers(c.Slot, key, a.count, apply)
	default:
		apply()
	}
	c.Reply.Int(int64(a.count))
}

// storeAt is storeAdditions for any key, and a collection that is a list of elements.
func (c *Context) storeAt(key []byte, value *rdb.Value) {
	c.deleteDestination(key, len(value.Elements))
	if len(value.Elements) > 0 {
		c.restoreValue(key, value, 0, false)
	}
	c.Reply.Int(int64(len(value.Elements)))
}

// deleteDestination deletes the key at which a command is about to store count elements.
func (c *Context) deleteDestination(key []byte, count int) {
	_, found := c.find(key)
	switch {
	case found && count > 0:
		before := c.SetEvent(eventReplaced)
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
		c.SetEvent(before)
	case found:
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	}
}
