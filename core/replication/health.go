package replication

import (
	"math/bits"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// The primary has one measure of each member, itself included: the beats of the last ten leases in
// which writes waited for that member. A member stalls if one wait lasts for more than a lease,
// because it is silent or its disk hangs. It is slow if shorter waits take a large share of the time.
//
//	                   stalls                                 is slow
//	a replica          leaves the in-sync set                 leaves if a prompt one remains
//	the last replica   leaves once the fault is known to      stays
//	                   be its own (roll_call.go)
//	the primary        stands aside (stand_aside.go)          hands over
//
// Each verdict compares the member with those that would remain, so a shard whose members are all
// slow stays as it is. The judge may be the sick one: if all of several replicas look slow, and do not
// say that their disks are, the primary counts as slow instead. Safety does not depend on any of this.
//
// Each stall makes writes wait until the replica has left the set, so one that is slow or stalls
// repeatedly is put on probation: it rejoins only after some time without either.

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
	// The shard needs its last replica more than prompt writes. Its probation is shorter, and its disk
	// may take lastExtraBeats longer.
	lastProbationLeases, lastExtraBeats = 6, 2 * beats
	// suspicionLeases is the least time between two handovers of a node that suspects itself, because
	// on a bad network each primary would.
	suspicionLeases = 120
	// lateBeats is for how long the answers of a replica may take more than a lease.
	lateBeats = 2 * beats
	// slowestSync is the rate in bytes per second that a working disk is assumed to reach.
	slowestSync = 16 << 20
	// maxPromptBytes is the most that a replica is expected to receive and store within a beat.
	maxPromptBytes = 1 << 20
)

// health records when writes have waited for one boot of a member.
type health struct {
	// waited has a bit for each beat of the window, the latest in the lowest. It is set during a
	// wait that counts, and that of missed for any whole beat without progress. That of disk is
	// set if the member has said that its disk is the cause.
	waited, missed, disk uint64
	// These count the beats since the member last stored an entry: idle those in which it has had
	// entries to store, and behind those in which another member was ahead.
	idle, behind int
	// hangs is set once it has been behind for too long.
	hangs bool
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
	// outdated is set if the member has not confirmed that since it last counted. The wait may then
	// be for the network.
	outdated bool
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
	h.disk = h.disk << 1 & window
	if s.behind && s.outdated {
		return
	}
	h.behind = countWhile(s.behind, h.behind)
	h.hangs = s.behind && (h.hangs || h.behind > s.limit)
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
	h.hangs = false
}

// onOverdue records that the member's sync is overdue, and so has taken at least a lease. The beats
// alone would miss that, because a member has nothing to store while writes wait for another.
func (h *health) onOverdue() {
	h.missed |= 1<<beats - 1
	h.disk |= 1<<beats - 1
}

func (h *health) slow() bool {
	waits := bits.OnesCount64(h.waited &^ (h.waited >> 1))
	return waits >= slowWaits && bits.OnesCount64(h.waited) >= slowBeats
}

func (h *health) prompt() bool { return bits.OnesCount64(h.missed) <= promptBeats }

// isHardToReach reports whether the member is not prompt, for other reasons than its disk.
func (h *health) isHardToReach() bool { return bits.OnesCount64(h.missed&^h.disk) > promptBeats }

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
	if isReached && !isLarge && f.missed <= 1 {
		f.late++
	}
	s := sample{
		outdated: f.confirmed < f.measuredAt,
		owes:     isReached && !isLarge && f.durable < m.log.last().Number,
		behind:   follows && f.durable < m.acknowledged(f.match),
		limit:    m.syncBeats(m.log.since(f.durable)-m.log.since(f.match)) + m.primary.health.excuse(),
	}
	if s.behind && !m.hasSubstitute(f) {
		s.limit += lastExtraBeats
	}
	h.onBeat(s)
	if f.durable < f.match && !s.outdated {
		h.disk |= 1
		f.measuredAt = m.primary.stamp
	}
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

func (f *follower) stalled() bool { return f.silent() || f.health.hangs }

// awaitsOwnDisk reports whether a replica's sync seems to be overdue, before that counts as a
// stall.
func (f *follower) awaitsOwnDisk() bool { return f.heard.fitness == Impaired && f.health.behind > 1 }

// onProbation reports whether a replica must stay out of the in-sync set although it keeps up. It
// need not if the shard refuses writes without it, or if the primary wants a successor.
func (m *Machine) onProbation(f *follower) bool {
	needed := len(m.shard.InSync) < m.fewestMembers() || m.fitness >= Stopping
	return f.health.stalls > 1 && !needed && f.health.quiet < m.probationBeats(f)
}

// probationBeats returns for how long a replica on probation must not stall.
func (m *Machine) probationBeats(f *follower) int {
	isAnother := func(other *follower) bool { return other != f && m.isIntact(other) }
	if slices.ContainsFunc(m.primary.others, isAnother) {
		return probationLeases * beats
	}
	return lastProbationLeases * beats
}

// SetRequired sets how many in-sync members the node requires to accept a write
// (min-replicas-to-write, plus one).
func (m *Machine) SetRequired(members int) { m.required = members }

// SetAsync sets whether replies do not wait for replicas, so that a slow one delays no client.
func (m *Machine) SetAsync(async bool) { m.async = async }

// fewestMembers returns the size of the smallest in-sync set with which the shard accepts writes.
func (m *Machine) fewestMembers() int { return max(m.options.Minimum, m.required) }

// slowsShard reports whether writes would wait much less without a replica, and the shard can spare it.
func (m *Machine) slowsShard(f *follower) bool {
	needsSuccessor := m.fitness >= Stopping
	if !f.health.slow() || !m.primary.health.prompt() || m.async || needsSuccessor {
		return false
	}
	return slices.ContainsFunc(m.primary.others, func(other *follower) bool { return other.health.prompt() && m.substitutes(other, f) })
}

// SlowsShard reports whether this node is a primary for whose disk writes wait, and would not if it
// handed over to a replica and left the in-sync set. As the last replica it could not leave.
func (m *Machine) SlowsShard() bool {
	p := m.primary
	if p == nil || !p.health.slow() || len(m.shard.InSync) <= max(m.fewestMembers(), 2) {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool { return f.health.prompt() && m.isWilling(f) && m.isIntact(f) })
}

// suspectsItself reports whether all of several replicas are hard to reach, and writes suffer from it.
func (m *Machine) suspectsItself() bool {
	count, anySlow := 0, false
	for _, f := range m.primary.others {
		if !f.matched || m.hasFailed(f.id) {
			continue
		}
		if !f.health.isHardToReach() {
			return false
		}
		count++
		anySlow = anySlow || f.health.slow()
	}
	return count > 1 && anySlow && !m.async
}

// resignIfSlow runs at each beat. Without a majority, the primary would give up its lease in vain.
func (m *Machine) resignIfSlow() {
	switch {
	case m.SlowsShard() && m.hasQuorum():
		_ = m.Resign(m.now, "its disk is slow, and a replica's is not") // the next beat tries again
	case m.now >= m.trustedUntil && m.suspectsItself() && m.hasQuorum():
		_ = m.Resign(m.now, "all replicas look slow to it, so its own network or CPU may be the cause")
	}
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
