package routing

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// handovers has the slots for which a node may still reply ASK after a key-by-key migration from
// it. That must end when a datagram from the new owner shows that it knows of its slot.
type handovers struct {
	node  *facts.Node
	slots []handover
	// heard is the datagram of the current step, without its payload, if the node must read it.
	heard wire.Envelope
}

type handover struct {
	slot slots.Slot
	// version is that of a configuration in which the node is no longer the source, or 0 while it
	// is.
	version uint64
}

func (h *handovers) watch(n *facts.Node) {
	h.node = n
	n.Decides.Subscribe(func(change *facts.Change) {
		h.recordOpenSlots(change.Before)
		h.recordOpenSlots(change.After)
	})
	n.Reconfigured.Subscribe(func(*topology.State) { h.update() })
	n.StepBegins.Subscribe(h.readDatagram)
	n.StepEnds.Subscribe(func(*facts.Step) { h.endConfirmed() })
}

func (h *handovers) includes(slot slots.Slot) bool {
	return slices.ContainsFunc(h.slots, func(other handover) bool { return other.slot == slot })
}

// recordOpenSlots records the slots of which the node is the source in a configuration.
func (h *handovers) recordOpenSlots(state *topology.State) {
	for _, open := range state.OpenSlots() {
		if state.IsPrimaryOf(open.Slot, h.node.ID()) {
			h.slots = slices.DeleteFunc(h.slots, func(other handover) bool { return other.slot == open.Slot })
			h.slots = append(h.slots, handover{slot: open.Slot})
		}
	}
}

// update follows a new configuration. A slot that stays in the node's shard is not handed over.
func (h *handovers) update() {
	state := h.node.State()
	h.slots = slices.DeleteFunc(h.slots, func(given handover) bool {
		owner, assigned := state.Owner(given.slot)
		return !assigned || owner.ID == h.node.Shard().ID
	})
	for i := range h.slots {
		if given := &h.slots[i]; given.version == 0 {
			given.version = state.Version
		}
	}
	h.recordOpenSlots(state)
}

// readDatagram sets heard before a step.
func (h *handovers) readDatagram(step *facts.Step) {
	h.heard = wire.Envelope{}
	datagram, isDatagram := step.Event.(*core.Datagram)
	if n := h.node; !isDatagram || len(h.slots) == 0 || !n.BootDurable() || n.Driver.LogFailed(core.NodeLog) {
		return
	}
	envelope, err := wire.OpenDatagram(datagram.Bytes)
	if err != nil || envelope.Kind != wire.KindGossip || envelope.Cluster != h.node.State().Cluster {
		return
	}
	if sender, _ := h.node.State().Node(envelope.Sender); sender.Boot == envelope.Boot {
		h.heard = wire.Envelope{Sender: envelope.Sender, Stamp: envelope.Stamp}
	}
}

// endConfirmed ends the handovers that the step's datagram confirms.
func (h *handovers) endConfirmed() {
	if h.heard.Stamp.Version == 0 || h.node.State() != h.node.Configured {
		return
	}
	h.slots = slices.DeleteFunc(h.slots, func(given handover) bool {
		isKnown := given.version > 0 && h.heard.Stamp.Version >= given.version
		return isKnown && h.node.State().IsPrimaryOf(given.slot, h.heard.Sender)
	})
}
