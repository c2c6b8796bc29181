package tools

import (
	"fmt"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// A restore with --slots locks its slots until all their keys have arrived. Otherwise a client that
// retries during the outage would find its key missing, and create it before the backup's arrives.
// A node admits only commands after ASKING to a locked slot.

// lockedSlotsField is the field of INFO that a node has while its shard has locked slots.
const lockedSlotsField = "cluster_locked_slots"

// rangeArguments returns the first and last slot of each range.
func rangeArguments(set slots.Set) (bounds []string) {
	for _, span := range set.Ranges() {
		bounds = append(bounds, span.First.String(), span.Last.String())
	}
	return bounds
}

// lock locks slots at a primary that has them, or is about to get them.
func (r *slotRestore) lock(primary *surveyedNode, set slots.Set) error {
	if set.Empty() {
		return nil
	}
	_, err := r.nodes.call(primary.address, append([]string{"CLUSTER", "LOCKSLOTSRANGE"}, rangeArguments(set)...)...)
	if !cannotLock(err) {
		return err
	}
	fmt.Fprintf(r.out, "Warning: clients can use the slots %s before their keys arrive, because %v.\n", brief(set), err)
	return nil
}

// cannotLock reports whether a node runs an earlier release, or the user lacks the permission.
func cannotLock(err error) bool { return errorCode(err) == "ERR" || errorCode(err) == "NOPERM" }

// unlock unlocks the slots at their owners, and at any primary that has failed to take them over.
func (r *slotRestore) unlock(c *surveyedCluster) error {
	for _, shard := range c.shards {
		primary := shard[0]
		owns := primary.slots.Overlaps(r.wanted)
		reportsLocks := primary.field(lockedSlotsField) != ""
		if !owns && !reportsLocks {
			continue
		}
		_, err := r.nodes.call(primary.address, append([]string{"CLUSTER", "UNLOCKSLOTSRANGE"}, rangeArguments(r.wanted)...)...)
		if err != nil && (reportsLocks || !cannotLock(err)) {
			return err
		}
	}
	return nil
}

// callOnKey sends a node a command on a key whose slot this restore may have locked.
func (r *clusterRestore) callOnKey(address string, args ...string) (resp.Value, error) {
	if !r.selectsSlots() {
		return r.nodes.call(address, args...)
	}
	replies, err := r.nodes.pipeline(address, []string{"ASKING"}, args)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[1], nil
}
