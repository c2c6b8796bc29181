package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// This file plans how new nodes take over the slots of lost shards.
//
// No timeout tells a lost disk from a slow restart, so a failed node counts as lost only on
// evidence: a new member runs under its name, or the operator names it with --lost. A shard is lost
// if all its members are. While one answers, it may have newer keys than the backup.

// takeover gives slots to a primary that has none, or else to the successor of their shard.
type takeover struct {
	// lost are the members of the shard that owns the slots. There are none if no shard does.
	lost  []*survey.Node
	slots slots.Set
	// heir is the shard that gets the slots, and replicas are spares that join it first.
	heir, replicas []*survey.Node
}

// refusal is an error that waiting does not end.
type refusal struct{ error }

func refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

func isRefusal(err error) bool { return errors.As(err, &refusal{}) }

// lostNodes are the values of --lost: node IDs, or their first shortID digits at least.
type lostNodes []string

// shortID is how many digits of a node's ID status shows.
const shortID = 8

func (l lostNodes) names(n *survey.Node) bool {
	return slices.ContainsFunc(l, func(id string) bool { return strings.HasPrefix(n.ID, strings.ToLower(id)) })
}

// checkLost returns nil if a shard is lost. Its error is a refusal unless the cluster has yet to
// notice the loss.
func (l lostNodes) checkLost(shard []*survey.Node) error {
	var unexplained []string
	var pending error
	for _, n := range shard {
		switch {
		case n.Err == nil:
			return refuse("%s is a running member of the shard of %s, and may have newer keys than the backup. If it does not take over, "+
				"send it CLUSTER FAILOVER TAKEOVER. To give up its keys, restart it with an empty directory", n, shard[0])
		case !l.names(n) && !n.Displaced && n.Successor == nil:
			unexplained = append(unexplained, fmt.Sprintf("%.*s", shortID, n.ID))
		case !n.Failed:
			pending = fmt.Errorf("the cluster has not flagged %s (%.*s) as failed", n, shortID, n.ID)
		case !l.names(n) && n.Successor == nil:
			pending = fmt.Errorf("the new node at %s has not joined the cluster under the name of %.*s", n, shortID, n.ID)
		}
	}
	if len(unexplained) > 0 {
		return refuse("the shard of %s does not answer, but may still have its keys. Start its nodes. If their disks are lost for good, "+
			"start them with empty directories, or add --lost %s", shard[0], strings.Join(unexplained, ","))
	}
	return pending
}

// planTakeovers returns the takeovers after which all wanted slots have a primary that answers.
func planTakeovers(c *survey.Cluster, wanted slots.Set, lost lostNodes) (plan []*takeover, err error) {
	var pending error
	unassigned := wanted.Intersect(c.Unassigned())
	for _, shard := range c.Shards {
		primary := shard[0]
		owned := primary.Slots.Intersect(wanted)
		// As after CLUSTER DELSLOTS.
		mayKeepUnassigned := primary.Slots.Empty() && !unassigned.Empty()
		if primary.Err == nil || owned.Empty() && !mayKeepUnassigned {
			continue
		}
		err := lost.checkLost(shard)
		if isRefusal(err) {
			return nil, err
		}
		pending = cmp.Or(pending, err)
		if !owned.Empty() {
			plan = append(plan, &takeover{lost: shard, slots: owned})
		}
	}
	if !unassigned.Empty() {
		plan = append(plan, &takeover{slots: unassigned})
	}
	if voters, answering := c.CountVoters(); len(plan) > 0 && 2*answering <= voters {
		return nil, refuse("only %d of %d voters can be reached, so no slot can change its owner. "+
			"Start them, or run embernode recover first", answering, voters)
	}
	if pending != nil { // after the check of the voters, without which no new node can join
		return nil, pending
	}
	return plan, assignSpares(c, plan)
}

// assignSpares chooses the heir of each takeover. Without self-repair it also chooses replicas, as
// many as the lost shard had.
func assignSpares(c *survey.Cluster, plan []*takeover) error {
	idle := slices.DeleteFunc(slices.Clone(c.Shards), func(shard []*survey.Node) bool {
		return !shard[0].Slots.Empty() || survey.KeysOf(shard[0]) != "0"
	})
	for _, t := range plan {
		if len(idle) == 0 {
			// A restore of only some of the lost slots may have used the new nodes.
			at := slices.IndexFunc(c.Shards, func(shard []*survey.Node) bool {
				return !shard[0].Slots.Empty() && succeedsOneOf(shard[0], t.lost)
			})
			if at < 0 {
				return refuse("there is no empty primary to take the slots %s. Start a new node with --seed-peers", remote.Brief(t.slots))
			}
			t.heir = c.Shards[at]
			continue
		}
		t.heir = slices.MaxFunc(idle, t.compareSpares)
		idle = slices.DeleteFunc(idle, func(shard []*survey.Node) bool { return shard[0] == t.heir[0] })
	}
	if c.Source.Field("cluster_placement_replicas") != "manual" {
		return nil
	}
	for _, t := range plan {
		slices.SortStableFunc(idle, func(a, b []*survey.Node) int { return t.compareSpares(b, a) })
		idle = slices.DeleteFunc(idle, func(shard []*survey.Node) bool {
			belongsElsewhere := succeedsOneOf(shard[0], c.Nodes) && !succeedsOneOf(shard[0], t.lost)
			joins := len(shard) == 1 && !belongsElsewhere && len(t.heir)+len(t.replicas) < len(t.lost)
			if joins {
				t.replicas = append(t.replicas, shard[0])
			}
			return joins
		})
	}
	return nil
}

// compareSpares ranks a successor of a lost member highest, and then the shard with more members.
// A restore that was interrupted after it added replicas therefore chooses the same heir again.
func (t *takeover) compareSpares(a, b []*survey.Node) int {
	succeeds := func(shard []*survey.Node) int {
		if succeedsOneOf(shard[0], t.lost) {
			return 1
		}
		return 0
	}
	return cmp.Or(succeeds(a)-succeeds(b), len(a)-len(b))
}

func succeedsOneOf(n *survey.Node, nodes []*survey.Node) bool {
	return slices.ContainsFunc(nodes, func(old *survey.Node) bool { return old.Successor == n })
}
