package replication

import "time"

// Settings are what an operator may change while the node runs.
type Settings struct {
	// Always, Backlog and Minimum replace those of Options. Minimum may also be AutoMinimum.
	Always  bool
	Backlog uint64
	Minimum int
	// Required is how many in-sync members the node requires to accept a write
	// (min-replicas-to-write, plus one).
	Required int
	// Async is set if replies do not wait for replicas, so that a slow one delays no client.
	Async bool
	// LagTimeout is how long writes wait for a replica after its substitute has stored them. With 0
	// they wait until it stalls.
	LagTimeout time.Duration
	// LongestLogTimeout is how long a shard that has restarted waits for a failed member. With 0 it
	// waits until an operator steps in.
	LongestLogTimeout time.Duration
	// TakeoverDelay is the number of extra beats that the node waits before an automatic takeover.
	TakeoverDelay int
	// Passive disables automatic takeover.
	Passive bool
}

// Configure applies the settings. A node that never calls it runs with its Options.
func (m *Machine) Configure(settings Settings) {
	m.settings = settings
	m.options.Always = settings.Always
	m.options.Minimum = min(max(settings.Minimum, 1), maxMinimum)
	m.size.adapts = settings.Minimum == AutoMinimum
	m.adaptMinimum()
	if settings.Backlog != m.options.Backlog {
		m.options.Backlog = settings.Backlog
		m.trim()
	}
}

// Observation is the node's own condition. The zero value is a node without trouble.
type Observation struct {
	Fitness Fitness
	Sync    SyncLag
	// AcksSuspended is set while a restart might wrongly assume that no entry was lost. The node then
	// acknowledges nothing.
	AcksSuspended bool
	// Congested is set while much of a full sync waits for the node's disk. The replica then stops
	// acknowledging pages, and the primary sends at most maxPages beyond the acknowledged ones.
	Congested bool
	// DelaysCommits is set while a replica has no memory to apply further entries. It then
	// acknowledges none as stored, so the primary treats it like one with a slow disk. It still
	// applies those that commit without it.
	DelaysCommits bool
	// Withholds is set while the primary's data have mutations that it has not passed to Append, such
	// as those of a suspended script. A full sync waits meanwhile, because the replica would apply
	// them twice: in a page, and in their entry.
	Withholds bool
	// ExpiresEarly is set if the node has keys with a TTL, and a clock that is far ahead.
	ExpiresEarly bool
	// TakeoverDelay adds to that of Settings while another replica would be a better primary.
	TakeoverDelay int
	// Replacing makes the node take over from a failed primary without delay, whatever Settings say.
	// Its standing stays the same, or a running primary might hand over to it.
	Replacing bool
	// Commands counts the commands that the node has executed. A full sync slows down while it rises.
	Commands uint64
}

// Observe records the node's condition. The node calls it in each step, before Resign and Advance.
func (m *Machine) Observe(observed Observation) {
	before, r := m.observed, &m.replica
	m.observed = observed
	if observed.Sync.Overdue != before.Sync.Overdue {
		m.onOverdueChanged()
	}
	if before.Congested && !observed.Congested && r.ackedPages < r.pages {
		r.oweAck()
	}
	if before.DelaysCommits && !observed.DelaysCommits && m.primary == nil && r.durable < r.match {
		r.oweAck()
	}
}
