package shard

// Securer makes the primary and its in-sync replicas sync the records of a migration, whatever
// appendfsync says. Migrated keys can be old, so a failover and a power loss must not take them as
// they may take recent writes. It makes one request at a time.
type Securer struct {
	// wanted is the last position given to Secure.
	wanted uint64
	// asked is the latest request, and answered the one before it. Either may be zero. The latest
	// stands for the rest of the term, so that a replica that joins the in-sync set syncs too.
	asked, answered syncRequest
	store           *Store
}

// syncRequest is a position in the data log, and the entry that ends there in one primary term.
type syncRequest struct{ position, number, term uint64 }

// Secure starts an fsync of the data log on this node and on its in-sync replicas. It returns the
// position that Positions().Durable will reach.
func (r *Securer) Secure() (position uint64) {
	s := r.store
	s.SyncNow()
	position = s.Positions().Newest
	r.followLog()
	r.wanted = position
	if r.awaitsReplicas() {
		s.dirty.Cluster = true
		s.dirty.WakeNow = true
	}
	return position
}

// awaitsReplicas reports whether a record is durable only once the replicas have synced it.
func (r *Securer) awaitsReplicas() bool {
	s := r.store
	return s.machine != nil && s.machine.NeedsAcks()
}

// syncedByReplicas returns the last position that all in-sync replicas are known to have synced.
func (r *Securer) syncedByReplicas() uint64 {
	machine := r.store.machine
	for _, request := range [...]syncRequest{r.asked, r.answered} {
		if request.term == machine.PrimaryTerm() && machine.Secured(request.number) {
			return request.position
		}
	}
	return 0
}

// advance returns the entry that the replicas must sync, or 0. It runs after the step's writes
// were replicated.
func (r *Securer) advance() (number uint64) {
	s := r.store
	if r.wanted == 0 || !r.awaitsReplicas() {
		return 0
	}
	r.followLog()
	if r.asked.term != s.machine.PrimaryTerm() {
		r.asked = syncRequest{}
	}
	idle := r.asked.position == 0 || s.machine.Secured(r.asked.number)
	if idle && r.wanted > r.asked.position && !s.log.HasUnsent() {
		r.answered = r.asked
		r.asked = syncRequest{position: s.log.Last(), number: s.machine.End().Number, term: s.machine.PrimaryTerm()}
		if s.machine.Secured(r.asked.number) { // no answer will come
			s.dirty.Cluster = true
			s.dirty.WakeNow = true
		}
	}
	return r.asked.number
}

// hasUnasked reports whether the replicas have yet to be asked for records given to Secure. A sole
// primary asks only once a replica is about to join.
func (r *Securer) hasUnasked() bool {
	s := r.store
	if r.wanted == 0 {
		return false
	}
	return !s.machine.NeedsAcks() || r.wanted > r.asked.position
}

// followLog forgets the positions of a log that was turned off, if the next one is shorter.
func (r *Securer) followLog() {
	if last := r.store.log.Last(); max(r.wanted, r.asked.position) > last {
		r.restartAt(last)
	}
}

// restartAt is called when the data log is renumbered. Migrations then wait for its end.
func (r *Securer) restartAt(last uint64) {
	if r.wanted > 0 {
		r.wanted = last
		r.asked = syncRequest{}
		r.answered = syncRequest{}
	}
}
