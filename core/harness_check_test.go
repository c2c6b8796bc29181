package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// checkInterval is how many steps pass between two checks of a node's invariants.
var checkInterval = longtest.Pick(16, 1)

// unchangedKeysInterval is how many checks pass between two visits of keys that have not changed.
const unchangedKeysInterval = 16

// invariants checks a harness's node between its steps. Visiting every key is by far the dearest
// part of Node.Check, so it leaves that out where a step, such as a heartbeat, has changed no key.
type invariants struct {
	steps, checks int
	// checkedKeys is the version that was visited last.
	checkedKeys keysVersion
	// deferred is set during harness.setUp.
	deferred bool
}

// keysVersion changes with each mutation, and when the keyspace loads, frees or moves memory.
type keysVersion struct {
	space   *keyspace.Space
	changes uint64
	memory  keyspace.Memory
}

func (h *harness) keysVersion() keysVersion {
	space := h.node.space
	return keysVersion{space, h.node.counters.Changes, space.Memory()}
}

// checkStep checks the node after a step, if a check is due.
func (h *harness) checkStep() error {
	v := &h.invariants
	v.steps++
	if v.deferred || v.steps%checkInterval != 0 {
		return nil
	}
	v.checks++
	version := h.keysVersion()
	if version == v.checkedKeys && v.checks%unchangedKeysInterval != 0 {
		return h.node.checkAllButKeys()
	}
	v.checkedKeys = version
	return h.node.Check()
}

// setUp runs fill, which only writes the data that a test begins with, and then checks the node
// once. A check after each write would take quadratic time.
func (h *harness) setUp(fill func()) {
	h.t.Helper()
	h.invariants.deferred = true
	fill()
	h.invariants.deferred = false
	if err := h.node.Check(); err != nil {
		h.t.Errorf("after the test's data was written: %v", err)
	}
}

// A write must change the version on every member, or the harness would check its keys late.
func TestKeysVersionFollowsWrites(t *testing.T) {
	t.Parallel()
	g := newReplicatedGroup(t, alwaysSync)
	for _, write := range []string{"SET k a", "SET k b", "SETRANGE k 0 c"} {
		before := []keysVersion{g.nodes[0].keysVersion(), g.nodes[1].keysVersion()}
		g.await(0, write)
		g.pass(1)
		for i := range before {
			if g.nodes[i].keysVersion().changes == before[i].changes {
				t.Errorf("%s has not changed the version of node %d", write, i)
			}
		}
	}
}
