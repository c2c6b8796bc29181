package replication

// During a full sync a replica's data are incomplete, but its disk may still have its old copy
// (Start.HasOldCopy). The primary that began the full sync has all of that copy, or the node has
// saved it (discard.go). If that primary may be gone, the old copy may be the best that is left.
// The machine then stops, and its node restarts from the disk. It returns as an ordinary member
// outside the in-sync set, so the rules for restarts, takeovers and full syncs need no exception.

// silentGraces is how many grace periods a replica waits for the primary of its full sync. It is
// longer than a forgotten replica takes to learn why its primary is silent (redundantFor).
const silentGraces = 4

// revert gives up an unfinished full sync in favour of the old copy, and reports whether there is
// one. The reason is for the operator.
func (m *Machine) revert(reason string) bool {
	if m.data != dataReverting && m.hasOldCopy() {
		m.setDataPhase(dataReverting)
		m.revertReason = reason
	}
	return m.reverts()
}

func (m *Machine) hasOldCopy() bool {
	return m.Incomplete() && m.start.HasOldCopy != nil && m.start.HasOldCopy()
}

// reverts reports whether the machine has stopped for an old copy that the node still has.
func (m *Machine) reverts() bool { return m.data == dataReverting && m.hasOldCopy() }

// resumeWithoutOldCopy lets a machine that has stopped for the old copy go on if the node has lost that.
func (m *Machine) resumeWithoutOldCopy() {
	switch {
	case m.hasOldCopy():
	case m.primary == nil && m.replica.syncID > 0:
		m.setDataPhase(dataLoading)
	default:
		m.setDataPhase(dataVoid)
	}
}

// NeedsOldCopy reports whether, and why, the node must restart to load the data that it had before
// its unfinished full sync. The machine neither sends nor receives meanwhile.
func (m *Machine) NeedsOldCopy() (reason string, ok bool) {
	if !m.reverts() {
		return "", false
	}
	return m.revertReason, true
}
