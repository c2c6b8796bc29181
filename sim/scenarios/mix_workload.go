package scenarios

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/cluster"
)

// drawClients draws the clients: their initial slot caches, how they follow redirects, and whether
// they pipeline.
func (m *mix) drawClients() {
	source, count := m.stream("clients"), m.clients
	if count == 0 {
		count = 2 + source.IntN(9)
	}
	starts := []cluster.CacheStart{cluster.CacheEmpty, cluster.CacheRight, cluster.CacheWrong}
	styles, styling := []cluster.Style{cluster.StyleRedisCLI, cluster.StyleNaive}, m.stream("styles")
	m.config.Clients = nil
	for range count {
		client := cluster.ClientConfig{Depth: 1, Cache: oneOf(source, starts...)}
		if styling.Chance(250_000) {
			client.Style = oneOf(styling, styles...)
		}
		maybeSet(source, 300_000, &client.Depth, 2, 16)
		m.config.Clients = append(m.config.Clients, client)
	}
}

// drawWorkload draws the families of commands, and their weights.
func (m *mix) drawWorkload() {
	m.workload = cluster.DrawWorkload(m.stream("workload"))
	m.drawBursts()
	// The workload's small values are then copied in parts, and count as large.
	if source := m.stream("scale"); source.Chance(400_000) {
		m.shrinkThresholds(source)
	}
	m.drawExtras()
	if source := m.stream("changed settings"); m.keepsLog() && source.Chance(m.risky(300_000)) {
		m.workload.Weights[cluster.FamilySettings] = 1 + source.IntN(5)
	}
	// These policies need many keys with a TTL, and room for the others.
	if strings.HasPrefix(m.config.Eviction, "volatile-") {
		m.config.MaxMemory *= 4
		m.workload.Crowd, m.workload.Cache = max(m.workload.Crowd, 300), true
		m.workload.Weights[cluster.FamilyCrowd] += 200
	}
}

// drawBursts draws whether clients send many commands at one instant. Bursts fill and overflow a
// node's batch of commands, and test the state that one command leaves for the next.
func (m *mix) drawBursts() {
	source := m.stream("bursts")
	if source.Chance(500_000) {
		return
	}
	m.workload.Burst = 2 + source.IntN(oneOf(source, 4, 16, 100))
	for i := range m.config.Clients {
		if source.Chance(500_000) { // the other clients send one at a time
			m.config.Clients[i].Depth = 1 + m.workload.Burst
		}
	}
}

// drawExtras draws the workload's further command families, and how clients call scripts.
func (m *mix) drawExtras() {
	source, extras := m.stream("extras"), &m.workload.Extras
	for _, weight := range []*int{&extras.Rearrange, &extras.FieldExpiry, &extras.ReplicaReads, &extras.Keyless} {
		maybeSet(source, 500_000, weight, 2, 16)
	}
	// A copy in parts takes milliseconds, so only frequent changes to a collection hit one.
	if m.config.Scale > 0 && source.Chance(400_000) {
		extras.Rearrange, m.workload.Tags, m.config.Scale = 100+source.IntN(300), 1, min(m.config.Scale, 35+source.IntN(5))
		m.config.RecordBytes = min(m.config.RecordBytes, 100)
	}
	maybeSet(source, 300_000, &extras.LargeMessages, 1, 5)
	source = m.stream("newer commands") // of Redis 8 and Valkey 9
	for _, weight := range []*int{&extras.Conditional, &extras.References} {
		maybeSet(source, 400_000, weight, 5, 45)
	}
	for _, share := range []*int{&m.config.Functions, &m.config.UndeclaredKeys} {
		maybeSet(source, 300_000, share, 10_000, 310_000)
	}
}

// drawComposed gives most runs, and all in standalone mode, operations from the command table's
// grammar. They are at least a fifth of such a run's operations, and some have observers.
func (m *mix) drawComposed() {
	source, w := m.stream("composed"), &m.workload
	if source.Chance(300_000) && m.config.Databases == 0 {
		return
	}
	others := w.Extras.Rearrange + w.Extras.Conditional + w.Extras.References
	for _, weight := range w.Weights {
		others += weight
	}
	w.Extras.Composed = max(w.Extras.Composed, 1+others/(1+source.IntN(4)))
	w.Extras.Observers = oneOf(source, 100_000, 300_000, 900_000)
	w.Extras.Notifications = source.Chance(300_000)
	// These runs are few, and spend little on the cluster, so they get many more such operations.
	if m.config.Databases > 0 || m.focus == onQuiet {
		w.Extras.Composed *= 3
		w.Extras.Databases *= 3
		w.Weights[cluster.FamilyChannels] += 10
		w.Pause /= 2
	}
	// Time passes, and the node's state changes, between the commands of a slow operation.
	if m.config.ScriptPause == 0 && m.focus != onQuiet && source.Chance(500_000) {
		m.config.ScriptPause = source.Duration(time.Millisecond, 5*time.Millisecond)
	}
}
