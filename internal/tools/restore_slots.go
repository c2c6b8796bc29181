package tools

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// slotRestore is a restore with --slots, into a cluster whose other slots stay in use:
//
//	check ─► lock ─► take over from lost shards ─► set the marker ─► write ─► unlock
//	      ─► forget lost nodes ─► delete the marker
//
// The marker is a key in the first slot. It names the backup and the slots, and so lets a later run
// tell an interrupted restore, which it continues, from a shard that has data, which it refuses.
type slotRestore struct {
	*clusterRestore
	// taken has the slots that this run has tried to give to each primary, by its ID.
	taken map[string]slots.Set
}

// surveyTimeout is how long a node may take to answer a survey.
const surveyTimeout = 2 * time.Second

func (r *slotRestore) run() error {
	if err := r.retry(r.prepare); err != nil {
		return err
	}
	if err := r.whileMarked(r.fill); err != nil {
		return fmt.Errorf("%w. The restore is unfinished: run the same command again", err)
	}
	return nil
}

// fill restores the slots, all of which have an owner.
func (r *slotRestore) fill() error {
	if err := r.restore(); err != nil {
		return err
	}
	if err := r.retry(r.unlock); err != nil {
		return err
	}
	return r.retry(r.forgetLost)
}

// retry repeats an attempt until it succeeds, fails for good or times out.
func (r *slotRestore) retry(attempt func(*surveyedCluster) error) error {
	ask := func(address string) *answer { return r.ask(address, surveyTimeout) }
	for began := time.Now(); ; <-time.After(statusInterval) {
		cluster, err := survey(r.nodes.known, ask)
		if err == nil {
			err = attempt(cluster)
		}
		if err == nil || isRefusal(err) || !isOutage(err) || time.Since(began) > r.Timeout {
			return err
		}
	}
}

// prepare locks the slots, gives them an owner, and empties them under --flush. It makes all checks
// first.
func (r *slotRestore) prepare(c *surveyedCluster) error {
	switch {
	case c.standalone():
		return refuse("standalone mode has one shard, so --slots does not apply: restore a whole backup into new nodes, or with --flush")
	case r.backup.lastDatabase() > 0:
		return refuse("the backup has keys in database %d, but a cluster has only database 0", r.backup.lastDatabase())
	}
	if err := r.checkOrigin(c); err != nil {
		return err
	}
	plan, err := planTakeovers(c, r.wanted, r.Lost)
	if err != nil {
		return err
	}
	if err := r.checkOtherSlots(c); err != nil {
		return err
	}
	if !r.Flush {
		if err := r.checkEmpty(c); err != nil {
			return err
		}
	}
	for _, owner := range c.nodes {
		if !owner.answers() {
			continue
		}
		if err := r.lock(owner, owner.slots.Intersect(r.wanted)); err != nil {
			return err
		}
	}
	for _, t := range plan {
		if err := r.takeOver(t); err != nil {
			return err
		}
	}
	if r.Flush {
		return r.flush(c)
	}
	return nil
}

// checkOrigin refuses the backup of another cluster, whose keys would be mixed with this one's.
func (r *slotRestore) checkOrigin(c *surveyedCluster) error {
	switch id := c.source.field("cluster_id"); {
	case r.Foreign || id == r.backup.Cluster:
	case r.backup.Cluster == "": // an RDB file names no cluster
	case id == "":
		fmt.Fprintf(r.out, "Warning: %s runs an earlier release, so the backup is not known to be of this cluster.\n", c.source.address)
	default:
		return refuse("the backup is of cluster %s, but %s is in cluster %s. Nothing was changed; --other-cluster accepts that",
			r.backup.Cluster, c.source.address, id)
	}
	return nil
}

// checkOtherSlots refuses if the cluster would still reject all writes after the takeovers.
func (r *slotRestore) checkOtherSlots(c *surveyedCluster) error {
	down := c.unassigned().Union(c.slotsOfSilentShards()).Subtract(r.wanted)
	if down.Empty() {
		return nil
	}
	const setting = "cluster-require-full-coverage"
	if reply, err := r.nodes.call(c.source.address, "CONFIG", "GET", setting); err == nil && fieldOf(&reply, setting) == "no" {
		return nil
	}
	return refuse("the slots %s are down too, so the cluster would accept no key: add them to --slots, or set %s to no", down, setting)
}

// checkEmpty refuses if the slots have keys, unless an earlier run was interrupted.
func (r *slotRestore) checkEmpty(c *surveyedCluster) error {
	for _, owner := range c.nodes {
		occupied, err := r.occupied(owner)
		if err != nil {
			return err
		}
		if occupied.Empty() {
			continue
		}
		if r.resumes, err = r.wasInterrupted(c); r.resumes || err != nil {
			return err
		}
		return refuse("%s has keys in the slots %s. Nothing was changed; --flush deletes the keys of the given slots first",
			owner, brief(occupied))
	}
	return nil
}

// wasInterrupted reports whether the cluster has the marker of this restore.
func (r *slotRestore) wasInterrupted(c *surveyedCluster) (bool, error) {
	marker, value := r.marker()
	slot := slots.Of([]byte(marker))
	at := slices.IndexFunc(c.nodes, func(n *surveyedNode) bool { return n.err == nil && n.slots.Contains(slot) })
	if at < 0 {
		return false, nil
	}
	reply, err := r.callOnKey(c.nodes[at].address, "GET", marker)
	if errorCode(err) == "CLUSTERDOWN" && !c.slotsOfSilentShards().Empty() {
		return false, nil // a lost shard keeps it from answering, so waiting does not help
	}
	return string(reply.Str) == value, err
}

// flush deletes the keys of the wanted slots, at the owners that the survey has found.
func (r *slotRestore) flush(c *surveyedCluster) error {
	for _, owner := range c.nodes {
		occupied, err := r.occupied(owner)
		if err != nil {
			return err
		}
		if err := r.callForSlots(owner, "FLUSHSLOT", occupied, func(slots.Slot, int64) {}); err != nil {
			return err
		}
		if err := r.checkOwns(owner, occupied); err != nil {
			return err
		}
	}
	return nil
}

// occupied returns the wanted slots in which a node has keys, other than those that it got from
// this run. A node that is loading or comparing logs replies with an error.
func (r *slotRestore) occupied(owner *surveyedNode) (occupied slots.Set, err error) {
	owned := owner.slots.Intersect(r.wanted).Subtract(r.taken[owner.id])
	if owner.err != nil {
		return occupied, nil
	}
	err = r.callForSlots(owner, "COUNTKEYSINSLOT", owned, func(slot slots.Slot, keys int64) {
		if keys > 0 {
			occupied.Add(slot)
		}
	})
	if err != nil {
		return occupied, err
	}
	return occupied, r.checkOwns(owner, owned)
}

// checkOwns returns an error if keys of the slots may have left a node since the survey.
func (r *slotRestore) checkOwns(owner *surveyedNode, set slots.Set) error {
	if set.Empty() {
		return nil
	}
	reply, err := r.nodes.call(owner.address, "CLUSTER", "NODES")
	if err != nil {
		return err
	}
	members, err := parseMembers(string(reply.Str), owner.address)
	if err != nil {
		return err
	}
	stays := slices.ContainsFunc(members, func(m *member) bool { return m.id == owner.id && set.Subtract(m.slots).Empty() })
	for slot := range migratingSlots(string(reply.Str)) {
		stays = stays && !set.Contains(slot)
	}
	if !stays {
		return fmt.Errorf("slots of %s are migrating", owner)
	}
	return nil
}

// callForSlots sends a CLUSTER subcommand for each slot, and passes each integer reply to visit.
func (r *slotRestore) callForSlots(n *surveyedNode, subcommand string, set slots.Set, visit func(slots.Slot, int64)) error {
	var all []slots.Slot
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		all = append(all, slot)
	}
	for batch := range slices.Chunk(all, batchKeys) {
		commands := make([][]string, len(batch))
		for i, slot := range batch {
			commands[i] = []string{"CLUSTER", subcommand, slot.String()}
		}
		replies, err := r.nodes.pipeline(n.address, commands...)
		if err != nil {
			return err
		}
		for i, slot := range batch {
			visit(slot, replies[i].Int)
		}
	}
	return nil
}

// takeOver moves the slots in one transaction, so that a refusal leaves them with their shard. The
// heir refuses if a member that has not failed holds keys of them.
func (r *slotRestore) takeOver(t *takeover) error {
	heir := t.heir[0]
	// Unless the heir too finds the owner failed, the transaction would ask for a migration.
	seen, err := parseNodes(heir.answer)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(seen, func(n *surveyedNode) bool { return !n.failed && n.slots.Overlaps(t.slots) }) {
		return fmt.Errorf("%s has not flagged the owner of the slots %s as failed", heir, brief(t.slots))
	}
	for _, replica := range t.replicas {
		if _, err := r.nodes.call(replica.address, "CLUSTER", "REPLICATE", heir.id); err != nil {
			return retriedChange(err)
		}
		fmt.Fprintf(r.out, "%s is now a replica of %s.\n", replica, heir)
	}
	if err := r.lock(heir, t.slots); err != nil {
		return err
	}
	bounds := rangeArguments(t.slots)
	commands := [][]string{{"MULTI"}}
	if len(t.lost) > 0 {
		commands = append(commands, append([]string{"CLUSTER", "DELSLOTSRANGE"}, bounds...))
	}
	commands = append(commands, append([]string{"CLUSTER", "ADDSLOTSRANGE"}, bounds...), []string{"EXEC"})
	r.taken[heir.id] = r.taken[heir.id].Union(t.slots)
	replies, err := r.nodes.pipeline(heir.address, commands...)
	if err != nil {
		return retriedChange(err)
	}
	outcomes := replies[len(replies)-1].Array
	if at := slices.IndexFunc(outcomes, func(v resp.Value) bool { return v.IsError() }); at >= 0 {
		return retriedChange(fmt.Errorf("%s cannot take the slots %s: %w", heir, brief(t.slots), respclient.ErrorReply(outcomes[at].Str)))
	}
	fmt.Fprintf(r.out, "%s has taken over the slots %s.\n", heir, brief(t.slots))
	return nil
}

// retriedChange turns the failure of a configuration change into an outage, because it has usually
// lost a race with another change. The exception is a node that objects because it has keys.
func retriedChange(err error) error {
	if errorCode(err) != "ERR" || strings.Contains(err.Error(), "still holds keys") {
		return err
	}
	return errors.New(err.Error())
}

// forgetLost removes the lost shards that have no slots left, each primary after its replicas.
func (r *slotRestore) forgetLost(c *surveyedCluster) error {
	for _, shard := range c.shards {
		if !shard[0].slots.Empty() || r.Lost.checkLost(shard) != nil {
			continue
		}
		for _, n := range slices.Backward(shard) {
			if _, err := r.nodes.call(c.source.address, "CLUSTER", "FORGET", n.id); err != nil {
				return retriedChange(fmt.Errorf("cannot forget %s: %w", n.id, err))
			}
			fmt.Fprintf(r.out, "The lost node %.*s is forgotten.\n", shortID, n.id)
		}
	}
	return nil
}
