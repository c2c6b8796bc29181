package health

import "time"

const (
	// probationBeats is how long a slow replica that has no substitute must not have stalled.
	probationBeats = 6 * Beats
	// maxPromptBytes is the most that a replica is expected to receive and store without delay.
	maxPromptBytes = 1 << 20
)

// Replica is a primary's record of one boot of another member.
type Replica struct {
	Member
	// missed counts the beats since its last answer, and stuck those since it last received an
	// entry that it lacks. Beacons may pass a network that loses the larger messages.
	missed, stuck int
	// busy is set from the first signal of a long step until the next answer, and beforeBusy is the
	// wait at that signal.
	busy       bool
	beforeBusy int
	// roundTrip is how long its latest answer since the last beat took, or 0.
	roundTrip time.Duration
	// timed is set while nothing excuses a late answer, such as a large entry or a pause of the
	// primary. After either, it is not set before excusedUntil.
	timed        bool
	excusedUntil time.Duration
	// measuredAt is the stamp of the last beat that counted against its disk.
	measuredAt time.Duration
	// probation counts down the beats since the last stall.
	probation int
}

// Sample is what a primary knows about a replica at a beat.
type Sample struct {
	// Stamp is the primary's latest stamp, and Answered the latest that the replica has answered.
	Stamp, Answered time.Duration
	// Unreceived and Unstored are the bytes of the primary's log that the replica lacks, and has
	// not stored.
	Unreceived, Unstored uint64
	// Streams is set if it gets entries from the backlog, and Lacks if it waits for them and not
	// for its disk.
	Streams, Lacks bool
	// Stores is set if it has entries that it has not stored, and Trails if the primary has stored
	// more.
	Stores, Trails bool
	// Overdue is set if it says that its sync is overdue.
	Overdue bool
	// HasSubstitute is set if the shard would survive its primary as well without it.
	HasSubstitute bool
}

// OnAnswer records an answer with a stamp. before is the latest stamp of the earlier answers.
func (r *Replica) OnAnswer(c Clock, stamp, before time.Duration) {
	if stamp > before {
		r.roundTrip = c.Now - stamp
		r.busy = false
	}
	// The shard cannot serve by answers that come too late to renew the lease.
	if !r.timed || c.Now < max(stamp, before)+c.Lease {
		r.missed = 0
	}
}

// OnReceived records that the replica has received more entries.
func (r *Replica) OnReceived() { r.stuck = 0 }

// OnBusy records that it is in a long step, in which it can neither answer nor receive. The step does not
// excuse a wait that was late before it began.
func (r *Replica) OnBusy(c Clock) {
	if !r.busy {
		r.busy = true
		r.beforeBusy = 0
		if c.isLate(c.lasted(r.Wait())) {
			r.beforeBusy = r.Wait()
		}
	}
	r.missed = min(r.missed, r.beforeBusy)
	r.stuck = min(r.stuck, r.beforeBusy)
}

// OnFullSync forgets all but its silence.
func (r *Replica) OnFullSync() { *r = Replica{missed: r.missed} }

// Excuse stops timing the replica for a lease.
func (r *Replica) Excuse(c Clock) { r.excusedUntil = c.Now + c.Lease }

// BeginBeat counts a beat of silence, and reports whether the replica has answered since the last
// one. Silence is counted in beats and not in time, because the primary may have been the one that
// was paused.
func (r *Replica) BeginBeat(primary *Primary) (answered bool) {
	if !primary.StandsAside() || r.IsSilent() { // otherwise it had nothing to answer
		r.missed++
	}
	return r.roundTrip > 0
}

// Measure ends a beat. It reports whether a new stall has put the replica on probation.
func (r *Replica) Measure(c Clock, s Sample, primary *Primary) (beginsProbation bool) {
	r.measureDisk(c, s, primary)
	if isLarge := s.Unreceived > maxPromptBytes || c.syncBeats(s.Unstored) > Beats; isLarge {
		r.Excuse(c)
	}
	r.timed = s.Streams && c.Now >= r.excusedUntil
	if !primary.StandsAside() || r.IsUnreachable() { // otherwise it was sent nothing
		r.stuck = CountWhile(s.Streams && s.Lacks, r.stuck)
	}
	roundTrip := r.roundTrip
	r.roundTrip = 0
	if r.Stalls() {
		// The window stands still, so that a long stall is not forgotten before it ends.
		beginsProbation = r.slow && r.probation < probationBeats
		r.probation = probationBeats
		return beginsProbation
	}
	r.probation = max(r.probation-1, 0)
	waited := 0
	if r.timed {
		waited = max(c.countedBeats(r.Wait()), c.countedBeats(r.diskWait))
	}
	if r.timed && c.isLate(roundTrip) {
		waited = max(waited, 1)
	}
	r.Record(1, waited)
	return false
}

// measureDisk counts a beat against the disk only if a new answer shows the wait. Otherwise the
// acknowledgement may be stuck in the network.
func (r *Replica) measureDisk(c Clock, s Sample, primary *Primary) {
	switch {
	case !s.Stores:
		r.diskWait = 0
	case s.Answered >= r.measuredAt:
		r.diskWait++
		r.measuredAt = s.Stamp
	}
	r.recordDisk(s.Overdue)
	limit := c.syncBeats(s.Unstored - s.Unreceived)
	if !s.HasSubstitute {
		limit += PatienceBeats - Beats
	}
	r.hangs = s.Trails && r.stallsBeside(c, limit, &primary.Member)
}

// Missed returns the number of beats since the replica's last answer.
func (r *Replica) Missed() int { return r.missed }

// Wait returns for how many beats it has not answered, or has received none of its entries.
func (r *Replica) Wait() int { return max(r.missed, r.stuck) }

// IsSilent reports whether it has not answered for a lease.
func (r *Replica) IsSilent() bool { return r.missed > Beats }

// IsUnreachable reports whether it has not answered, or has received no entry, for a lease.
func (r *Replica) IsUnreachable() bool { return r.Wait() > Beats }

// Stalls reports whether it is unreachable, or its disk hangs.
func (r *Replica) Stalls() bool { return r.IsUnreachable() || r.hangs }

// AwaitsDisk reports whether its disk seems to hang, before that counts as a stall.
func (r *Replica) AwaitsDisk() bool { return r.overdue > 0 && r.diskWait > 1 }

// IsOnProbation reports whether it is slow, and has stalled recently.
func (r *Replica) IsOnProbation() bool { return r.slow && r.probation > 0 }
