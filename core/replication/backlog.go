package replication

// The backlog is the committed part of the log in memory, which serves replicas that reconnect.

// trim drops committed entries, except for the backlog and those that a catching-up replica needs.
// A replica that needs too many continues from the data log instead.
func (m *Machine) trim() {
	committed := min(m.committed, m.applied.Number)
	needed := committed
	if m.primary != nil {
		for _, f := range m.primary.others {
			if after, ok := m.neededAfter(f); ok {
				needed = min(needed, after)
			}
		}
	}
	m.log.trim(needed, m.options.Backlog)
	m.log.trim(committed, m.options.Backlog+m.options.Lag+m.log.largest())
}

// neededAfter returns the number after which the backlog must keep the entries for a replica. It
// reports false while the replica gets its entries from the data log, or none at all.
func (m *Machine) neededAfter(f *follower) (number uint64, ok bool) {
	switch {
	case !f.getsEntries() || f.silent():
		return 0, false
	case f.catchUp != nil:
		last := f.catchUp.log.last()
		return last.Number, m.log.has(last)
	}
	return f.match, true
}
