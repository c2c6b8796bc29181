package propose

import (
	"cmp"
	"fmt"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file protects the keys of unassigned slots. CLUSTER DELSLOTS leaves a slot's keys where they
// are, and they would be lost if another shard got the slot. A node therefore asks all members
// before it proposes ADDSLOTS:
//
//	ADDSLOTS ──► does any node hold keys? ──no──► propose
//	                       └──yes──► refuse, naming the slot and the node
//
// SETSLOT NODE asks too, for a slot whose owner lacks its keys after `recover`.
//
// All are asked, not only the slot's home, because any node may have orphans or keys from a dump.
// The proposal names the configuration version of the question, and is refused if the slot has had
// an owner since. A failed member cannot be asked, and its keys become stale. A node that sees most
// voters as failed refuses, because it is itself cut off, and its change would be committed when
// they return.

const errHoldersSilent command.Error = "ERR Not every node reported whether it holds keys of the slots: nothing was changed"

func errHeldElsewhere(slot slots.Slot, node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v still holds keys of slot %d: assign the slot to that node, or delete them there with CLUSTER FLUSHSLOT %d",
		node, slot, slot))
}

func errStillLoading(node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v is still loading and cannot report whether it holds keys of the slots", node))
}

func errScriptMakesKeys(node wire.NodeID) error {
	return command.Error(fmt.Sprintf("ERR Node %v is running a script that may still create keys in the slots", node))
}

// wantedSlots returns the unassigned slots that a change gives to shards other than but.
func wantedSlots(change topology.Command, but topology.ShardID) (wanted slots.Set) {
	switch c := change.(type) {
	case topology.AddSlots:
		if c.Shard != but || but.IsZero() {
			return c.Slots
		}
	case topology.Batch:
		for _, one := range c.Commands {
			wanted = wanted.Union(wantedSlots(one, but))
		}
	}
	return wanted
}

// askHolders checks that no node holds keys of the slots that a change gives to another shard. It
// checks this node and asks the others. The error names a holder, or says that a node did not
// answer.
func (p *Proposer) askHolders(change topology.Command, done func(error)) {
	if err := p.Objection(change); err != nil {
		done(err)
		return
	}
	p.askMembers(change, errHoldersSilent, done)
}

// askMembers asks every member that has not failed whether it objects to a change. That includes
// suspected members, which may well be alive. It leaves out the shard that ADDSLOTS names, which
// cannot object and may be a node that is still joining. It calls done with the first objection,
// with silent if a member does not answer, or with nil.
func (p *Proposer) askMembers(change topology.Command, silent error, done func(error)) {
	var members []wire.NodeID
	add, adds := change.(topology.AddSlots)
	for _, node := range p.cluster.State().Nodes() {
		if node.ID != p.cluster.ID() && p.cluster.Health(node.ID) != topology.Failed && (!adds || node.Shard != add.Shard) {
			members = append(members, node.ID)
		}
	}
	question := wire.AppendUvarint(nil, p.cluster.State().Version)
	question = append(question, topology.AppendCommand(nil, change)...)
	if p.isCutOff() {
		done(silent)
		return
	}
	missing, failed := len(members), false
	for _, id := range members {
		p.cluster.SendRequest(id, membership.ObjectionCheck, question, func(_ uint64, err error) {
			if err == membership.ErrUnanswered {
				err = silent
			}
			missing--
			if !failed && (err != nil || missing == 0) {
				failed = err != nil
				done(err)
			}
		})
	}
	if len(members) == 0 {
		done(nil)
	}
}

// isCutOff reports whether this node sees no majority of the voters as alive.
func (p *Proposer) isCutOff() bool {
	voters, alive := p.cluster.State().Voters(), 0
	for _, id := range voters {
		if p.cluster.Health(id) != topology.Failed {
			alive++
		}
	}
	return 2*alive <= len(voters)
}

// holdsNone returns an error if this node holds keys of the given slots, or may soon.
func (p *Proposer) holdsNone(wanted slots.Set) error {
	if p.store.Status.LacksKeys() && !wanted.Empty() {
		return errStillLoading(p.cluster.ID())
	}
	if p.scripts.Suspended() && p.scripts.Admission.Stable.Overlaps(wanted) {
		return errScriptMakesKeys(p.cluster.ID())
	}
	keyed := p.space.Occupied().Intersect(wanted)
	if slot, found := keyed.Next(0); found {
		// A replica names its primary, because only that can take the slot or delete the keys.
		own, _ := p.cluster.State().ShardOf(p.cluster.ID())
		return errHeldElsewhere(slot, cmp.Or(own.Primary, p.cluster.ID()))
	}
	return nil
}

// Objection returns why this node objects to a change that another node wants to propose, or nil.
func (p *Proposer) Objection(change topology.Command) error {
	if err := p.upgrade.Objection(change); err != nil {
		return err
	}
	own, _ := p.cluster.State().ShardOf(p.cluster.ID())
	return p.holdsNone(wantedSlots(change, own.ID))
}
