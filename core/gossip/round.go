package gossip

import "github.com/ember-cluster/ember/core/step/marks"

// scheduleGossip schedules a gossip round unless one is already scheduled. Rounds fall on multiples
// of GossipInterval plus a per-machine phase, so that members do not send in lockstep. An idle
// machine schedules no rounds.
func (m *Machine) scheduleGossip() {
	if m.gossipAt != never || m.left || m.alone() {
		return
	}
	interval := m.config.GossipInterval
	m.gossipAt = m.now + interval - (m.now-m.phase)%interval
}

// gossipRound sends pending rumours to a few random members. Probes alone would carry rumours on
// only one ping and one ack per period; dedicated rounds spread them faster (Lifeguard, section V).
func (m *Machine) gossipRound() {
	if m.now < m.gossipAt {
		return
	}
	m.gossipAt = never
	m.sendDeathNotices(m.config.GossipNodes)
	living := m.members.sampleLiving(m.config.GossipNodes, m.source)
	sent := false
	for i := 0; i < m.config.GossipNodes && m.hasNews(); i++ {
		if to := m.gossipTarget(living, i); to != none {
			m.send(to, message{kind: gossip})
			m.versionSends = max(m.versionSends-1, 0)
			sent = true
		}
	}
	// If there was no member to send to, the news waits. The first member to recover triggers the
	// next round.
	if (sent && m.hasNews()) || len(m.deathNotices) > 0 {
		m.scheduleGossip()
	}
}

// Quiet reports whether the machine has nothing left to gossip: every rumour has reached its
// retransmission limit, or there is no other member. A stable group becomes quiet, apart from
// probes and state exchanges.
func (m *Machine) Quiet() bool { return m.alone() || (!m.hasNews() && len(m.deathNotices) == 0) }

func (m *Machine) hasNews() bool { return m.rumours.count > 0 || m.versionSends > 0 }

// gossipTarget returns the i-th recipient of a round, normally living[i]. The first recipient may
// instead be a recently dead member, chosen with its fair share of probability, so that it can
// refute soon.
func (m *Machine) gossipTarget(living []slot, i int) slot {
	if absent := m.members.absent; i == 0 && len(absent) > 0 {
		if r := m.source.IntN(len(m.members.living) + len(absent)); r < len(absent) {
			member := &m.members.slots[absent[r]]
			if member.health == Dead && m.now-m.members.times[absent[r]].changed < m.config.GossipToTheDead {
				m.marks.Hit(marks.GossipToTheDead)
				return absent[r]
			}
		}
	}
	if i < len(living) {
		return living[i]
	}
	return none
}

// scheduleReconnect schedules the first attempt to reach an absent member.
func (m *Machine) scheduleReconnect() {
	if m.reconnectAt != never {
		return
	}
	m.reconnectAt = m.now + m.source.Duration(m.config.ReconnectInterval/2, m.config.ReconnectInterval)
}

// reconnect periodically pings a random absent member. The ping starts with the claim that the
// member is dead, so a member that was only partitioned refutes it, however long the partition
// lasted, and the ack carries its new incarnation. Members that left are pinged too, because two
// members that leave and return at the same time may each see the other as Left and would never
// talk again.
func (m *Machine) reconnect() {
	if m.now < m.reconnectAt {
		return
	}
	absent := m.members.absent
	if len(absent) == 0 {
		m.reconnectAt = never
		return
	}
	m.marks.Hit(marks.Reconnect)
	m.reconnectAt = m.now + m.config.ReconnectInterval
	m.send(absent[m.source.IntN(len(absent))], message{kind: ping})
}

// exchangeAfterReturn runs when this node learns that it was declared dead. If it also sees other
// members as suspect or absent, there was probably a partition, so it exchanges state with the
// member that sent the claim. The returning node starts the exchange, at most once per
// ReconnectInterval, because otherwise a thousand members might each start one with it.
func (m *Machine) exchangeAfterReturn(with slot) {
	if m.now < m.returnAt || len(m.members.absent)+len(m.suspicions.heap) == 0 {
		return
	}
	m.marks.Hit(marks.ExchangeAfterReturn)
	m.returnAt = m.now + m.config.ReconnectInterval
	m.sendState(with, state)
}
