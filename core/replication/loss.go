package replication

import "time"

// Loss is what a node that was not in sync may have lacked when it took over at an operator's word (R9). Nobody can tell it exactly: the primary is gone.
type Loss struct {
	// Effects is how many it lacked of those that it knew to be committed: the least that is lost.
	Effects uint64
	// Unheard is for how long it had not heard the primary, or had run without hearing it. Whatever that has acknowledged meanwhile is lost too.
	Unheard time.Duration
}

// losses are the takeovers of this start of the node.
type losses struct {
	// announced is what the primary has said last to be committed, and announcedAt when.
	announced   uint64
	announcedAt time.Duration
	// risked is the loss by a takeover that is proposed, nil if there is none.
	risked *Loss
	// takeovers counts those that have come about, and lastLoss is that of the last one.
	takeovers uint64
	lastLoss  Loss
}

// Takeovers returns how often the node has taken over without being in sync, and what it may have lost the last time.
func (m *Machine) Takeovers() (count uint64, last Loss) { return m.takeovers, m.lastLoss }

// risk notes what is lost if this node takes over now.
func (m *Machine) risk() {
	m.risked = nil
	if !m.complete() {
		m.risked = &Loss{Effects: m.announced - min(m.announced, m.log.last().Number), Unheard: m.now - max(m.announcedAt, m.start.Now)}
	}
}

// settleRisk follows the beginning of another epoch.
func (m *Machine) settleRisk() {
	if m.risked != nil && m.shard.Primary == m.start.Self {
		m.takeovers, m.lastLoss = m.takeovers+1, *m.risked
	}
	m.risked = nil
}
