package cluster

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a primary deletes a key without a command only if the key has expired, or if memory is
// short and maxmemory-policy allows the key's eviction. During CLIENT PAUSE it deletes nothing,
// except expired keys that another shard may come to serve: those of an open slot, and those under
// its expiry floor when it is about to hand over a slot or a key.

// deletion is a key, or fields of a hash, that a node deleted without a command.
type deletion struct {
	by  *driver
	at  time.Duration
	key string
	// expireAt is the key's expiry time, and wall the node's wall clock.
	expireAt, wall int64
	// used is the memory that counted toward maxmemory.
	used int64
	// urgent is set if a pause need not hold the deletion back.
	urgent bool
}

// check returns an error unless the deletion is an expiry or an eviction that the settings allow.
func (gone *deletion) check(maxMemory int64, policy string) error {
	switch {
	case model.Expired(gone.expireAt, gone.wall):
	case !strings.HasPrefix(policy, "allkeys-") && (!strings.HasPrefix(policy, "volatile-") || gone.expireAt == 0):
		return fmt.Errorf("%q with expiry time %d was deleted when the wall clock was %d and maxmemory-policy was %q", gone.key, gone.expireAt, gone.wall, policy)
	case maxMemory == 0 || gone.used <= maxMemory:
		return fmt.Errorf("%q was evicted when %d bytes were in use and maxmemory was %d", gone.key, gone.used, maxMemory)
	}
	return nil
}

// fragments returns the keys that the node lists because an unfinished full sync may have left them
// incomplete. It deletes them before it serves.
func (d *driver) fragments() (names []string) {
	space := d.node.Space()
	list, found := space.Staged([]byte("fragments"))
	if !found {
		return nil
	}
	for row := range list.Rows(0) {
		member := row.Element().Append(nil) // a slot (2) and a key
		slot := slots.Slot(binary.BigEndian.Uint16(member))
		deletion := keyspace.Mutation{Kind: keyspace.Delete, Standalone: space.Standalone(), Slot: slot, Key: member[2:]}
		names = append(names, string(model.Named(&deletion).Key))
	}
	return names
}

// recordNodeDeletion checks a mutation that a primary is about to make without a command. It
// returns the mutation's event, or nil if it purges stale keys or changes staged ones.
func (d *driver) recordNodeDeletion(mutation *keyspace.Mutation) *event {
	c, space := d.cluster, d.node.Space()
	fields := mutation.Kind == keyspace.Remove && !space.Hides(mutation.Slot)
	if !fields && mutation.Kind != keyspace.Delete {
		return nil
	}
	if !fields && slices.Contains(d.fragments(), string(model.Named(mutation).Key)) {
		return nil
	}
	value, _ := space.Peek(mutation.Slot, mutation.Key)
	memory, floor := space.Memory(), space.Floor()
	_, isOpen := d.node.State().OpenSlotOf(mutation.Slot)
	swept := (value.Expired(floor) || fields && value.AnyExpired(floor)) && (d.migratesOut() || d.transfersKeys())
	gone := deletion{
		by: d, at: c.history.instant(c.World.Now()), key: string(mutation.Key), expireAt: value.ExpireAt(), wall: d.wall(),
		used:   d.node.HeldMemory() - memory.Total() + memory.Used(),
		urgent: swept || isOpen && value.Expired(d.node.Wall()),
	}
	if fields { // the checker's model judges whether they have expired
		c.history.deletions = append(c.history.deletions, gone)
		return d.addEvent(eventExpiry, gone.at)
	}
	// all fields of a hash
	if gone.expireAt == 0 && space.Expired(mutation.Slot, mutation.Key, gone.wall) {
		gone.expireAt = gone.wall - 1
	}
	err := gone.check(d.settings.MaxMemory, d.settings.PolicyName())
	switch {
	case !space.Hides(mutation.Slot):
		c.history.deletions = append(c.history.deletions, gone)
	case err != nil || model.Expired(gone.expireAt, gone.wall):
		// an atomic migration replaces or deletes a staged key, which never expires by itself
		return nil
	}
	if err != nil {
		c.World.Fail(sim.Violation, "deletion", fmt.Sprintf("%s: %v", d.host.Name(), err))
	}
	if model.Expired(gone.expireAt, gone.wall) {
		return d.addEvent(eventExpiry, gone.at)
	}
	return d.addEvent(eventEviction, gone.at)
}

// migratesOut reports whether this boot has started an atomic migration that is not committed yet.
func (d *driver) migratesOut() bool {
	state := d.node.State()
	self, _ := state.Node(d.node.ID())
	for _, migration := range state.Migrations() {
		if migration.Source == self.Shard && migration.SourceBoot == d.node.Boot() && !migration.Committed {
			return true
		}
	}
	return false
}

// transfersKeys reports whether the node is sending or returning keys of an open slot.
func (d *driver) transfersKeys() bool {
	machine := core.Inspect(d.node).Migration()
	return slices.ContainsFunc(d.node.State().OpenSlots(), func(open topology.OpenSlot) bool { return machine.Unresolved(open.Slot) })
}

// checkDeletions checks the deletions that happened during CLIENT PAUSE.
func (c *Cluster) checkDeletions() error {
	if gone, pause := c.history.deletionInPause(); gone != nil {
		return fmt.Errorf("%s deleted %q at %v despite %q", gone.by.host.Name(), gone.key, gone.at, pause.args)
	}
	return nil
}

// deletionInPause returns the first deletion that a pause should have held back, or nil.
func (h *History) deletionInPause() (*deletion, *singleCommand) {
	pauses := h.pauses()
	for i := range h.deletions {
		gone := &h.deletions[i]
		for _, p := range pauses[gone.by] {
			if p.from < gone.at && gone.at < p.to && !gone.urgent {
				return gone, p.by
			}
		}
	}
	return nil, nil
}
