package command

import (
	"bytes"

	"github.com/ember-cluster/ember/core/slots"
)

// allKeySpecs are commands that are not limited to one slot.
var allKeySpecs = []*Spec{
	clusterScanSpec,
	{
		Name: "keys", Arity: 2, Flags: ReadOnly, Categories: KeyspaceCategory | DangerousCategory,
		Tips:  []string{"request_policy:all_shards", "nondeterministic_output_order"},
		Group: "generic", Since: "1.0.0", Summary: "Returns the keys of this node that match a pattern.",
		Complexity: "O(N) in the number of keys",
		Arguments:  []Argument{{Name: "pattern", Type: PatternArgument}},
		Run:        matchingKeys,
	},
	{
		Name: "randomkey", Arity: 1, Flags: ReadOnly, Categories: KeyspaceCategory,
		Tips:  []string{"request_policy:all_shards", "response_policy:special", "nondeterministic_output"},
		Group: "generic", Since: "1.0.0", Summary: "Returns a uniformly random key of this node.",
		Complexity: "O(1)",
		Run:        randomKey,
	},
	objectSpec,
}

// maxReplicaDraws limits the search for an unexpired key on a node that cannot delete expired ones.
const maxReplicaDraws = 100

// randomKey implements RANDOMKEY, and deletes the expired keys that it draws. A replica must not
// delete them, so it returns an expired key if it finds no other.
func randomKey(c *Context) {
	for draws := 1; ; draws++ {
		slot, key, found := c.drawKey()
		if !found {
			c.Reply.Null()
			return
		}
		expired := c.Space.Expired(slot, key, c.Wall) && !c.Space.Pinned(slot, key)
		givesUp := draws >= maxReplicaDraws && c.Server.MustHideExpired()
		if !expired || givesUp {
			c.Reply.Bulk(key)
			return
		}
		c.expire(slot, bytes.Clone(key)) // the deletion frees the key's bytes
	}
}

// drawKey returns a uniformly random key of the client's database that is not hidden, and its slot.
func (c *Context) drawKey() (slot slots.Slot, key []byte, found bool) {
	if c.keyCount() == 0 {
		return 0, nil, false
	}
	source := c.Server.Random()
	if c.standalone() {
		return c.Slot, c.Space.RandomKeyIn(c.Slot, source), !c.Space.Hides(c.Slot)
	}
	slot, key = c.Space.RandomVisibleKey(source)
	return slot, key, true
}
