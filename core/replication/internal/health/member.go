package health

import (
	"math/bits"
	"slices"
	"time"
)

// Window records in which of the last WindowBeats a member has made writes wait.
type Window struct {
	// waited has a bit for each beat, the latest in the lowest. It is set during the first lease of
	// a wait that is late.
	waited uint64
	slow   bool
}

// Record moves the window on by some beats, and marks the latest ones as waited.
func (w *Window) Record(elapsed, waited int) {
	const window = 1<<WindowBeats - 1
	w.waited = (w.waited<<elapsed | (1<<waited - 1)) & window
	w.slow = bits.OnesCount64(w.waited) >= slowBeats || (w.slow && w.waited != 0)
}

// IsSlow reports whether the waits have taken a fifth of a window, and no whole window has had none
// since.
func (w *Window) IsSlow() bool { return w.slow }

// IsSlowNow is IsSlow with a wait in the last lease. A trouble that has passed is not worth a handover.
func (w *Window) IsSlowNow() bool { return w.slow && w.waited&(1<<Beats-1) != 0 }

// IsPrompt reports whether no write has waited within the window.
func (w *Window) IsPrompt() bool { return w.waited == 0 }

// IsSlowBeside reports whether a member is slow, and writes have waited for it more than twice as long as
// for another.
func (w *Window) IsSlowBeside(other *Window) bool {
	return w.slow && bits.OnesCount64(w.waited) > faultRatio*bits.OnesCount64(other.waited)
}

// Member records how writes have waited for one boot of a primary or a replica.
type Member struct {
	Window
	// diskWait counts the beats in which the member has had entries, and stored none. overdue
	// counts those in which its sync was overdue.
	diskWait, overdue int
	// recent has the longer of the two for each beat of the window, the latest first.
	recent [WindowBeats]uint8
	// hangs is set while the disk stalls and is at fault.
	hangs bool
}

// recordDisk moves the disk's window on. An overdue sync has taken a lease already, although the
// member may have nothing more to store while writes wait for another.
func (m *Member) recordDisk(overdue bool) {
	m.overdue = CountWhile(overdue, m.overdue)
	longest := m.diskWait
	if overdue {
		longest = max(longest, Beats+m.overdue)
	}
	copy(m.recent[1:], m.recent[:])
	m.recent[0] = uint8(min(longest, 255))
}

// OnStored records that the member has stored more entries.
func (m *Member) OnStored() {
	m.diskWait = 0
	m.hangs = false
}

// DiskWait returns for how long the member has had entries, and stored none.
func (m *Member) DiskWait(c Clock) time.Duration { return c.lasted(m.diskWait) }

// diskDelay returns the longest that the disk has taken within the window.
func (m *Member) diskDelay(c Clock) time.Duration { return c.lasted(int(slices.Max(m.recent[:]))) }

// IsDiskAtFault compares the disks of two members over the window.
func (m *Member) IsDiskAtFault(c Clock, other *Member) bool {
	return c.isAtFault(m.diskDelay(c), other.diskDelay(c))
}

// stallsBeside reports whether the disk's running wait exceeds a number of beats, and is at fault.
func (m *Member) stallsBeside(c Clock, limit int, other *Member) bool {
	return m.diskWait > limit && c.isAtFault(m.DiskWait(c), other.diskDelay(c))
}

// Waits returns the percentage of the window for which writes have waited, and whether that is
// slow.
func (m *Member) Waits() (percent int, slow bool) {
	waited := min(max(bits.OnesCount64(m.waited), m.diskWait-1), WindowBeats)
	return 100 * waited / WindowBeats, m.slow || waited >= slowBeats
}
