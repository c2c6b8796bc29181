package spec

import "time"

// An Incident describes what one fault has taken from a shard of a healthy cluster. The shard still
// has enough in-sync members, and they reach a majority of the voters.
type Incident struct {
	PrimaryLost, ReplicaLost bool
	// OneWay is set if the lost nodes can still send, or still receive.
	OneWay bool

	Lease, Grace, ElectionTimeout time.Duration
	// TakeoverDelay is how many beats a replica waits for its replica-priority.
	TakeoverDelay int
	// Exchange is the time to send a message, sync it and get the answer.
	Exchange time.Duration
	// Drift bounds how fast or slow a clock runs, in parts per million.
	Drift time.Duration

	// Election is how long raft has taken to replace a lost leader, or 0. ElectionRounds counts the
	// campaigns, of which split votes can cause any number.
	Election       time.Duration
	ElectionRounds int
}

// Limit returns the longest outage that the shard may have.
func (i *Incident) Limit() time.Duration {
	beat := i.Lease / 5
	// A timeout runs from the last message, and is noticed at a beat.
	takeover := i.Grace + time.Duration(1+i.TakeoverDelay)*beat
	removal := i.Lease + 2*beat
	// Each change of the configuration passes through raft, and is followed by a write.
	change := 4 * i.Exchange
	election := min(i.Election, time.Duration(i.ElectionRounds)*(2*i.ElectionTimeout+2*i.Exchange))
	if i.OneWay {
		// A node that only sends must first notice that nobody answers, and fall silent.
		takeover += 2 * i.Lease
		election = min(i.Election, election+2*i.ElectionTimeout)
	}
	limit := 2 * i.Exchange
	switch {
	case i.PrimaryLost && i.ReplicaLost:
		limit += max(takeover, election) + change + removal + change
	case i.PrimaryLost:
		limit += max(takeover, election) + change
	case i.ReplicaLost:
		limit += max(removal, election) + 2*change // the primary first tests that it reaches the voters
	default:
		limit += beat + change // only the slowest of many ordinary writes
	}
	return limit + limit/1000*i.Drift/1000
}
