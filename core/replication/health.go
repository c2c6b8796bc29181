package replication

import (
	"math/bits"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// The primary has one measure of each member, itself included: the beats of the last ten leases in
// which writes waited for that member. The measure gives two verdicts:
//
//   - A member hangs if its current wait has lasted for more than a lease.
//   - A member is slow if shorter waits have taken a large share of the time.
//
// The primary removes such a replica from the in-sync set. If it hangs itself it stands aside
// (stand_aside.go), and if it is slow it hands over. Each verdict compares the member with the one
// that would remain, so a shard whose members are all slow stays as it is. Safety does not depend
// on any of this.
//
// A replica stalls if it hangs or is silent. Each stall makes writes wait until the replica has
// left the set, so one that is slow or stalls repeatedly is put on probation: it rejoins only after
// probationLeases without either.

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
	// reportedPercent is the share from which a member is reported as slow, even for few waits.
	reportedPercent = 25
	// maxExcusedBeats bounds the excuse of a member, because its disk may hang for good.
	maxExcusedBeats = 4 * beats
	// probationLeases is how long a primary remembers a stall.
	probationLeases = 20
	// slowestSync is the rate in bytes per second that a working disk is assumed to reach.
	slowestSync = 16 << 20
	// maxPromptBytes is the most that a replica is expected to receive and store within a beat.
	maxPromptBytes = 1 << 20
)

// health records when writes have waited for one boot of a member.
type health struct {
	// waited has a bit for each beat of the window, the latest in the lowest. It is set during a
	// wait that counts, and that of missed for any whole beat without progress.
	waited, missed uint64
	// These count the beats since the member last stored an entry: idle those in which it has had
	// entries to store, behind those in which another member was ahead, and hung those in which it
	// has hung.
	idle, behind, hung int
	// stalls is the number of stalls that the primary remembers, and quiet the beats since the
	// last.
	stalls, quiet int
}

// sample is the state of a member at one beat.
type sample struct {
	// owes is set if the member has entries to store, and these are not large.
	owes bool
	// behind is set if writes wait for its disk, and would not without the member.
	behind bool
	// limit is how many beats it may be behind before it hangs.
	limit int
}

// onBeat advances the window.
func (h *health) onBeat(s sample) {
	const window = 1<<windowBeats - 1
	h.idle = countWhile(s.owes, h.idle)
	h.waited = h.waited << 1 & window
	h.missed = h.missed << 1 & window
	if h.idle > 1 {
		h.missed |= 1
	}
	if h.idle >= waitBeats {
		h.waited |= 1<<(waitBeats-1) - 1 // the beats since the first that saw the wait
	}
	h.behind = countWhile(s.behind, h.behind)
	h.hung = countWhile(s.behind && (h.hangs() || h.behind > s.limit), h.hung)
}

func countWhile(holds bool, count int) int {
	if holds {
		return count + 1
	}
	return 0
}

// onProgress records that the member has stored more entries, or is too busy to say so.
func (h *health) onProgress() {
	h.idle = 0
	h.behind = 0
	h.hung = 0
}

// onOverdue records that the member's sync is overdue, and so has taken at least a lease. The beats
// alone would miss that, because a member has nothing to store while writes wait for another.
func (h *health) onOverdue() { h.missed |= 1<<beats - 1 }

func (h *health) hangs() bool { return h.hung > 0 }

func (h *health) slow() bool {
	waits := bits.OnesCount64(h.waited &^ (h.waited >> 1))
	return waits >= slowWaits && bits.OnesCount64(h.waited) >= slowBeats
}

func (h *health) prompt() bool { return bits.OnesCount64(h.missed) <= promptBeats }

// excuse returns how many beats longer another member may take, because this one is slow too.
// Writes would wait without the other as well, so its removal would mostly cost a copy.
func (h *health) excuse() int {
	if h.prompt() {
		return 0
	}
	return min(bits.OnesCount64(h.missed), maxExcusedBeats)
}

// measureSelf updates the health of the primary at each beat.
func (m *Machine) measureSelf() {
	h, end := &m.primary.health, m.log.last().Number
	limit := m.syncBeats(m.syncingBytes())
	isLarge := limit > beats
	excuse, behind := m.excuseOfPrimary()
	h.onBeat(sample{owes: !isLarge && (m.overdue.is || m.acknowledged(end) < end), behind: behind, limit: limit + excuse})
	if m.overdue.is {
		h.onOverdue()
	}
}

// measureReplica updates the health of a replica at each beat.
func (m *Machine) measureReplica(f *follower) {
	h, follows := &f.health, f.matched && f.fullSync == nil
	isReached := follows && f.catchUp == nil && !f.silent() && !m.primary.aside.active()
	isLarge := m.log.since(f.match) > maxPromptBytes || m.syncBeats(m.log.since(f.durable)) > beats
	h.onBeat(sample{
		owes:   isReached && !isLarge && f.durable < m.log.last().Number,
		behind: follows && f.durable < m.acknowledged(f.match),
		limit:  m.syncBeats(m.log.since(f.durable)-m.log.since(f.match)) + m.primary.health.excuse(),
	})
	switch {
	case m.slowsShard(f):
		h.stalls = max(h.stalls, 2) // its many short waits count as repeated stalls
		h.quiet = 0
	case !f.stalled():
		h.quiet++
		if h.quiet >= probationLeases*beats {
			h.stalls = 0
		}
	case h.quiet > 0:
		h.stalls++
		h.quiet = 0
		m.Marks.HitIf(m.onProbation(f), marks.ReplicaOnProbation)
	}
}

// syncBeats returns how many beats a working disk may take to sync that many bytes.
func (m *Machine) syncBeats(bytes uint64) int {
	writeTime := time.Duration(bytes/slowestSync) * time.Second
	return beats + int(writeTime/m.options.beat())
}

// syncingBytes returns the most that the running sync of this node may have to write.
func (m *Machine) syncingBytes() uint64 {
	if m.options.Always {
		return max(m.log.since(m.durable), m.overdue.bytes)
	}
	return m.overdue.bytes
}

func (f *follower) stalled() bool { return f.silent() || f.health.hangs() }

// awaitsOwnDisk reports whether a replica's sync seems to be overdue, before that counts as a
// stall.
func (f *follower) awaitsOwnDisk() bool { return f.heard.fitness == Impaired && f.health.behind > 1 }

// onProbation reports whether a replica must stay out of the in-sync set although it keeps up. It
// need not if the shard refuses writes without it, or if the primary wants a successor.
func (m *Machine) onProbation(f *follower) bool {
	needed := len(m.shard.InSync) < m.fewestMembers() || m.fitness >= Stopping
	return f.health.stalls > 1 && !needed
}

// SetRequired sets how many in-sync members the node requires to accept a write
// (min-replicas-to-write, plus one).
func (m *Machine) SetRequired(members int) { m.required = members }

// SetAsync sets whether replies do not wait for replicas, so that a slow one delays no client.
func (m *Machine) SetAsync(async bool) { m.async = async }

// fewestMembers returns the size of the smallest in-sync set with which the shard accepts writes.
func (m *Machine) fewestMembers() int { return max(m.options.Minimum, m.required) }

// slowsShard reports whether writes would wait much less without a replica.
func (m *Machine) slowsShard(f *follower) bool {
	needsSuccessor := m.fitness >= Stopping
	return f.health.slow() && m.primary.health.prompt() && !m.async && !needsSuccessor
}

// SlowsShard reports whether this node is a primary for whose disk writes wait, and would not if it
// handed over to a replica and left the in-sync set.
func (m *Machine) SlowsShard() bool {
	p := m.primary
	if p == nil || !p.health.slow() || len(m.shard.InSync) <= m.fewestMembers() {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool { return f.health.prompt() && m.isWilling(f) && m.isIntact(f) })
}

// EachHealth calls do for each member of a primary's shard, with the percentage of the last ten
// leases that it took to store writes for which the primary had to wait, or would have.
func (m *Machine) EachHealth(do func(member wire.NodeID, percent int, slow bool)) {
	if m.primary == nil {
		return
	}
	report := func(id wire.NodeID, h *health) {
		percent := 100 * bits.OnesCount64(h.waited) / windowBeats
		do(id, percent, h.slow() || percent >= reportedPercent)
	}
	report(m.start.Self, &m.primary.health)
	for _, f := range m.primary.others {
		report(f.id, &f.health)
	}
}
