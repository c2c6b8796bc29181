package store

// tailLoss maintains a flag in the node log that says that the data log may have lost its tail. It
// covers the cases in which the data log cannot say so itself.
type tailLoss struct {
	// until is the position that must be synced before the data log is complete again.
	until uint64
	// recorded is set once the flag is durable.
	recorded bool
}

// beginTailLoss records in the node log that the data log may lack acknowledged entries until it is
// synced up to a position: it has failed, or its fsync policy has become weaker. The node
// acknowledges no entry until one of the two logs says so (see canAck).
func (s *Store) beginTailLoss(until uint64) {
	if s.machine == nil {
		return
	}
	if s.cluster.DataLog.Cut {
		s.tailLoss.until = max(s.tailLoss.until, until)
		return
	}
	s.cluster.DataLog.Cut, s.tailLoss.recorded, s.tailLoss.until = true, false, until
	s.writeTailLoss()
}

// endTailLossIfSynced clears the flag once the data log is complete again.
func (s *Store) endTailLossIfSynced() {
	if s.cluster.DataLog.Cut && s.log.Failure() == "" && s.synced >= s.tailLoss.until {
		s.cluster.DataLog.Cut = false
		s.writeTailLoss()
	}
}

// writeTailLoss saves the flag in the node log. If that log has failed too, it gets the flag when
// it is reopened.
func (s *Store) writeTailLoss() {
	if s.cluster.LogFailure() == nil {
		s.cluster.WriteRecord()
	}
}

// canAck is false from a data log failure until the node log has recorded it, because a restart in
// between would wrongly assume that nothing was lost.
func (s *Store) canAck() bool {
	s.tailLoss.recorded = s.tailLoss.recorded || s.cluster.LogFailure() == nil && s.cluster.RecordDurable()
	return !s.cluster.DataLog.Cut || s.tailLoss.recorded
}
