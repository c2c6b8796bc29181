package command

import "github.com/ember-cluster/ember/core/slots"

// ExpiryHider is a Server that keeps expired keys and fields from coming back when a command hides
// them instead of deleting them.
type ExpiryHider interface {
	// HideExpired is called when the command's reply depends on treating everything with an expiry
	// time before wall as expired. wall is at most the command's Wall.
	HideExpired(wall int64)
}

// hide must be called for a key that stays stored although the command treats it, or some of its
// fields, as expired. It does nothing for any other key.
func (c *Context) hide(slot slots.Slot, key []byte) {
	value, _ := c.Space.Peek(slot, key)
	if !value.AnyExpired(c.Wall) {
		return
	}
	floor := c.Space.Floor()
	if value.Expired(floor) || !value.Expired(c.Wall) && value.ExpiredFields(floor).Count() == value.ExpiredFields(c.Wall).Count() {
		c.node().HideExpired(floor) // it covers the key already, but may not be committed
		return
	}
	c.node().HideExpired(c.Wall)
}
