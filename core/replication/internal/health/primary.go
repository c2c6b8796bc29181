package health

import (
	"slices"
	"time"
)

// Primary is a primary's record of itself in one epoch.
type Primary struct {
	// Member measures its disk, and pauses the beats that it did not run.
	Member
	pauses Window
	// longStep is set from the node's own busy signal until the end of the next step.
	longStep bool
	aside    standAside
}

// OwnSample is what a primary knows about its own disk at a beat.
type OwnSample struct {
	// Stores is set if it has entries that it has not stored, and Overdue if its sync is overdue.
	Stores, Overdue bool
	// SyncBytes is the most that the running sync has to write.
	SyncBytes uint64
	// Successors are the replicas that could take over, after which writes would not wait for this
	// disk.
	Successors []*Replica
}

// OnLongStep records that the last step was long. It does not count as a pause, because the load
// would follow the role.
func (p *Primary) OnLongStep() { p.longStep = true }

// EndStep ends that excuse.
func (p *Primary) EndStep() { p.longStep = false }

// MeasurePause runs before each beat, which is overdue by pause. It reports whether the primary has
// not run for so long that it cannot time its replicas. It may then be the slow one itself.
func (p *Primary) MeasurePause(c Clock, pause time.Duration) (paused bool) {
	p.pauses.Record(1, 0)
	if c.isLate(pause) && !p.longStep {
		skipped := int(min(pause/c.beat(), Beats))
		p.pauses.Record(skipped, skipped)
	}
	return pause > c.beat()/2
}

// IsStarved reports whether its pauses make the primary slow.
func (p *Primary) IsStarved() bool { return p.pauses.slow }

// IsStarvedNow is IsStarved with a pause in the last lease.
func (p *Primary) IsStarvedNow() bool { return p.pauses.IsSlowNow() }

// Measure ends a beat, after the replicas have been measured.
func (p *Primary) Measure(c Clock, s OwnSample) {
	limit := c.syncBeats(s.SyncBytes)
	p.diskWait = CountWhile(s.Overdue || s.Stores, p.diskWait)
	p.recordDisk(s.Overdue)
	p.hangs = slices.ContainsFunc(s.Successors, func(r *Replica) bool { return p.stallsBeside(c, limit, &r.Member) })
	if isLarge := limit > Beats; isLarge {
		p.Record(1, 0)
	} else {
		p.Record(1, c.countedBeats(p.diskWait))
	}
}

// DiskHangs reports whether writes wait for the primary's disk, and would not after a takeover.
func (p *Primary) DiskHangs() bool { return p.hangs }
