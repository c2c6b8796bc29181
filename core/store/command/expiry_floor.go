package command

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// hide must be called for a key that stays stored although the command treats it, or some of its
// fields, as expired. It does nothing for any other key.
func (c *Context) hide(slot slots.Slot, key []byte) {
	value, _ := c.Space.Peek(slot, key)
	switch {
	case value.Expired(c.Wall):
		c.awaitFloor(value.Expired(c.Space.Floor()))
	case value.AnyExpired(c.Wall):
		c.hideFields(value)
	}
}

// hideFields is hide for a hash of which only some fields have expired.
func (c *Context) hideFields(hash keyspace.Value) {
	next := c.Space.Floor()
	if next < c.Wall {
		next = hash.NextFieldExpiry(next)
	}
	c.awaitFloor(next == 0 || next >= c.Wall)
}

// awaitFloor makes the reply wait for the expiry floor. It raises the floor unless that already
// covers what the command hides, in which case it may still be uncommitted.
func (c *Context) awaitFloor(covers bool) {
	if covers {
		c.Server.HideExpired(c.Space.Floor())
	} else {
		c.Server.HideExpired(c.Wall)
	}
}
