package core

import "testing"

// slotOfA is the slot of the key a.
const slotOfA = 15495

// newGroupWithA returns four nodes. The first has all slots except slotOfA, and the last does not
// vote.
func newGroupWithA(t *testing.T, fsync string, owner int) *testGroup {
	g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions(fsync) })
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+nodeName(owner), replyOK)
	g.awaitReply(owner, "INCR a", ":1")
	g.pass(1)
	return g
}
