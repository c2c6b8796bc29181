package core

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/reshard"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
)

// blockedSlots tracks the slots on which a migration makes commands wait, normally for a few
// milliseconds while the slot changes owner.
//
// On the source a command waits until the configuration shows the slot's owner, and is then
// executed or redirected. If there is no decision within DecisionTimeout, it is refused. On the
// target it waits for configTimeout at most, because the source may keep the slot.
type blockedSlots struct {
	// changes counts how often the slots may have changed.
	changes uint64
	// frozen are the slots that were frozen at the last freezeDeadline.
	frozen slots.Set
	// frozenAt is when that set last changed.
	frozenAt time.Duration

	at        *step.Current
	migration *migration.Machine
	store     *shard.Store
}

// any reports whether a migration makes commands wait on some slot.
func (b *blockedSlots) any() bool {
	return !b.migration.Frozen.Empty() || !b.migration.Awaited.Empty() || b.anyKeys() || !b.migration.Unsure.Empty()
}

// anyKeys reports whether a migration makes commands wait on individual keys.
func (b *blockedSlots) anyKeys() bool {
	return !b.migration.HeldKeys.Empty() || !b.migration.Doubtful.Empty()
}

// freezeDeadline returns until when commands wait for the frozen slots. The timeout restarts
// whenever the set changes.
func (b *blockedSlots) freezeDeadline() (end time.Duration) {
	if b.frozen != b.migration.Frozen {
		b.frozen = b.migration.Frozen
		b.frozenAt = b.at.Now
	}
	return b.frozenAt + b.store.DecisionTimeout()
}

// touchesFrozen reports whether a command may use a frozen slot.
func (b *blockedSlots) touchesFrozen(c *clients.Client, spec *command.Spec, keys clients.KeyState, slot slots.Slot) bool {
	frozen := &b.migration.Frozen
	switch {
	case frozen.Empty():
		return false
	case keys == clients.OneSlot && frozen.Contains(slot), writesAnySlot(c, spec, keys):
		return true
	}
	// The target may already own the slot and change keys that this client watches.
	isFrozen := func(key string, _ bool) bool { return frozen.Contains(slots.Of([]byte(key))) }
	return spec == execSpec && c.Session.Watches(isFrozen)
}

// writesAnySlot reports whether a command may change slots that its keys do not name.
func writesAnySlot(c *clients.Client, spec *command.Spec, keys clients.KeyState) bool {
	return (keys == clients.Keyless && c.MayWrite(spec)) || (spec == execSpec && c.QueuesKeylessWrite())
}

// runsScript reports whether a command may run a script, which can use any key of its slot, or in
// standalone mode any key of any database.
func runsScript(c *clients.Client, spec *command.Spec) bool {
	if spec == execSpec {
		return slices.ContainsFunc(c.Queue, clients.Queued.MayTakeLong)
	}
	return clients.Queued{Spec: spec}.MayTakeLong()
}

// holdForMigration holds a client whose next command is on a slot or key that is changing owner. A
// command inside MULTI waits at EXEC, unless it would be redirected when queued.
func (n *Node) holdForMigration(c *clients.Client, p *clients.Request) bool {
	if !n.blockedSlots.any() || !n.mayRun(c, p) || p.Spec.Flags.Has(command.PubSub) {
		return false
	}
	slot, keys := p.Slot, p.Keys
	queued := c.Session.Transaction.Open && p.Spec != execSpec
	if p.Spec == execSpec {
		slot = c.QueueSlot
		keys = c.QueueKeys
	}
	anySlot := !queued && writesAnySlot(c, p.Spec, keys)
	anyDatabase := !queued && n.space.Standalone() && spansDatabases(p.Spec) && c.MayWrite(p.Spec)
	changesAnyKey := (anySlot && !strings.HasPrefix(p.Spec.Name, "function|")) || anyDatabase
	// In a stable slot, keys are in transit only to another server, until the timeout of MIGRATE.
	sendsAway := keys == clients.OneSlot && n.slots.Stable.Contains(slot) && n.migration.HeldKeys.Contains(slot)
	scriptWithKeys := !queued && keys == clients.OneSlot && runsScript(c, p.Spec)
	scriptAmidTransfer := scriptWithKeys && sendsAway && c.MayWrite(p.Spec)
	// Even a read-only script waits, because after SELECT a declared key may be one in transit.
	scriptOnAnyDatabase := scriptWithKeys && n.space.Standalone()
	end := Never
	until, lookup := time.Duration(0), false
	if keys == clients.OneSlot && n.migration.Unsure.Contains(slot) {
		until, lookup = n.awaitsKeyLookup(c, p, slot)
	}
	switch {
	case !queued && n.blockedSlots.touchesFrozen(c, p.Spec, keys, slot):
		end = n.blockedSlots.freezeDeadline()
		if end <= n.at.Now {
			// Only the command gives up. The slots stay frozen until the outcome is known.
			p.Refusal = redirect.ClusterDown
			c.HasWaited = false
			return false
		}
	case keys == clients.OneSlot && n.blockedSlots.anyKeys() && n.awaitsKeys(c, p, slot, queued):
		if p.Spec != migrateSpec || queued {
			break
		}
		// An earlier MIGRATE of the keys may wait for a target that never answers.
		if c.HasWaited {
			p.Refusal = reshard.ErrMigrateReading
			c.HasWaited = false
			return false
		}
		end = n.at.Now + reshard.MigrateTimeout(p.Args)
	case lookup:
		end = until
	case (changesAnyKey || scriptOnAnyDatabase) && n.blockedSlots.anyKeys(), scriptAmidTransfer:
		// The command may use a key that is in transit, so it waits without a timeout.
	case keys == clients.OneSlot && n.migration.Awaited.Contains(slot) && !c.HasWaited,
		anySlot && !n.migration.Awaited.Empty() && !c.HasWaited:
		end = n.at.Now + configTimeout
	default:
		c.HasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.CommandStalled)
	n.clients.Hold(clients.HeldByMigration, c, end)
	return true
}

// maxKeyLookups limits how many keys of one command the target asks the source about.
const maxKeyLookups = 100

// awaitsKeyLookup reports whether, and until when, a command after ASKING must wait for the source
// to say whether it has the keys. That includes keys that are present here, because a key that has
// just arrived is stale if the source crashes before deleting it. A command on several keys does
// not wait if one is absent or the source has one; it gets TRYAGAIN.
func (n *Node) awaitsKeyLookup(c *clients.Client, p *clients.Request, slot slots.Slot) (until time.Duration, lookup bool) {
	refused := !n.serving && (!n.settings.ReadsWhenDown || p.Spec.Flags.Has(command.Write))
	askedHere := n.Imports(slot) && asks(c, p.Spec) && p.Spec != migrateSpec
	if !askedHere || n.Loading() || refused {
		return 0, false
	}
	first := c.FirstKeyOf(p)
	var number int
	var several, absent bool
	for key := range c.KeysOf(p) {
		value, found := n.space.Peek(slot, key)
		number++
		several = several || !bytes.Equal(key, first)
		absent = absent || !found || value.Expired(n.at.Wall)
	}
	if several && (absent || number > maxKeyLookups) {
		return 0, false
	}
	until = Never
	for key := range c.KeysOf(p) {
		end, waits := n.migration.Locate(n.reshard.Clock(), slot, key)
		switch {
		case waits:
			until = min(until, end)
			lookup = true
		case n.migration.Elsewhere(slot, key):
			return 0, false
		}
		if !several {
			break
		}
	}
	return until, lookup
}

// awaitsKeys reports whether a command must wait until it is known which node has one of its keys.
// A command inside MULTI waits only for absent keys.
func (n *Node) awaitsKeys(c *clients.Client, p *clients.Request, slot slots.Slot, queued bool) bool {
	inTransit := n.migration.HeldKeys.Contains(slot) || n.migration.Doubtful.Contains(slot)
	routedHere := n.slots.Owned.Contains(slot) || asks(c, p.Spec) || p.Spec == migrateSpec
	if !inTransit || !routedHere {
		return false
	}
	writes := c.MayWrite(p.Spec)
	for key := range c.KeysOf(p) {
		value, found := n.space.Peek(slot, key)
		here := found && !value.Expired(n.scripts.Wall())
		if here && queued {
			continue
		}
		if n.migration.Waits(slot, key, here, writes) {
			return true
		}
	}
	return false
}
