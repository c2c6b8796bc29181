package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// This file makes sure that the target of a key-by-key migration has purged its stale keys.
//
// A shard has stale keys after it gave a slot away or an atomic migration to it was aborted. Its
// primary purges them when it learns of that (package store). If the slot came back first, they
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

// purgeChecks owns the purge checks that this node has received as a target.
type purgeChecks struct {
	// purgedAt is the data log position of the last purge.
	purgedAt uint64
	// pending are the unanswered checks, oldest first.
	pending []purgeCheck

	at      *step.Current
	cluster *membership.Node
	options *Options
	store   *store.Store
}

type purgeCheck struct {
	// end is when the source stops waiting.
	end  time.Duration
	done membership.Outcome
}

// askTargets runs a purge check for each slot that a change opens, and reports the first failure.
func (p *proposer) askTargets(change topology.Command, done func(error)) {
	fresh := p.newlyOpened(nil, change)
	missing, failure := len(fresh), error(nil)
	if missing == 0 {
		done(nil)
	}
	for _, open := range fresh {
		p.askTarget(open, func(err error) {
			failure = cmp.Or(failure, err)
			if missing--; missing == 0 {
				done(failure)
			}
		})
	}
}

// newlyOpened appends the slots that a change opens and that are not migrating yet.
func (p *proposer) newlyOpened(fresh []topology.OpenSlot, change topology.Command) []topology.OpenSlot {
	switch c := change.(type) {
	case topology.MarkMigrating:
		for slot, ok := c.Slots.Next(0); ok && c.Target != c.Source; slot, ok = c.Slots.Next(slot + 1) {
			if _, opened := p.cluster.State().OpenSlotOf(slot); !opened && p.cluster.State().MigrationOf(slot) == nil {
				fresh = append(fresh, topology.OpenSlot{Slot: slot, Source: c.Source, Target: c.Target})
			}
		}
	case topology.Batch:
		for _, one := range c.Commands {
			fresh = p.newlyOpened(fresh, one)
		}
	}
	return fresh
}

// askTarget runs one purge check. A failed target without replicas is not waited for, because it
// cannot get the slot before it returns, and it sees the open slot then.
func (p *proposer) askTarget(open topology.OpenSlot, done func(error)) {
	target, _ := p.cluster.State().Shard(open.Target)
	failed := func() bool { return p.cluster.Health(target.Primary) == topology.Failed }
	answered := func(_ uint64, err error) {
		switch {
		case err != membership.ErrUnanswered:
			done(err)
		case !failed():
			done(errSilentTarget(target.Primary, open.Slot))
		case len(target.Members) > 1:
			done(errDeadTarget(target.Primary, open.Slot))
		default:
			done(nil)
		}
	}
	if failed() {
		answered(0, membership.ErrUnanswered)
		return
	}
	p.cluster.RequestPurgeCheck(target.Primary, open.Slot, answered)
}

// add answers a source's purge check once no stale key can reappear on this shard.
func (p *purgeChecks) add(done membership.Outcome) {
	p.pending = append(p.pending, purgeCheck{p.at.Now + p.options.Consensus.ProposalTimeout, done})
	if p.answer(); len(p.pending) > 0 {
		p.options.Marks.Hit(marks.VacancyAwaited)
		p.store.SyncNow()
	}
}

// answer answers the purge checks if the last purge is durable.
func (p *purgeChecks) answer() {
	p.pending = slices.DeleteFunc(p.pending, func(i purgeCheck) bool { return i.end <= p.at.Now })
	logged := p.store.Positions()
	p.purgedAt = min(p.purgedAt, logged.Newest) // the log may have been turned off or restarted
	var err error
	if own, _ := p.cluster.State().ShardOf(p.cluster.ID()); own.Primary != p.cluster.ID() {
		err = &topology.Refusal{Reason: topology.NotMember, Node: p.cluster.ID(), Shard: own.ID}
	} else if p.store.Status.LacksKeys() || p.store.PurgePending() || logged.Durable < p.purgedAt {
		return
	}
	checks := p.pending
	p.pending = nil
	for _, i := range checks {
		i.done(p.cluster.State().Version, err)
	}
}

// onPurge records that keys were purged or slots left the ownership record. Purge checks wait until
// that is durable.
func (p *purgeChecks) onPurge() {
	if p.purgedAt = p.store.Positions().Newest; len(p.pending) > 0 {
		p.store.SyncNow()
	}
}
