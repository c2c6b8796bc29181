package shard

// This file keeps the data unchanged while a script is suspended. Every configuration still takes
// effect at once.
//
// On a replica the script writes nothing. The node goes on logging and acknowledging entries, and
// only applies them later. The host aborts the script before the node's role changes.
//
// On a primary the script's mutations stay in one unsealed record, and the store defers all other
// records. They become one entry of the epoch in which the script began. If that epoch ends first,
// the node serves nothing else (the roles Finishing and Deposed), and the replication machine
// begins the next epoch when the script ends.

// suspension is the store's state during a suspended script. See also Store.held.
type suspension struct {
	// onReplica is set while a replica's script is suspended.
	onReplica bool
	// kept counts the bytes of the entries that the replica has received since.
	kept uint64
	// termDeferred is set once a primary's epoch has ended during its script.
	termDeferred bool
}

// EndRecord seals and replicates the step's writes so far. It is called before a script, or a
// transaction with one, because their record may stay open for long and earlier writers must not
// wait for it.
func (s *Store) EndRecord() {
	s.replicate()
	s.log.Seal()
}

// Hold is called when a script is suspended. Until Release, only that script and the rest of its
// transaction change the data.
func (s *Store) Hold() {
	if !s.Status.Replica() {
		s.held = true
		s.log.Hold(true)
		return
	}
	s.script.onReplica = true
	if s.machine != nil {
		s.machine.DeferApply(true)
	}
}

// Held reports whether a script is suspended.
func (s *Store) Held() bool { return s.held || s.script.onReplica }

// ScriptBlocksEntries reports whether a replica's script must be aborted, because the entries that
// wait for it take more memory than a replica may lag by.
func (s *Store) ScriptBlocksEntries() bool { return s.script.kept > s.options.Replication.Lag }

// Release ends Hold, and does what it has deferred.
func (s *Store) Release() {
	ended, held := s.script, s.held
	s.script = suspension{}
	s.held = false
	if ended.onReplica && s.machine != nil {
		s.machine.DeferApply(false)
	}
	if !held {
		return
	}
	s.log.Hold(false)
	s.SyncSoon() // a sync requested meanwhile did not cover the script's record
	if ended.termDeferred {
		s.updateReplication()
	}
	if s.Copies.recordDeferred {
		s.Copies.writeRecord()
	}
	s.recordBoot()
}

// endsTerm reports whether the configuration begins another epoch than the one in which this node
// has been the primary, or begins replication.
func (s *Store) endsTerm() bool {
	if !s.placement.primary {
		return s.placement.replicated
	}
	if s.machine == nil {
		return s.placement.replicated && s.cluster.BootRegistered()
	}
	own := s.ownShard()
	followed := s.machine.Shard()
	return s.machineID != s.cluster.ID() || followed.ID != own.ID || followed.Epoch != own.Epoch
}
