package core

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file supports redis-cli --cluster fix, which makes a node the owner of a slot by sending it
// DELSLOTS and ADDSLOTS in one transaction. Redis takes the slot at once and leaves the keys to be
// moved afterwards. Ember runs an atomic migration instead:
//
//	DELSLOTS ─► ADDSLOTS ─► BeginMigration from the owner ─► … ─► the node owns the slot: OK

// slotTakeovers owns the migrations that such transactions have started.
type slotTakeovers struct {
	// disclaimed are other shards' slots that the running transaction has passed to DELSLOTS. It is
	// empty between commands.
	disclaimed slots.Set
	// incoming are the migrations to this node whose end a client waits for.
	incoming []takeover

	cluster  *membership.Node
	proposer *proposer
}

type takeover struct {
	name topology.MigrationName
	// begun is set once the migration has appeared in the configuration.
	begun bool
	slots slots.Set
	done  membership.Outcome
}

const errNotTaken command.Error = "ERR The owner of the slots has kept them"

// Disclaim implements command.SlotTaker.
func (n *Node) Disclaim(set slots.Set) { n.takeovers.disclaimed = n.takeovers.disclaimed.Union(set) }

// Disclaimed implements command.SlotTaker.
func (n *Node) Disclaimed() slots.Set { return n.takeovers.disclaimed }

// TakeSlots implements command.SlotTaker. The client is answered when the migrations succeed or
// fail.
func (n *Node) TakeSlots(set slots.Set) {
	done := n.promiseReply()
	var moves []takeover
	for rest := set; !rest.Empty(); {
		first, _ := rest.Next(0)
		owner, _ := n.State().Owner(first)
		move := takeover{slots: rest.Intersect(n.State().SlotsOf(owner.ID))}
		n.options.Random.Fill(move.name[:])
		moves, rest = append(moves, move), rest.Subtract(move.slots)
	}
	missing, failure := len(moves), error(nil)
	for _, move := range moves {
		move.done = func(_ uint64, err error) {
			failure = cmp.Or(failure, err)
			if missing--; missing == 0 {
				done(n.State().Version, failure)
			}
		}
		n.takeovers.incoming = append(n.takeovers.incoming, move)
		n.upgrade.Require(func(err error) {
			if err != nil {
				n.takeovers.finish(move.name, err)
				return
			}
			n.takeovers.begin(&move, maxTries)
		})
	}
}

// maxTries is how often a migration is proposed again after its epochs or boot numbers were stale.
const maxTries = 5

// begin proposes a migration with the current epochs.
func (t *slotTakeovers) begin(move *takeover, tries int) {
	first, _ := move.slots.Next(0)
	owner, _ := t.cluster.State().Owner(first)
	own, _ := t.cluster.State().ShardOf(t.cluster.ID())
	source, _ := t.cluster.State().Node(owner.Primary)
	change := topology.BeginMigration{
		Name: move.name, Attempt: 1, Source: owner.ID, SourceEpoch: owner.Epoch, SourceBoot: source.Boot, Target: own.ID, TargetEpoch: own.Epoch, Slots: move.slots,
	}
	t.proposer.proposeUnless(nil, change, func(result topology.Result, err error) {
		refusal, refused := errors.AsType[*topology.Refusal](result.Err)
		switch {
		case err != nil:
			t.finish(move.name, err)
		case refused && tries > 0 && (refusal.Reason == topology.StaleEpoch || refusal.Reason == topology.StaleBoot):
			t.begin(move, tries-1)
		case refused:
			t.finish(move.name, refusal)
		}
	})
}

// finish reports the outcome of a migration to its client.
func (t *slotTakeovers) finish(name topology.MigrationName, err error) {
	if i := slices.IndexFunc(t.incoming, func(a takeover) bool { return a.name == name }); i >= 0 {
		done := t.incoming[i].done
		t.incoming = slices.Delete(t.incoming, i, i+1)
		done(t.cluster.State().Version, err)
	}
}

// onConfig finishes the migrations that the configuration shows to have ended.
func (t *slotTakeovers) onConfig() {
	own, _ := t.cluster.State().ShardOf(t.cluster.ID())
	for _, a := range slices.Clone(t.incoming) {
		_, running := t.cluster.State().MigrationNamed(a.name)
		switch {
		case a.slots.Subtract(t.cluster.State().SlotsOf(own.ID)).Empty():
			t.finish(a.name, nil)
		case running:
			t.incoming[slices.IndexFunc(t.incoming, func(other takeover) bool { return other.name == a.name })].begun = true
		case a.begun:
			t.finish(a.name, errNotTaken)
		}
	}
}
