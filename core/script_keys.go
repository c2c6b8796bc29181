package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file decides which keys a script may use. The answer for a key never changes during a
// script. It may use the keys that it has declared or used before. In an open slot, any other key
// may be at the other node, and the script then gets Redis's error. If a configuration takes away
// what a suspended script was admitted to, reviewScript deals with the script as a whole.

// admission records where the keys are, for a script that is suspended for the first time.
func (n *Node) admission() *scripting.Admission {
	own, _ := n.State().ShardOf(n.ID())
	a := &scripting.Admission{
		Shard:     own.ID,
		Primary:   own.Primary == n.ID(),
		Serving:   n.serving,
		Stable:    n.slots.Stable.Subtract(n.migration.Frozen),
		Open:      n.slots.Migrating.Union(n.slots.Importing),
		Importing: n.slots.Importing,
	}
	if c := n.clients.Current; c.QueueKeys == clients.OneSlot {
		a.Used.Add(c.QueueSlot)
	}
	return a
}

// AdmitKeys implements scripting.Host.
func (h scriptHost) AdmitKeys(p *clients.Request) error {
	n, run := h.node, h.node.scripts.Running
	serving, stable := n.serving, &n.slots.Stable
	if a := n.scripts.Admission; a != nil {
		serving = a.Serving
		stable = &a.Stable
	}
	switch {
	case p.Keys == clients.CrossSlot:
		return scripting.ErrKeyElsewhere
	case serving && stable.Contains(p.Slot) && !(n.gates.mayBlock && n.blockedSlots.any()):
		return nil
	case n.mayOverwriteSentKey(p.Spec, p.Args): // after a MIGRATE of the same transaction
		return scripting.ErrKeyElsewhere
	case serving && run.Admitted(p):
		return nil
	}
	if err := n.routeUndeclared(p); err != nil {
		return err
	}
	if !n.store.Status.Replica() && !stable.Contains(p.Slot) {
		run.Admit(p)
	}
	return nil
}

// redirectScript implements scripting.Options.Redirect.
func (n *Node) redirectScript(c *clients.Client, slot slots.Slot) error {
	owner, assigned := n.State().PrimaryOf(slot)
	if !assigned {
		return redirect.SlotNotServed
	}
	return n.redirectTo(c, &clients.Request{Spec: evalSpec, Slot: slot}, &owner)
}

var evalSpec = command.Lookup([]byte("eval"))

// routeUndeclared routes a script's command on keys that the script has not been admitted to. Where
// a client would wait, it returns an error.
func (n *Node) routeUndeclared(p *clients.Request) error {
	c := n.clients.Current
	if a := n.scripts.Admission; a != nil {
		switch {
		case !a.Serving && p.Spec.Flags.Has(command.Write):
			return redirect.ClusterDown
		case a.Serving && a.Stable.Contains(p.Slot):
			return n.refuseInTransfer(p)
		case !a.Primary:
		case n.store.Status.LacksKeys():
			return scripting.ErrKeyElsewhere
		case !a.Stable.Contains(p.Slot) && !n.stillOpen(a, p.Slot) && !n.scripts.Running.Admitted(p):
			return scripting.ErrKeyElsewhere
		}
	}
	if n.migration.Frozen.Contains(p.Slot) || (n.blockedSlots.anyKeys() && n.awaitsKeys(c, p, p.Slot, false)) {
		return scripting.ErrKeyElsewhere
	}
	return n.redirect(c, p)
}

// stillOpen reports whether a slot was open when the script began, and is open in the same
// direction now. Otherwise, routing could give the script a key that it has refused it before.
func (n *Node) stillOpen(a *scripting.Admission, slot slots.Slot) bool {
	if a.Importing.Contains(slot) {
		return n.slots.Importing.Contains(slot)
	}
	return a.Open.Contains(slot) && n.slots.Migrating.Contains(slot)
}

// refuseInTransfer returns an error if one of a command's keys is being sent to another server.
func (n *Node) refuseInTransfer(p *clients.Request) error {
	for key := range n.clients.Current.KeysOf(p) {
		if n.Sends(p.Slot, key) {
			return scripting.ErrKeyElsewhere
		}
	}
	return nil
}

// reviewScript runs before a configuration is applied. If that changes the node's role or takes a
// slot from a suspended script, the script is aborted. One that has written must finish instead.
// Its writes will be discarded as a whole, so its client gets no reply.
func (n *Node) reviewScript() {
	if !n.scripts.Suspended() || n.scripts.Running.Aborted() != nil || n.keepsAdmission() {
		return
	}
	if n.scripts.ChangedData() {
		n.clients.CloseLater(n.scripts.Running.Client)
	} else {
		n.abortScript("this node's role or slots have changed")
	}
}

// keepsAdmission reports whether the configuration leaves the node what the suspended script was
// admitted to. Migrations wait for the script, so only an operator can take a slot from it. A slot
// that is merely unassigned stays here (see propose.Proposer.Objection).
func (n *Node) keepsAdmission() bool {
	a, state := n.scripts.Admission, n.State()
	own, _ := state.ShardOf(n.ID())
	if own.ID != a.Shard || a.Primary != (own.Primary == n.ID()) {
		return false
	}
	if !a.Primary {
		return true
	}
	a.Used = a.Used.Union(n.scripts.Running.Slots())
	others := a.Stable.Union(a.Used).Subtract(state.SlotsOf(own.ID))
	for slot, ok := others.Next(0); ok; slot, ok = others.Next(slot + 1) {
		_, assigned := state.Owner(slot)
		if open, _ := state.OpenSlotOf(slot); assigned && open.Target != own.ID {
			return false
		}
	}
	return true
}
