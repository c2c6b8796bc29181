package replication

import (
	"math/bits"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// The primary measures each member, itself included, by the share of the last ten leases in which
// writes waited for it. A member is slow if that share is large, although no single wait was long
// enough to be a stall (stalls.go). The primary then removes a slow replica from the in-sync set,
// and hands over if it is slow itself. It does either only if the member that would remain is
// prompt, so a shard whose members are all slow stays as it is. Safety does not depend on this.

const (
	// windowBeats is the time over which a member is measured.
	windowBeats = 10 * beats
	// A wait counts once waitBeats beats have seen no progress, so that a distant member or a
	// steady queue does not.
	waitBeats = 3
	// A member is slow if at least slowWaits waits have taken slowBeats in all. One outage, however
	// long, says nothing about the next.
	slowWaits, slowBeats = 3, 8
	// A member is prompt if it has let at most promptBeats whole beats pass without progress. That
	// is far from slow, so that chance does not decide between two members with the same disks.
	promptBeats = 3
)

// health records when writes have waited for a member.
type health struct {
	// waited has a bit for each beat of the window, the latest in the lowest. It is set during a
	// wait that counts, and that of missed for any whole beat without progress.
	waited, missed uint64
	// idle counts the beats in which the member has had entries to store, since it last stored one.
	idle int
}

// onBeat advances the window. owes says whether the member has entries to store.
func (h *health) onBeat(owes bool) {
	h.idle = countWhile(owes, h.idle)
	const window = 1<<windowBeats - 1
	h.waited = h.waited << 1 & window
	h.missed = h.missed << 1 & window
	if h.idle > 1 {
		h.missed |= 1
	}
	if h.idle >= waitBeats {
		h.waited |= 1<<(waitBeats-1) - 1 // the beats since the first that saw the wait
	}
}

func (h *health) onProgress() { h.idle = 0 }

func (h *health) slow() bool {
	waits := bits.OnesCount64(h.waited &^ (h.waited >> 1))
	return waits >= slowWaits && bits.OnesCount64(h.waited) >= slowBeats
}

func (h *health) prompt() bool { return bits.OnesCount64(h.missed) <= promptBeats }

// maxPromptBytes is the most that a replica is expected to receive and store within a beat.
const maxPromptBytes = 1 << 20

// measureMembers updates the health of all members at each beat.
func (m *Machine) measureMembers() {
	p, end := m.primary, m.log.last().Number
	ownIsLarge := m.syncBeats(m.syncingBytes()) > beats
	p.health.onBeat(!ownIsLarge && (m.overdue.is || m.acknowledged(end) < end))
	for _, f := range p.others {
		follows := f.matched && f.fullSync == nil && f.catchUp == nil && !p.aside.active()
		isLarge := m.log.since(f.match) > maxPromptBytes || m.syncBeats(m.log.since(f.durable)) > beats
		f.health.onBeat(follows && !isLarge && f.durable < end)
	}
}

// SetAsync sets whether replies do not wait for replicas, so that a slow one delays no client.
func (m *Machine) SetAsync(async bool) { m.async = async }

// fewestMembers returns the size of the smallest in-sync set with which the shard accepts writes.
func (m *Machine) fewestMembers() int { return max(m.options.Minimum, m.required) }

// slowsShard reports whether writes would wait much less without a replica.
func (m *Machine) slowsShard(f *follower) bool {
	ownIsPrompt := m.primary.health.prompt() && m.now >= m.overdue.slowUntil
	needsSuccessor := m.fitness >= Stopping
	return f.health.slow() && ownIsPrompt && !m.async && !needsSuccessor
}

// SlowsShard reports whether this node is a primary for whose disk writes wait, and would not if it
// handed over to a replica and left the in-sync set.
func (m *Machine) SlowsShard() bool {
	p := m.primary
	if p == nil || !p.health.slow() || len(m.shard.InSync) <= m.fewestMembers() {
		return false
	}
	// While this node pauses writes a replica has none to store, so its own word counts too.
	isPrompt := func(f *follower) bool { return f.health.prompt() && m.now >= f.impairedUntil }
	return slices.ContainsFunc(p.others, func(f *follower) bool { return isPrompt(f) && m.isWilling(f) && m.isIntact(f) })
}

// EachHealth calls do for each member of a primary's shard, with the percentage of the last ten
// leases that it took to store writes for which the primary had to wait, or would have.
func (m *Machine) EachHealth(do func(member wire.NodeID, percent int, slow bool)) {
	if m.primary == nil {
		return
	}
	report := func(id wire.NodeID, h *health) { do(id, 100*bits.OnesCount64(h.waited)/windowBeats, h.slow()) }
	report(m.start.Self, &m.primary.health)
	for _, f := range m.primary.others {
		report(f.id, &f.health)
	}
}
