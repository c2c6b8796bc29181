package reshard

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

type takeover struct {
	name topology.MigrationName
	// begun is set once the migration has appeared in the configuration.
	begun bool
	slots slots.Set
	done  membership.Outcome
}

const errNotTaken command.Error = "ERR The owner of the slots has kept them"

// TakeSlots migrates slots to this node. The client is answered when the migrations succeed or
// fail.
func (r *Resharder) TakeSlots(set slots.Set) {
	done := r.proposer.PromiseReply()
	var moves []takeover
	for rest := set; !rest.Empty(); {
		first, _ := rest.Next(0)
		owner, _ := r.cluster.State().Owner(first)
		move := takeover{slots: rest.Intersect(r.cluster.State().SlotsOf(owner.ID))}
		r.random.Fill(move.name[:])
		moves, rest = append(moves, move), rest.Subtract(move.slots)
	}
	missing, failure := len(moves), error(nil)
	for _, move := range moves {
		move.done = func(_ uint64, err error) {
			failure = cmp.Or(failure, err)
			if missing--; missing == 0 {
				done(r.cluster.State().Version, failure)
			}
		}
		r.incoming = append(r.incoming, move)
		r.upgrade.Require(func(err error) {
			if err != nil {
				r.finishTakeover(move.name, err)
				return
			}
			r.beginTakeover(&move, maxTries)
		})
	}
}

// maxTries is how often a migration is proposed again after its epochs or boot numbers were stale.
const maxTries = 5

// beginTakeover proposes a migration with the current epochs.
func (r *Resharder) beginTakeover(move *takeover, tries int) {
	first, _ := move.slots.Next(0)
	owner, _ := r.cluster.State().Owner(first)
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	source, _ := r.cluster.State().Node(owner.Primary)
	change := topology.BeginMigration{
		Name: move.name, Attempt: 1, Source: owner.ID, SourceEpoch: owner.Epoch, SourceBoot: source.Boot, Target: own.ID, TargetEpoch: own.Epoch, Slots: move.slots,
	}
	r.proposer.ProposeUnless(nil, change, func(result topology.Result, err error) {
		refusal, refused := errors.AsType[*topology.Refusal](result.Err)
		switch {
		case err != nil:
			r.finishTakeover(move.name, err)
		case refused && tries > 0 && (refusal.Reason == topology.StaleEpoch || refusal.Reason == topology.StaleBoot):
			r.beginTakeover(move, tries-1)
		case refused:
			r.finishTakeover(move.name, refusal)
		}
	})
}

// finishTakeover reports the outcome of a migration to its client.
func (r *Resharder) finishTakeover(name topology.MigrationName, err error) {
	if i := slices.IndexFunc(r.incoming, func(a takeover) bool { return a.name == name }); i >= 0 {
		done := r.incoming[i].done
		r.incoming = slices.Delete(r.incoming, i, i+1)
		done(r.cluster.State().Version, err)
	}
}

// checkTakeovers finishes the migrations that the configuration shows to have ended.
func (r *Resharder) checkTakeovers() {
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	for _, a := range slices.Clone(r.incoming) {
		_, running := r.cluster.State().MigrationNamed(a.name)
		switch {
		case a.slots.Subtract(r.cluster.State().SlotsOf(own.ID)).Empty():
			r.finishTakeover(a.name, nil)
		case running:
			r.incoming[slices.IndexFunc(r.incoming, func(other takeover) bool { return other.name == a.name })].begun = true
		case a.begun:
			r.finishTakeover(a.name, errNotTaken)
		}
	}
}
