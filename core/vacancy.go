package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
)

// This file makes sure that the target of a key-by-key migration has purged its stale keys.
//
// A shard has stale keys after it gave a slot away or an atomic migration to it was aborted. Its
// primary purges them when it learns of that (data_ownership.go). If the slot came back first, they
// would pass as authoritative: on a primary that learns of both changes at once, or on a disk or
// replica that lacks the deletion. An atomic migration compares the keys anyway. A key-by-key
// migration opens the slot only after a purge check:
//
//	source                                 target
//	SETSLOT MIGRATING or NODE ── asks ───► applies the source's configuration and purges
//	proposes to open the slot ◄─────────── the deletions are on disk and on the replicas
//
// The request is a membership.Stabilization without a target. An older release, which has no stale
// keys, finds nothing to abort and agrees.

// vacating is what the node has of that as a target.
type vacating struct {
	// vacatedAt is the position of the log at which the keys of the last slot were gone that had become void.
	vacatedAt uint64
	// inquiries are the questions that wait, in the order in which they have come.
	inquiries []inquiry
}

type inquiry struct {
	// end is when the source stops waiting.
	end  time.Duration
	done membership.Outcome
}

// askTargets runs a purge check for each slot that a change opens, and reports the first failure.
func (n *Node) askTargets(change topology.Command, done func(error)) {
	fresh := n.freshMarks(nil, change)
	missing, failure := len(fresh), error(nil)
	if missing == 0 {
		done(nil)
	}
	for _, mark := range fresh {
		n.askTarget(mark, func(err error) {
			failure = cmp.Or(failure, err)
			if missing--; missing == 0 {
				done(failure)
			}
		})
	}
}

// newlyOpened appends the slots that a change opens and that are not migrating yet.
func (n *Node) freshMarks(fresh []topology.OpenSlot, change topology.Command) []topology.OpenSlot {
	switch c := change.(type) {
	case topology.MarkMigrating:
		for slot, ok := c.Slots.Next(0); ok && c.Target != c.Source; slot, ok = c.Slots.Next(slot + 1) {
			if _, marked := n.State().OpenSlotOf(slot); !marked && n.State().MigrationOf(slot) == nil {
				fresh = append(fresh, topology.OpenSlot{Slot: slot, Source: c.Source, Target: c.Target})
			}
		}
	case topology.Batch:
		for _, one := range c.Commands {
			fresh = n.freshMarks(fresh, one)
		}
	}
	return fresh
}

// askTarget runs one purge check. A failed target without replicas is not waited for, because it
// cannot get the slot before it returns, and it sees the open slot then.
func (n *Node) askTarget(mark topology.OpenSlot, done func(error)) {
	target, _ := n.State().Shard(mark.Target)
	failed := func() bool { return n.Health(target.Primary) == topology.Failed }
	answered := func(_ uint64, err error) {
		switch {
		case err != membership.ErrUnanswered:
			done(err)
		case !failed():
			done(errSilentTarget(target.Primary, mark.Slot))
		case len(target.Members) > 1:
			done(errDeadTarget(target.Primary, mark.Slot))
		default:
			done(nil)
		}
	}
	if failed() {
		answered(0, membership.ErrUnanswered)
		return
	}
	n.cluster.RequestPurgeCheck(target.Primary, mark.Slot, answered)
}

// add answers a source's purge check once no stale key can reappear on this shard.
func (n *Node) inquire(done membership.Outcome) {
	n.inquiries = append(n.inquiries, inquiry{n.at.Now + n.options.Consensus.ProposalTimeout, done})
	if n.answerInquiries(); len(n.inquiries) > 0 {
		n.options.Marks.Hit(marks.VacancyAwaited)
		migrationHost{n}.Secure()
	}
}

// answer answers the purge checks if the last purge is durable.
func (n *Node) answerInquiries() {
	n.inquiries = slices.DeleteFunc(n.inquiries, func(i inquiry) bool { return i.end <= n.at.Now })
	logged := migrationHost{n}.Logged()
	n.vacatedAt = min(n.vacatedAt, logged.Newest) // the log may have been turned off or restarted
	var err error
	if own, _ := n.State().ShardOf(n.ID()); own.Primary != n.ID() {
		err = &topology.Refusal{Reason: topology.NotMember, Node: n.ID(), Shard: own.ID}
	} else if n.lacksKeys() || len(n.unfollowed) > 0 || logged.Durable < n.vacatedAt {
		return
	}
	inquiries := n.inquiries
	n.inquiries = nil
	for _, i := range inquiries {
		i.done(n.State().Version, err)
	}
}

// onPurge records that keys were purged or slots left the ownership record. Purge checks wait until
// that is durable.
func (n *Node) noteVacated() {
	host := migrationHost{n}
	if n.vacatedAt = host.Logged().Newest; len(n.inquiries) > 0 {
		host.Secure()
	}
}
