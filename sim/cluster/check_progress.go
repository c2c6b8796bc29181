package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
)

// Invariant: a blocked client is answered when its key gets data or leaves the node.

// progressInterval is the time between two checks of the blocked clients.
const progressInterval = 100 * time.Millisecond

// checkProgress is called after each step.
func (m *monitor) checkProgress() {
	c := m.d.cluster
	if c.World.Now() < c.promises.nextProgress {
		return
	}
	c.promises.nextProgress = c.World.Now() + progressInterval
	for _, d := range c.nodes {
		if d.isUp() && !d.host.Paused() {
			d.monitor.checkBlocked()
		}
	}
}

// checkBlocked checks that the node answers a blocked client once it has a reason to. The reply may
// already be waiting for an uncommitted write, so the check skips a node that has one. It fails
// only if it finds the same client blocked without cause twice in a row.
func (m *monitor) checkBlocked() {
	node := m.d.node
	if node.DataLog().Written() > 0 || node.ScriptSuspended() || m.settings.ReadConsistency == settings.ReadQuorum {
		return
	}
	for _, conn := range m.clients.connections {
		if conn == nil || len(conn.requests) == 0 {
			continue
		}
		if r := &conn.requests[0]; r.executions > 0 && len(r.keys) > 0 && r.spec.Flags.Has(command.Blocking) {
			reason := m.whyUnblock(r)
			if reason != "" && r.suspected {
				m.fail("blocked client", "keeps a client blocked in %s %q, although %s", r.name(), r.keys, reason)
			}
			r.suspected = reason != ""
		}
	}
}

// whyUnblock returns why a blocked command must be answered, or "".
func (m *monitor) whyUnblock(r *request) string {
	node := m.d.node
	own, _ := node.State().ShardOf(node.ID())
	owner, _ := node.State().Owner(r.slot)
	open, isOpen := node.State().OpenSlotOf(r.slot)
	inShard := owner.ID == own.ID || (isOpen && open.Target == own.ID)
	writesAtReplica := own.Primary != node.ID() && r.spec.Flags.Has(command.Write)
	if !inShard || writesAtReplica {
		return "the node no longer serves the slot"
	}
	wanted, waitsOn := keyspace.List, r.keys
	switch name := r.name(); {
	case strings.HasPrefix(name, "bz"):
		wanted = keyspace.SortedSet
	case strings.HasPrefix(name, "x"):
		waitsOn = nil // a stream may have no new entry
	case name == "blmove" || name == "brpoplpush":
		waitsOn = r.keys[:1]
	}
	present := func(key string) bool {
		_, found := node.Space().Peek(r.slot, []byte(key))
		return found
	}
	if isOpen && open.Source == own.ID && !slices.ContainsFunc(r.keys, present) {
		return "the slot is migrating and the target has the keys"
	}
	for _, key := range waitsOn {
		if value, found := node.Space().Peek(r.slot, []byte(key)); found && value.Type() == wanted && !value.Expired(node.Wall()) && !node.Sends(r.slot, []byte(key)) {
			return fmt.Sprintf("the key %q has an element", key)
		}
	}
	return ""
}
