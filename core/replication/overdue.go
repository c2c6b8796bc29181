package replication

// Only appendfsync always makes each acknowledgement wait for a sync. Under the other policies a
// member stops acknowledging entries while its sync is overdue, so that the primary sees a slow
// disk under every policy (package health).

// SyncLag describes the node's own disk while a sync takes too long.
type SyncLag struct {
	// Overdue is set while the data log has a record that should have been persisted by now.
	Overdue bool
	// Bytes is the most that the running sync has to write.
	Bytes uint64
	// Full is set while no more records may queue for the disk.
	Full bool
}

// onOverdueChanged is called when a sync has become overdue, or no longer is.
func (m *Machine) onOverdueChanged() {
	switch {
	case m.observed.Sync.Overdue:
		m.overdueAfter = min(m.written, m.log.last().Number)
	case m.primary != nil:
		m.primary.onOwnSync()
	default:
		m.replica.oweAck()
	}
}

// acknowledged caps an entry number at what a replica with this node's disk would acknowledge.
func (m *Machine) acknowledged(number uint64) uint64 {
	if m.observed.Sync.Overdue && !m.options.Always {
		return min(number, m.overdueAfter)
	}
	return m.stored(number)
}

// refusesEntries reports whether a replica must leave further entries with its primary, because
// they would only fill its memory. It first takes one that it cannot acknowledge, from which the
// primary learns of the stall.
func (m *Machine) refusesEntries() bool {
	end := m.log.last().Number
	return m.observed.Sync.Overdue && m.observed.Sync.Full && m.acknowledged(end) < end
}
