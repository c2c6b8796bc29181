package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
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
func (r *slotRestore) retry(attempt func(*survey.Cluster) error) error {
	askNode := func(address string) *survey.Answer { return survey.Ask(&r.Dialer, address, surveyTimeout) }
	for began := time.Now(); ; <-time.After(survey.Interval) {
		cluster, err := survey.Take(r.nodes.Known, askNode)
		if err == nil {
			err = attempt(cluster)
		}
		if err == nil || isRefusal(err) || !remote.IsOutage(err) || time.Since(began) > r.Timeout {
			return err
		}
	}
}

// prepare locks the slots, gives them an owner, and empties them under --flush. It makes all checks
// first.
func (r *slotRestore) prepare(c *survey.Cluster) error {
	switch {
	case c.Standalone():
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
	for _, owner := range c.Nodes {
		if !owner.Answers() {
			continue
		}
		if err := r.lock(owner, owner.Slots.Intersect(r.wanted)); err != nil {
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
func (r *slotRestore) checkOrigin(c *survey.Cluster) error {
	switch id := c.Source.Field("cluster_id"); {
	case r.Foreign || sameCluster(id, r.backup.Cluster):
	case r.backup.Cluster == "": // an RDB file names no cluster
	default:
		return refuse("the backup is of cluster %s, but %s is in cluster %s. Nothing was changed; --other-cluster accepts that",
			r.backup.Cluster, c.Source.Address, id)
	}
	return nil
}

// checkOtherSlots refuses if the cluster would still reject all writes after the takeovers.
func (r *slotRestore) checkOtherSlots(c *survey.Cluster) error {
	down := c.Unassigned().Union(c.SlotsOfSilentShards()).Subtract(r.wanted)
	if down.Empty() {
		return nil
	}
	const setting = "cluster-require-full-coverage"
	if reply, err := r.nodes.Call(c.Source.Address, "CONFIG", "GET", setting); err == nil && remote.FieldOf(&reply, setting) == "no" {
		return nil
	}
	return refuse("the slots %s are down too, so the cluster would accept no key: add them to --slots, or set %s to no", down, setting)
}

// checkEmpty refuses if the slots have keys, unless an earlier run was interrupted.
func (r *slotRestore) checkEmpty(c *survey.Cluster) error {
	for _, owner := range c.Nodes {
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
			owner, remote.Brief(occupied))
	}
	return nil
}

// wasInterrupted reports whether the cluster has the marker of this restore.
func (r *slotRestore) wasInterrupted(c *survey.Cluster) (bool, error) {
	marker, value := r.marker()
	slot := slots.Of([]byte(marker))
	at := slices.IndexFunc(c.Nodes, func(n *survey.Node) bool { return n.Err == nil && n.Slots.Contains(slot) })
	if at < 0 {
		return false, nil
	}
	reply, err := r.callOnKey(c.Nodes[at].Address, "GET", marker)
	if remote.ErrorCode(err) == "CLUSTERDOWN" && !c.SlotsOfSilentShards().Empty() {
		return false, nil // a lost shard keeps it from answering, so waiting does not help
	}
	return string(reply.Str) == value, err
}

// flush deletes the keys of the wanted slots, at the owners that the survey has found.
func (r *slotRestore) flush(c *survey.Cluster) error {
	for _, owner := range c.Nodes {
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
func (r *slotRestore) occupied(owner *survey.Node) (occupied slots.Set, err error) {
	owned := owner.Slots.Intersect(r.wanted).Subtract(r.taken[owner.ID])
	if owner.Err != nil {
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
func (r *slotRestore) checkOwns(owner *survey.Node, set slots.Set) error {
	if set.Empty() {
		return nil
	}
	reply, err := r.nodes.Call(owner.Address, "CLUSTER", "NODES")
	if err != nil {
		return err
	}
	members, err := remote.ParsePrimaries(string(reply.Str), owner.Address)
	if err != nil {
		return err
	}
	stays := slices.ContainsFunc(members, func(m *remote.Member) bool { return m.ID == owner.ID && set.Subtract(m.Slots).Empty() })
	for slot := range remote.MigratingSlots(string(reply.Str)) {
		stays = stays && !set.Contains(slot)
	}
	if !stays {
		return fmt.Errorf("slots of %s are migrating", owner)
	}
	return nil
}

// callForSlots sends a CLUSTER subcommand for each slot, and passes each integer reply to visit.
func (r *slotRestore) callForSlots(n *survey.Node, subcommand string, set slots.Set, visit func(slots.Slot, int64)) error {
	var all []slots.Slot
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		all = append(all, slot)
	}
	for batch := range slices.Chunk(all, batchKeys) {
		commands := make([][]string, len(batch))
		for i, slot := range batch {
			commands[i] = []string{"CLUSTER", subcommand, slot.String()}
		}
		replies, err := r.nodes.Pipeline(n.Address, commands...)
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
	seen, err := survey.ParseNodes(heir.Answer)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(seen, func(n *survey.Node) bool { return !n.Failed && n.Slots.Overlaps(t.slots) }) {
		return fmt.Errorf("%s has not flagged the owner of the slots %s as failed", heir, remote.Brief(t.slots))
	}
	for _, replica := range t.replicas {
		if _, err := r.nodes.Call(replica.Address, "CLUSTER", "REPLICATE", heir.ID); err != nil {
			return retriedChange(err)
		}
		fmt.Fprintf(r.out, "%s is now a replica of %s.\n", replica, heir)
	}
	if err := r.lock(heir, t.slots); err != nil {
		return err
	}
	bounds := remote.RangeArguments(t.slots)
	commands := [][]string{{"MULTI"}}
	if len(t.lost) > 0 {
		commands = append(commands, append([]string{"CLUSTER", "DELSLOTSRANGE"}, bounds...))
	}
	commands = append(commands, append([]string{"CLUSTER", "ADDSLOTSRANGE"}, bounds...), []string{"EXEC"})
	r.taken[heir.ID] = r.taken[heir.ID].Union(t.slots)
	replies, err := r.nodes.Pipeline(heir.Address, commands...)
	if err != nil {
		return retriedChange(err)
	}
	outcomes := replies[len(replies)-1].Array
	if at := slices.IndexFunc(outcomes, func(v resp.Value) bool { return v.IsError() }); at >= 0 {
		refusal := respclient.ErrorReply(outcomes[at].Str)
		return retriedChange(fmt.Errorf("%s cannot take the slots %s: %w", heir, remote.Brief(t.slots), refusal))
	}
	fmt.Fprintf(r.out, "%s has taken over the slots %s.\n", heir, remote.Brief(t.slots))
	return nil
}

// retriedChange turns the failure of a configuration change into an outage, because it has usually
// lost a race with another change. The exception is a node that objects because it has keys.
func retriedChange(err error) error {
	if remote.ErrorCode(err) != "ERR" || strings.Contains(err.Error(), "still holds keys") {
		return err
	}
	return errors.New(err.Error())
}

// forgetLost removes the lost shards that have no slots left, each primary after its replicas.
func (r *slotRestore) forgetLost(c *survey.Cluster) error {
	for _, shard := range c.Shards {
		if !shard[0].Slots.Empty() || r.Lost.checkLost(shard) != nil {
			continue
		}
		for _, n := range slices.Backward(shard) {
			if _, err := r.nodes.Call(c.Source.Address, "CLUSTER", "FORGET", n.ID); err != nil {
				return retriedChange(fmt.Errorf("cannot forget %s: %w", n.ID, err))
			}
			fmt.Fprintf(r.out, "The lost node %.*s is forgotten.\n", shortID, n.ID)
		}
	}
	return nil
}
