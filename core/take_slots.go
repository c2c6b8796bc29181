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

// taking is what this node has of that.
type taking struct {
	// disclaimed are the slots of others that the transaction which is being executed has called nobody's. Empty between commands.
	disclaimed slots.Set
	// incoming are the moves to this node of which clients wait for the end.
	incoming []awaitedMove
}

type awaitedMove struct {
	name topology.MigrationName
	// begun is set once the migration has appeared in the configuration.
	begun bool
	slots slots.Set
	done  membership.Outcome
}

const errNotTaken command.Error = "ERR The owner of the slots has kept them"

// Disclaim implements command.SlotTaker.
func (n *Node) Disclaim(set slots.Set) { n.disclaimed = n.disclaimed.Union(set) }

// Disclaimed implements command.SlotTaker.
func (n *Node) Disclaimed() slots.Set { return n.disclaimed }

// TakeSlots implements command.SlotTaker. The client is answered when the migrations succeed or
// fail.
func (n *Node) TakeSlots(set slots.Set) {
	done := n.promiseReply()
	var moves []awaitedMove
	for rest := set; !rest.Empty(); {
		first, _ := rest.Next(0)
		owner, _ := n.State().Owner(first)
		move := awaitedMove{slots: rest.Intersect(n.State().SlotsOf(owner.ID))}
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
		n.incoming = append(n.incoming, move)
		novel, silent := firstNovel(topology.BeginMigration{})
		n.askMembers(novel, silent, func(err error) {
			if err != nil {
				n.endAwaited(move.name, err)
				return
			}
			n.take(&move, maxTries)
		})
	}
}

// maxTries is how often a migration is proposed again after its epochs or boot numbers were stale.
const maxTries = 5

// begin proposes a migration with the current epochs.
func (n *Node) take(move *awaitedMove, tries int) {
	first, _ := move.slots.Next(0)
	owner, _ := n.State().Owner(first)
	own, _ := n.State().ShardOf(n.ID())
	source, _ := n.State().Node(owner.Primary)
	change := topology.BeginMigration{
		Name: move.name, Attempt: 1, Source: owner.ID, SourceEpoch: owner.Epoch, SourceBoot: source.Boot, Target: own.ID, TargetEpoch: own.Epoch, Slots: move.slots,
	}
	n.proposeUnless(nil, change, func(result topology.Result, err error) {
		refusal, refused := errors.AsType[*topology.Refusal](result.Err)
		switch {
		case err != nil:
			n.endAwaited(move.name, err)
		case refused && tries > 0 && (refusal.Reason == topology.StaleEpoch || refusal.Reason == topology.StaleBoot):
			n.take(move, tries-1)
		case refused:
			n.endAwaited(move.name, refusal)
		}
	})
}

// finish reports the outcome of a migration to its client.
func (n *Node) endAwaited(name topology.MigrationName, err error) {
	if i := slices.IndexFunc(n.incoming, func(a awaitedMove) bool { return a.name == name }); i >= 0 {
		done := n.incoming[i].done
		n.incoming = slices.Delete(n.incoming, i, i+1)
		done(n.State().Version, err)
	}
}

// onConfig finishes the migrations that the configuration shows to have ended.
func (n *Node) followAwaited() {
	own, _ := n.State().ShardOf(n.ID())
	for _, a := range slices.Clone(n.incoming) {
		move, underWay := n.State().MigrationNamed(a.name)
		switch {
		case a.slots.Subtract(n.State().SlotsOf(own.ID)).Empty():
			n.endAwaited(a.name, nil)
		case underWay && !move.Committed:
			n.incoming[slices.IndexFunc(n.incoming, func(other awaitedMove) bool { return other.name == a.name })].begun = true
		case a.begun:
			n.endAwaited(a.name, errNotTaken)
		}
	}
}
