package backup

import (
	"fmt"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// A restore with --slots locks its slots until all their keys have arrived. Otherwise a client that
// retries during the outage would find its key missing, and create it before the backup's arrives.
// A node admits only commands after ASKING to a locked slot.

// lock locks slots at a primary that has them, or is about to get them.
func (r *slotRestore) lock(primary *survey.Node, set slots.Set) error {
	if set.Empty() {
		return nil
	}
	_, err := r.nodes.Call(primary.Address, append([]string{"CLUSTER", "LOCKSLOTSRANGE"}, remote.RangeArguments(set)...)...)
	if !cannotLock(err) {
		return err
	}
	fmt.Fprintf(r.out, "Warning: clients can use the slots %s before their keys arrive, because %v.\n", remote.Brief(set), err)
	return nil
}

// cannotLock reports whether the user lacks the permission.
func cannotLock(err error) bool { return remote.ErrorCode(err) == "NOPERM" }

// unlock unlocks the slots at their owners, and at any primary that has failed to take them over.
func (r *slotRestore) unlock(c *survey.Cluster) error {
	for _, shard := range c.Shards {
		primary := shard[0]
		owns := primary.Slots.Overlaps(r.wanted)
		reportsLocks := primary.Field(survey.LockedSlotsField) != ""
		if !owns && !reportsLocks {
			continue
		}
		_, err := r.nodes.Call(primary.Address, append([]string{"CLUSTER", "UNLOCKSLOTSRANGE"}, remote.RangeArguments(r.wanted)...)...)
		if err != nil && (reportsLocks || !cannotLock(err)) {
			return err
		}
	}
	return nil
}

// callOnKey sends a node a command on a key whose slot this restore may have locked.
func (r *clusterRestore) callOnKey(address string, args ...string) (resp.Value, error) {
	if !r.selectsSlots() {
		return r.nodes.Call(address, args...)
	}
	replies, err := r.nodes.Pipeline(address, []string{"ASKING"}, args)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[1], nil
}
