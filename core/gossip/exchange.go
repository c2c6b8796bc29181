package gossip

import "time"

// State exchanges (push-pull) repair what rumours missed. Two members send each other their view of
// every member, at most MaxStatePayload bytes at a time. Exchanges are infrequent and use streams.

// scheduleExchange schedules the next exchange after one has started. Until the first reply arrives
// (the join may have gone through a member that is down), the delay doubles from one protocol
// period up to the normal interval.
func (m *Machine) scheduleExchange() {
	interval := m.exchangeInterval()
	m.exchangeWait = min(2*m.exchangeWait, interval)
	m.exchangeAt = m.now + m.exchangeWait
}

// exchangeInterval grows by one PushPullInterval each time the group doubles beyond 32 members, so
// that the load grows as n·log n instead of n².
func (m *Machine) exchangeInterval() time.Duration {
	factor := max(ceilLog2(uint64(m.members.count()))-4, 1)
	return m.config.PushPullInterval * time.Duration(factor)
}

// exchange starts an exchange with a random live member, if one is due.
func (m *Machine) exchange() {
	if m.now < m.exchangeAt {
		return
	}
	for _, to := range m.members.sampleLiving(1, m.source) {
		m.sendState(to, state)
	}
	m.scheduleExchange()
}

// sendState sends one page of this machine's view. Each page starts where the previous one ended,
// so every member is eventually covered, however large the group.
func (m *Machine) sendState(to slot, kind messageKind) {
	start := m.begin(&message{kind: kind})
	slots := m.members.slots
	for range slots {
		m.page = (m.page + 1) % slot(len(slots))
		s := m.page
		if s == self || slots[s].health == Unknown {
			continue // the header carries this node's own state
		}
		c := m.currentClaim(s)
		before := len(m.buffer)
		m.buffer = c.append(m.buffer)
		if len(m.buffer)-start > m.config.MaxStatePayload {
			m.buffer = m.buffer[:before]
			m.page--
			break
		}
	}
	m.finish(to, start, true)
}

// handleState merges a page of state and, unless the page is itself a reply, sends one back.
func (m *Machine) handleState(sender slot, msg *message) {
	m.handleClaims(sender, msg, (*Machine).mergeClaim)
	if msg.kind == state {
		m.sendState(sender, stateReply)
		return
	}
	// The first reply completes the join.
	if interval := m.exchangeInterval(); m.exchangeWait < interval {
		m.exchangeWait = interval
		m.exchangeAt = m.now + m.source.Duration(interval/2, interval)
	}
}

// mergeClaim applies a claim from a state exchange. It differs from applyClaim when the two members
// disagree on whether the subject is dead at the same incarnation, as the two sides of a healed
// partition do. By the order of claims the subject would be dead everywhere until it refutes.
// Instead the subject is sent a death notice first, so that only its refutation spreads. A member
// that may itself have been partitioned thus cannot get a healthy member marked down.
func (m *Machine) mergeClaim(c claim) {
	member := &m.members.slots[c.slot]
	if c.slot == self || c.incarnation != member.incarnation {
		m.applyClaim(c)
		return
	}
	switch {
	case c.health == Dead && member.health == Alive, c.health < Dead && member.health == Dead:
		m.queueDeathNotice(c.slot, c.incarnation)
	default:
		m.applyClaim(c)
	}
}
