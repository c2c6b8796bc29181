package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
)

// A shard may have void keys of a slot: it has moved the slot away, or has staged keys of a move that was given up. Its primary deletes them when it hears of that
// (data_slots.go). If the slot came to the shard before, they would pass for the truth: with a primary that hears of both at once, with a disk or a replica that lacks the
// deletion. A move at once compares what is there. A slot that moves key by key is marked only when its target has said that it is vacant:
//
//	source                                target
//	SETSLOT MIGRATING, or NODE ── asks ──► has the source's configuration in force, and has deleted what is void by that
//	proposes the mark ◄─────────────────── the deletion is on the disk, and with the replicas
//
// The question is a membership.Stabilization without a target. An earlier release, which has no such keys, finds no way to end and agrees.

// vacating is what the node has of that as a target.
type vacating struct {
	// vacatedAt is the position of the log at which the keys of the last slot were gone that had become void.
	vacatedAt uint64
	// inquiries are the questions that wait, in the order in which they have come.
	inquiries []inquiry
}

type inquiry struct {
	// end is when nobody waits for the answer any more.
	end  time.Duration
	done membership.Outcome
}

// askTargets asks the targets of the marks that a change makes, and tells the first reason against it.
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

// freshMarks appends the marks that a change makes and the configuration lacks.
func (n *Node) freshMarks(fresh []topology.Mark, change topology.Command) []topology.Mark {
	switch c := change.(type) {
	case topology.MarkMigrating:
		for slot, ok := c.Slots.Next(0); ok && c.Target != c.Source; slot, ok = c.Slots.Next(slot + 1) {
			if _, marked := n.State().MarkOf(slot); !marked && n.State().MigrationOf(slot) == nil {
				fresh = append(fresh, topology.Mark{Slot: slot, Source: c.Source, Target: c.Target})
			}
		}
	case topology.Batch:
		for _, one := range c.Commands {
			fresh = n.freshMarks(fresh, one)
		}
	}
	return fresh
}

// askTarget asks one of them. A target that has failed and has no replica is not waited for: it gets no slot until it is back, and finds the mark then.
func (n *Node) askTarget(mark topology.Mark, done func(error)) {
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
	n.cluster.Inquire(target.Primary, mark.Slot, answered)
}

// inquire answers a source once nothing void can come back here.
func (n *Node) inquire(done membership.Outcome) {
	n.inquiries = append(n.inquiries, inquiry{n.at.Now + n.options.Consensus.ProposalTimeout, done})
	if n.answerInquiries(); len(n.inquiries) > 0 {
		n.options.Marks.Hit(marks.VacancyAwaited)
		migrationHost{n}.Secure()
	}
}

// answerInquiries answers those that need wait no longer.
func (n *Node) answerInquiries() {
	n.inquiries = slices.DeleteFunc(n.inquiries, func(i inquiry) bool { return i.end <= n.at.Now })
	logged := migrationHost{n}.Logged()
	n.vacatedAt = min(n.vacatedAt, logged.Newest) // the log may have been given up since, or begun anew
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

// noteVacated notes that slots have left the tie, or keys were found that it does not cover. What is asked from now on waits for the log to have that.
func (n *Node) noteVacated() {
	host := migrationHost{n}
	if n.vacatedAt = host.Logged().Newest; len(n.inquiries) > 0 {
		host.Secure()
	}
}
