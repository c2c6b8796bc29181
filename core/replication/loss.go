package replication

import "time"

// Loss estimates the writes lost when an operator made an out-of-sync node take over (R9). The
// exact loss is unknown, because the primary is gone.
type Loss struct {
	// Effects counts the mutations that the node knew to be committed but lacked. It is a lower
	// bound.
	Effects uint64
	// Unheard is the time since the node last heard the primary, or since it started. Writes
	// acknowledged in that time are lost too.
	Unheard time.Duration
}

// losses tracks the unclean takeovers of this boot.
type losses struct {
	// announced is the last commit point that the primary sent.
	announced uint64
	// announcedAt is when it arrived.
	announcedAt time.Duration
	// announcements counts the messages that have set announced.
	announcements uint64
	// risked is the loss that a proposed takeover would cause, or nil.
	risked *Loss
	// takeovers counts the unclean takeovers that were committed.
	takeovers uint64
	// lastLoss is the loss of the latest one.
	lastLoss Loss
}

// estimateLoss records what would be lost if this node took over now.
func (m *Machine) estimateLoss() {
	m.risked = nil
	if !m.complete() {
		m.risked = &Loss{Effects: m.announced - min(m.announced, m.log.last().Number), Unheard: m.silence()}
	}
}

// recordLoss counts the estimated loss if the new epoch makes this node the primary.
func (m *Machine) recordLoss() {
	if m.risked != nil && m.shard.Primary == m.start.Self {
		m.takeovers++
		m.lastLoss = *m.risked
	}
	m.risked = nil
}
