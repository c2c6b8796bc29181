package replication

import (
	"math/bits"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// One rule decides who must go: of two members, one is at fault if its delay is more than a third of a
// lease, and more than twice the other's (isAtFault). The voters measure the delay of the network and
// the event loop (dispute.go). That of a disk needs no witness, because the member reports it itself.
// A shard whose members are all slow thus stays as it is.
//
// The primary measures only whether writes suffer. A member stalls if one wait for it lasts more than a
// lease, and is slow if its waits take a fifth of the last ten leases. If it is also at fault:
//
//	                   stalls                                 is slow
//	a replica          leaves the in-sync set                 leaves if a prompt one remains
//	the primary        stands aside (stand_aside.go)          hands over if it has two replicas
//
// A replica also counts the time for which its primary does not serve after a start. If that makes the primary slow, it
// loses its role at its next restart (restart.go).
//
// Only the first lease of a stall counts as a wait, so it takes a second one to make the replica slow. It
// then rejoins only when it is no longer slow, or the shard needs it. Safety does not depend on any of this.
//
// Each rule is there for a situation in sim/scenarios/record, whose file names it. Do not add one without.

const (
	// A delay counts from a lease divided by lateShare. A member in another region takes less.
	lateShare = 3
	// faultRatio is how many times the other's delay a member must have to be at fault.
	faultRatio = 2
	// windowBeats is the time over which a member is measured.
	windowBeats = 10 * beats
	// slowBeats of waits make a member slow, until a whole window has had none.
	slowBeats = 2 * beats
	// patienceBeats is how long writes wait for the disk of the last replica, or for a change of the
	// in-sync set, which may need the election of a raft leader.
	patienceBeats = 3 * beats
	// lastProbationBeats is how long a slow replica that has no substitute must not have stalled.
	lastProbationBeats = 6 * beats
	// blamedLeases is the least time between two handovers of a node that the voters find slow, because
	// the same load may make each primary slow.
	blamedLeases = 120
	// slowestSync is the rate in bytes per second that a working disk is assumed to reach.
	slowestSync = 16 << 20
	// maxPromptBytes is the most that a replica is expected to receive and store without delay.
	maxPromptBytes = 1 << 20
)

func (m *Machine) isLate(delay time.Duration) bool { return delay > m.options.Lease/lateShare }

// isAtFault reports whether a member with this delay is at fault, compared with one that has the other.
func (m *Machine) isAtFault(delay, other time.Duration) bool {
	return m.isLate(delay) && delay > faultRatio*other
}

// lasted returns the least time that a wait has taken if that many beats have seen it.
func (m *Machine) lasted(wait int) time.Duration {
	return time.Duration(max(wait-1, 0)) * m.options.beat()
}

// health records how writes have waited for one boot of a member.
type health struct {
	// waited has a bit for each beat of the window, the latest in the lowest. It is set during the
	// first lease of a wait that is late.
	waited uint64
	slow   bool
	// probation counts down the beats since the last stall.
	probation int
	disk      diskHealth
}

// diskHealth is what a member has said about its disk.
type diskHealth struct {
	// wait counts the beats in which the member has had entries, and stored none. overdue counts
	// those in which its sync was overdue.
	wait, overdue int
	// recent has the longer of the two for each beat of the window, the latest first.
	recent [windowBeats]uint8
	// hangs is set while the disk stalls and is at fault.
	hangs bool
}

// record moves the window on by some beats, and marks the latest ones as waited.
func (h *health) record(elapsed, waited int) {
	const window = 1<<windowBeats - 1
	h.waited = (h.waited<<elapsed | (1<<waited - 1)) & window
	h.slow = bits.OnesCount64(h.waited) >= slowBeats || (h.slow && h.waited != 0)
}

// countedBeats returns how many beats of a running wait count towards slowBeats.
func (m *Machine) countedBeats(wait int) int {
	if !m.isLate(m.lasted(wait)) || wait > beats {
		return 0
	}
	return wait
}

// onBeat moves the window on. An overdue sync has taken a lease already, although the member may have
// nothing more to store while writes wait for another.
func (d *diskHealth) onBeat(overdue bool) {
	d.overdue = countWhile(overdue, d.overdue)
	longest := d.wait
	if overdue {
		longest = max(longest, beats+d.overdue)
	}
	copy(d.recent[1:], d.recent[:])
	d.recent[0] = uint8(min(longest, 255))
}

// onProgress records that the member has stored more entries.
func (d *diskHealth) onProgress() {
	d.wait = 0
	d.hangs = false
}

// diskDelay returns the longest that a member's disk has taken within the window.
func (m *Machine) diskDelay(h *health) time.Duration {
	return m.lasted(int(slices.Max(h.disk.recent[:])))
}

func (m *Machine) isDiskAtFault(h, other *health) bool {
	return m.isAtFault(m.diskDelay(h), m.diskDelay(other))
}

// stallsBeside reports whether a disk's running wait exceeds a limit, and is at fault.
func (m *Machine) stallsBeside(d *diskHealth, limit int, other *health) bool {
	return d.wait > limit && m.isAtFault(m.lasted(d.wait), m.diskDelay(other))
}

func countWhile(holds bool, count int) int {
	if holds {
		return count + 1
	}
	return 0
}

// measurePause runs before each beat, which is overdue by pause. A primary that has not run cannot
// time its replicas, and may be the slow one itself.
func (m *Machine) measurePause(pause time.Duration) {
	p := m.primary
	p.pauses.record(1, 0)
	if pause <= m.BusyInterval() || len(p.others) == 0 {
		return
	}
	for _, f := range p.others {
		f.excusedUntil = m.now + m.options.Lease
	}
	if m.isLate(pause) && !p.longStep {
		skipped := int(min(pause/m.options.beat(), beats))
		p.pauses.record(skipped, skipped)
	}
}

// measureSelf updates the health of the primary at each beat.
func (m *Machine) measureSelf() {
	h, end := &m.primary.health, m.log.last().Number
	limit := m.syncBeats(m.syncingBytes())
	h.disk.wait = countWhile(m.overdue.is || m.acknowledged(end) < end, h.disk.wait)
	h.disk.onBeat(m.overdue.is)
	stalls := func(f *follower) bool { return m.wouldNotWait(f) && m.stallsBeside(&h.disk, limit, &f.health) }
	// This node's vote would wait for the same disk.
	h.disk.hangs = slices.ContainsFunc(m.primary.others, stalls) && m.othersHaveQuorum()
	if isLarge := limit > beats; isLarge {
		h.record(1, 0)
	} else {
		h.record(1, m.countedBeats(h.disk.wait))
	}
}

// measurePrimary updates a replica's record of its primary at each beat. The silence of one that has
// served does not count, because a failover ends that.
func (m *Machine) measurePrimary() {
	waited := 0
	if m.awaitsService() {
		waited = 1
	}
	m.replica.primaryHealth.record(1, waited)
}

// awaitsService reports whether a replica's primary did not serve yet when it last spoke. It announces no
// commit point until then.
func (m *Machine) awaitsService() bool { return m.announcements > 0 && m.announced == 0 }

// measureReplica updates the health of a replica at each beat.
func (m *Machine) measureReplica(f *follower) {
	h := &f.health
	m.measureDisk(f)
	streams := f.hasSameHistory() && f.catchUp == nil
	isLarge := m.log.since(f.match) > maxPromptBytes || m.syncBeats(m.log.since(f.durable)) > beats
	if isLarge {
		f.excusedUntil = m.now + m.options.Lease
	}
	f.timed = streams && m.now >= f.excusedUntil
	if !m.primary.aside.active() || f.unreachable() { // otherwise the member was sent nothing
		owesEntries := streams && f.match < m.log.last().Number && !f.receivesParts()
		f.stuck = countWhile(owesEntries && f.durable == f.match, f.stuck)
	}
	roundTrip := f.roundTrip
	f.roundTrip = 0
	if f.stalled() {
		// The window stands still, so that a long stall is not forgotten before it ends.
		m.Marks.HitIf(h.slow && h.probation < lastProbationBeats, marks.ReplicaOnProbation)
		h.probation = lastProbationBeats
		return
	}
	h.probation = max(h.probation-1, 0)
	waited := 0
	if f.timed {
		waited = max(m.countedBeats(f.wait()), m.countedBeats(h.disk.wait))
	}
	if f.timed && m.isLate(roundTrip) {
		waited = max(waited, 1)
	}
	h.record(1, waited)
}

// measureDisk counts a beat against a replica's disk only if a new answer shows the wait. Otherwise
// the acknowledgement may be stuck in the network.
func (m *Machine) measureDisk(f *follower) {
	d := &f.health.disk
	switch {
	case !f.hasSameHistory() || f.durable == f.match:
		d.wait = 0
	case f.confirmed >= f.measuredAt:
		d.wait++
		f.measuredAt = m.primary.stamp
	}
	d.onBeat(f.heard.fitness == Impaired)
	limit := m.syncBeats(m.log.since(f.durable) - m.log.since(f.match))
	isBehind := f.hasSameHistory() && f.durable < m.acknowledged(f.match)
	if isBehind && !m.hasSubstitute(f) {
		limit += patienceBeats - beats
	}
	d.hangs = isBehind && m.stallsBeside(d, limit, &m.primary.health)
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

// wait returns for how many beats a replica has not answered, or has received none of its entries.
func (f *follower) wait() int { return max(f.missed, f.stuck) }

func (f *follower) unreachable() bool { return f.wait() > beats }

func (f *follower) stalled() bool { return f.unreachable() || f.health.disk.hangs }

// awaitsOwnDisk reports whether a replica's sync seems to be overdue, before that counts as a
// stall.
func (f *follower) awaitsOwnDisk() bool { return f.heard.fitness == Impaired && f.health.disk.wait > 1 }

// onProbation reports whether a replica must stay out of the in-sync set although it keeps up. It
// need not if the shard refuses writes without it, or if the primary wants a successor.
func (m *Machine) onProbation(f *follower) bool {
	needed := len(m.shard.InSync) < m.fewestMembers() || m.fitness >= Stopping
	if !f.health.slow || needed {
		return false
	}
	isBetter := func(other *follower) bool { return !other.health.slow && m.couldReplace(other, f) }
	return f.health.probation > 0 || (!m.async && slices.ContainsFunc(m.primary.others, isBetter))
}

// SetRequired sets how many in-sync members the node requires to accept a write
// (min-replicas-to-write, plus one).
func (m *Machine) SetRequired(members int) { m.required = members }

// SetAsync sets whether replies do not wait for replicas, so that a slow one delays no client.
func (m *Machine) SetAsync(async bool) { m.async = async }

// fewestMembers returns the size of the smallest in-sync set with which the shard accepts writes.
func (m *Machine) fewestMembers() int { return max(m.options.Minimum, m.required) }

// canSpareMember reports whether the shard would accept writes, and have a replica, with one member less.
func (m *Machine) canSpareMember() bool { return len(m.shard.InSync) > max(m.fewestMembers(), 2) }

// slowsShard reports whether writes would wait much less without a replica, and the shard can spare it.
func (m *Machine) slowsShard(f *follower) bool {
	if !f.health.slow || m.async {
		return false
	}
	return slices.ContainsFunc(m.primary.others, func(other *follower) bool {
		if other.health.slow || !m.substitutes(other, f) {
			return false
		}
		byDisk := m.isDiskAtFault(&f.health, &m.primary.health) && m.isDiskAtFault(&f.health, &other.health)
		return byDisk || (m.holdsHearings() && m.votersBlame(f.id, 0))
	})
}

// SlowsShard reports whether this node is a primary for whose disk writes wait, and would not if it
// handed over to a replica and left the in-sync set. As the last replica it could not leave.
func (m *Machine) SlowsShard() bool {
	p := m.primary
	if p == nil || !p.health.slow || !m.canSpareMember() {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool { return m.canSucceed(f) && m.isDiskAtFault(&p.health, &f.health) })
}

// isBlamed reports whether writes wait, and the voters find this primary at fault.
func (m *Machine) isBlamed() bool {
	p := m.primary
	if m.async || m.now < m.trustedUntil || !m.canSpareMember() {
		return false
	}
	return slices.ContainsFunc(p.others, func(f *follower) bool {
		return (p.pauses.slow || f.health.slow) && m.canSucceed(f) && m.votersPrefer(f.id)
	})
}

// resignIfSlow runs at each beat. Without a majority, the primary would give up its lease in vain.
func (m *Machine) resignIfSlow() {
	switch {
	case m.SlowsShard() && m.hasQuorum():
		_ = m.Resign(m.now, "its disk is slow, and a replica's is not") // the next beat tries again
	case m.isBlamed() && m.Resign(m.now, "the voters find its network or CPU slow, and a replica's not") == nil:
		m.primary.blamed = true
	}
}

// EachHealth calls do for each member of a primary's shard, with the percentage of the last ten
// leases that it took to store writes for which the primary had to wait, or would have.
func (m *Machine) EachHealth(do func(member wire.NodeID, percent int, slow bool)) {
	if m.primary == nil {
		return
	}
	report := func(id wire.NodeID, h *health) {
		waited := min(max(bits.OnesCount64(h.waited), h.disk.wait-1), windowBeats)
		do(id, 100*waited/windowBeats, h.slow || waited >= slowBeats)
	}
	report(m.start.Self, &m.primary.health)
	for _, f := range m.primary.others {
		report(f.id, &f.health)
	}
}
