package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
)

// followerPhase says what the primary sends to a member. doc.go draws the phases.
type followerPhase uint8

const (
	followerProbing    followerPhase = iota // gets only beacons; its next answer says where its log ends
	followerStreaming                       // gets entries from the backlog
	followerSearching                       // lacks older entries, which the primary looks for in its data log
	followerCatchingUp                      // gets entries from the data log
	followerDiverged                        // needs a full sync, and gets only beacons until it has left the in-sync set
	followerLeaving                         // the same, but gets entries meanwhile, because commits wait for it
	followerSyncing                         // gets a full sync
)

// followerTransitions lists the phases that may follow each phase. A member also returns to
// followerProbing from any phase when it restarts (restartFollower), and in each new epoch.
var followerTransitions = [...][]followerPhase{
	followerProbing:    {followerStreaming, followerSearching, followerDiverged},
	followerStreaming:  {followerProbing, followerLeaving},
	followerSearching:  {followerCatchingUp, followerDiverged},
	followerCatchingUp: {followerStreaming, followerProbing, followerDiverged},
	followerDiverged:   {followerSyncing, followerLeaving},
	followerLeaving:    {followerSyncing, followerDiverged},
	followerSyncing:    {followerStreaming, followerDiverged},
}

var followerPhaseNames = [...]string{
	followerProbing: "probing", followerStreaming: "streaming", followerSearching: "searching", followerCatchingUp: "catching up",
	followerDiverged: "diverged", followerLeaving: "leaving", followerSyncing: "syncing",
}

func (p followerPhase) String() string { return followerPhaseNames[p] }

// setPhase changes a member's phase, and drops the state that the new one does not have.
func (m *Machine) setPhase(f *follower, to followerPhase) {
	m.assert(slices.Contains(followerTransitions[f.phase], to), "a member's phase %d may follow %d", uint64(to), uint64(f.phase))
	f.phase = to
	if to != followerSyncing {
		f.stopFullSync()
	}
	if to != followerSearching && to != followerCatchingUp {
		f.catchUp = nil
	}
	if !f.getsEntries() {
		f.parted = nil
	}
}

// restartFollower returns a member to followerProbing, for a new boot or new data. Its earlier
// acknowledgements no longer count. (R7)
func (m *Machine) restartFollower(f *follower, boot uint64, answer *message) {
	m.Marks.HitIf(f.boot > 0, marks.ReplicaRestarted)
	m.failuresOf(f.id).OnBoot(boot)
	f.stopFullSync()
	m.endThrottle(f, "the replica has restarted")
	*f = follower{
		id: f.id, phase: followerProbing, boot: boot, since: answer.since, moves: answer.moves, confirmed: f.confirmed,
		heard: f.heard.since(boot),
	}
}

// requireFullSync makes a member wait for a full sync, whatever its log has.
func (m *Machine) requireFullSync(f *follower) {
	switch f.phase {
	case followerStreaming:
		m.setPhase(f, followerLeaving)
	case followerProbing, followerSearching, followerCatchingUp:
		m.setPhase(f, followerDiverged)
	case followerDiverged, followerLeaving, followerSyncing:
	}
}

// getsEntries reports whether the primary has a position from which it sends the member entries.
func (f *follower) getsEntries() bool {
	return f.streams() || f.phase == followerCatchingUp || f.phase == followerSyncing
}

// streams reports whether the member gets entries from the backlog, and nothing else.
func (f *follower) streams() bool { return f.phase == followerStreaming || f.phase == followerLeaving }

// lacksEntries reports whether the member must leave the in-sync set, because only the data log or a
// full sync can give it what it lacks.
func (f *follower) lacksEntries() bool {
	return f.phase == followerSearching || f.phase == followerDiverged || f.phase == followerLeaving
}

// awaitsFullSync reports whether the member gets a full sync as soon as it is outside the in-sync set.
func (f *follower) awaitsFullSync() bool {
	return f.phase == followerDiverged || f.phase == followerLeaving
}

// hasSameHistory reports whether the member's data are complete, and its log has matched this one.
func (f *follower) hasSameHistory() bool { return f.matched && f.phase != followerSyncing }
