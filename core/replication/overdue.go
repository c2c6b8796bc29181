package replication

// Only appendfsync always makes each acknowledgement wait for a sync. Under the other policies a
// member stops acknowledging entries while its sync is overdue, so that the primary sees a slow
// disk under every policy (package health).

// overdueSync describes the node's own disk while a sync takes too long.
type overdueSync struct {
	is bool
	// after is the last entry that the node had written before the sync was overdue.
	after uint64
	// bytes is the most that the sync has to write.
	bytes uint64
	// full is set while no more records may queue for the disk.
	full bool
}

// SetSyncOverdue sets whether the data log has a record that should have been persisted by now.
// bytes is the most that the running sync has to write, and full says that the node has queued as
// many records for the disk as it may.
func (m *Machine) SetSyncOverdue(overdue bool, bytes uint64, full bool) {
	o := &m.overdue
	switch {
	case overdue && !o.is:
		o.after = min(m.written, m.log.last().Number)
	case !overdue && o.is && m.primary != nil:
		m.primary.onOwnSync()
	case !overdue && o.is:
		m.replica.oweAck()
	}
	o.is = overdue
	o.bytes = bytes
	o.full = full
}

// acknowledged caps an entry number at what a replica with this node's disk would acknowledge.
func (m *Machine) acknowledged(number uint64) uint64 {
	if m.overdue.is && !m.options.Always {
		return min(number, m.overdue.after)
	}
	return m.stored(number)
}

// refusesEntries reports whether a replica must leave further entries with its primary, because
// they would only fill its memory. It first takes one that it cannot acknowledge, from which the
// primary learns of the stall.
func (m *Machine) refusesEntries() bool {
	end := m.log.last().Number
	return m.overdue.is && m.overdue.full && m.acknowledged(end) < end
}
