package replicated

import (
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// Stats describes a member, for your own metrics. The counters begin at 0 when it starts.
type Stats struct {
	// Slots is the number of slots that the member owns.
	Slots int
	// Voters is the number of raft voters, and LiveVoters that of those that the member does not
	// suspect. Changes and leases need more than half of the voters. Both include a new voter that is
	// still catching up.
	Voters, LiveVoters int
	// HasLease reports whether the member's lease is valid.
	HasLease bool
	// DroppedMessages counts the messages that were damaged, or from outside the cluster. It does not
	// count those with a wrong Secret.
	DroppedMessages uint64

	// InSync is the number of live in-sync members of this member's shard, which should be View().Replicas()
	// plus 1. It is 0 in a shard without slots.
	InSync int
	// Repairs counts the times that this member has fetched its shard's state again, because a result
	// of State.Apply differed from the primary's. Failures counts those results.
	Repairs uint64

	// SlotsSent and SlotsReceived count the slots that have moved with their state, and
	// SlotsStartedEmpty those that the member has got without it.
	SlotsSent, SlotsReceived, SlotsStartedEmpty uint64
	// BytesSent and BytesReceived count the state in all moves, including those that have failed.
	BytesSent, BytesReceived uint64
	// Failures counts the failed moves and the failed calls of the service outside a move.
	// LastFailure is the cause of the latest, or nil.
	Failures    uint64
	LastFailure error
	// Waits counts the calls of Write and Read that had to wait, and WaitTime is the sum of their waits.
	Waits    uint64
	WaitTime time.Duration
}

func convertStats(s engine.Stats) Stats {
	return Stats{
		Slots: s.Slots, Voters: s.Voters, LiveVoters: s.LiveVoters, HasLease: s.HasLease, DroppedMessages: s.DroppedMessages,
		SlotsSent: s.SlotsSent, SlotsReceived: s.SlotsReceived, SlotsStartedEmpty: s.SlotsStartedEmpty,
		BytesSent: s.BytesSent, BytesReceived: s.BytesReceived,
		Failures: s.Failures, LastFailure: s.LastFailure, Waits: s.Waits, WaitTime: s.WaitTime,
		InSync: s.InSync, Repairs: s.Repairs,
	}
}
