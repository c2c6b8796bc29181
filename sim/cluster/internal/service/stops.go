package service

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file finds the outages in the state of the nodes, so that they show although no client writes.
// A shard is stopped while no member accepts writes, or while its primary waits for a commit.

// stops has the times in which one shard was stopped.
type stops struct {
	// server is the boot that has accepted writes last, or nil.
	server *facts.Node
	// since is when the current stop began, or sim.Never.
	since time.Duration
	// past has the earlier stops that were long enough for an outage.
	past []Span
}

// A hold is a time in which a primary refused or postponed writes for one reason.
type hold struct {
	Span
	node   string
	shard  topology.ShardID
	reason string
}

// watchedNode is what the meter has last seen of a node.
type watchedNode struct {
	isRunning bool
	// served is the shard for which it has accepted writes last, or nil.
	served    *stops
	committed uint64
	// hasWritten is set if a client has written in its latest event, and lastWrite is the position of
	// its log after the last such event.
	hasWritten bool
	lastWrite  uint64
	// hold is the current one. Its reason is empty if there is none.
	hold hold
}

// onBoot follows the writes of a node's clients. Its log may begin at other positions than before.
func (m *Meter) onBoot(n *facts.Node) {
	seen := &m.nodes[n.Index]
	seen.lastWrite = 0
	n.Applies.Subscribe(func(mutation *facts.Mutation) { seen.hasWritten = seen.hasWritten || mutation.Ordinal > 0 })
}

// Watch looks at a node after one of its events.
func (m *Meter) Watch(n *facts.Node) {
	if m.watch(n) { // its shard depends on it
		m.WatchAll()
	}
}

// WatchAll looks at all nodes, as is needed after a fault has begun or ended.
func (m *Meter) WatchAll() {
	for _, n := range m.run.Nodes {
		if n != nil {
			m.watch(n)
		}
	}
}

// watch reports whether the node has stopped or begun to run.
func (m *Meter) watch(n *facts.Node) (hasChanged bool) {
	seen, now := &m.nodes[n.Index], m.run.Now()
	wasRunning := seen.isRunning
	seen.isRunning = n.IsUp() && !n.Host.Paused()
	m.watchHold(n, seen)
	if seen.hasWritten {
		seen.lastWrite = n.DataLog().Last()
		seen.hasWritten = false
	}
	accepts := n.AcceptsWrites()
	if s := seen.served; s != nil && s.server.Index == n.Index && (!accepts || s != m.stops[n.Shard().ID]) {
		s.since = min(s.since, now)
		m.watchStoppedServer(n, seen)
	}
	if accepts {
		m.watchServer(n, seen)
	}
	return seen.isRunning != wasRunning
}

// watchServer looks at a node that accepts writes.
func (m *Meter) watchServer(n *facts.Node, seen *watchedNode) {
	s, now := m.stopsOf(n.Shard().ID), m.run.Now()
	log := n.DataLog()
	committed, waits := log.Committed(), log.Written() > 0
	hasCommitted := s.server == n && committed > seen.committed
	s.server = n
	seen.served = s
	seen.committed = committed
	if hasCommitted || !waits {
		m.endStop(s)
	}
	if waits {
		s.since = min(s.since, now)
	}
}

// watchStoppedServer divides a stop when a client's write commits during it. That write may have been
// executed just before a CLIENT PAUSE, or in a step that has ended one pause and begun the next.
func (m *Meter) watchStoppedServer(n *facts.Node, seen *watchedNode) {
	s, log := seen.served, n.DataLog()
	if s.server != n || !n.IsUp() || !n.IsPrimary() {
		return
	}
	committed := log.Committed()
	if seen.committed < min(committed, seen.lastWrite) {
		m.endStop(s)
		s.since = m.run.Now()
	}
	seen.committed = committed
}

func (m *Meter) endStop(s *stops) {
	if now := m.run.Now(); s.since != sim.Never && now-s.since >= m.shortestOutage {
		s.past = append(s.past, Span{s.since, now})
	}
	s.since = sim.Never
}

func (m *Meter) stopsOf(shard topology.ShardID) *stops {
	if m.stops[shard] == nil {
		m.stops[shard] = &stops{}
	}
	return m.stops[shard]
}

func (m *Meter) watchHold(n *facts.Node, seen *watchedNode) {
	reason := ""
	if n.IsUp() && n.IsPrimary() {
		reason = n.WhyNoWrites()
	}
	if reason == seen.hold.reason {
		return
	}
	if seen.hold.reason != "" {
		seen.hold.To = m.run.Now()
		m.holds = append(m.holds, seen.hold)
	}
	seen.hold = hold{Span: Span{m.run.Now(), sim.Never}, node: n.Name, shard: n.Shard().ID, reason: reason}
}

// stoppedShards returns the outages of each shard that has had slots. The time before a shard's first
// service counts only from started on.
func (m *Meter) stoppedShards(started time.Duration) (shards []shardOutages) {
	isListed := map[topology.ShardID]bool{}
	for _, c := range m.configurations {
		for _, shard := range c.state.Shards() {
			if !isListed[shard.ID] {
				isListed[shard.ID] = true
				shards = append(shards, m.outagesOfStops(shard.ID, started))
			}
		}
	}
	return shards
}

func (m *Meter) outagesOfStops(id topology.ShardID, started time.Duration) shardOutages {
	s, now := m.stopsOf(id), m.run.Now()
	found, spans := shardOutages{id: id, servedAt: now}, slices.Clone(s.past)
	if s.since != sim.Never {
		found.servedAt = s.since
		spans = append(spans, Span{s.since, now})
	}
	for _, span := range spans {
		if span.From == 0 {
			span.From = min(started, span.To)
		}
		for _, part := range m.withSlots(id, span) {
			if part.To-part.From >= m.shortestOutage {
				found.spans = append(found.spans, part)
			}
		}
	}
	return found
}

// withSlots returns the parts of a span in which a shard had slots.
func (m *Meter) withSlots(id topology.ShardID, span Span) (parts []Span) {
	for i, c := range m.configurations {
		part := Span{max(c.since, span.From), span.To}
		if i+1 < len(m.configurations) {
			part.To = min(part.To, m.configurations[i+1].since)
		}
		if part.From >= part.To || c.state.SlotsOf(id).Empty() {
			continue
		}
		if last := len(parts) - 1; last >= 0 && parts[last].To == part.From {
			parts[last].To = part.To
		} else {
			parts = append(parts, part)
		}
	}
	return parts
}
