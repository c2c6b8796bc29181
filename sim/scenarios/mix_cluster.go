package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawSettings draws the settings that all nodes and links share.
func (m *mix) drawSettings() {
	config, source := &m.config, m.stream("settings")
	config.FullCoverage = source.Chance(500_000)
	config.AllowReadsWhenDown = source.Chance(300_000)
	maybeSet(source, 300_000, &config.ReplyBurst, 1, 200)
	maybeSet(source, 300_000, &config.QueryBuffer, 4_000, 16_000)
	// Idle streams close while the peer still uses them.
	maybeSet(source, 300_000, &config.StreamIdle, 100*time.Millisecond, 5*time.Second)
	// The logs have many small files.
	maybeSet(source, 500_000, &config.LogSegment, 1, 8_000)
	drawUpgrade(&config.Upgrade, source)
	maybeSet(m.stream("scripts"), 300_000, &config.Scripts, 0, 500_000)
	config.Sealed = m.stream("secret").Chance(100_000)
	m.drawBounds(m.stream("bounds"))
	drawDurability(m.builder, m.side)
	if source := m.stream("dumps"); !m.keepsLog() && source.Chance(800_000) {
		config.SavePoint = oneOf[int64](source, 1, 1, 2, 3600)
	}
	maybeSet(m.stream("handovers"), 900_000, &config.ShutdownTimeout, 1, 3)
	maybeSet(m.stream("expiry"), 400_000, &config.ExpiryInterval, 100*time.Millisecond, 5*time.Second)
	m.drawStaleMessages()
	config.Network.Latency = source.Duration(20*time.Microsecond, 2*time.Millisecond)
	config.Network.Jitter = source.Duration(0, 2*time.Millisecond)
	// a primary batches for nearby replicas
	if m.stream("rack").Chance(150_000) {
		config.Network.Latency, config.Network.Jitter = config.Network.Latency/20+20*time.Microsecond, config.Network.Jitter/40
	}
	if source.Chance(500_000) { // aggressive timeouts raise more suspicions, most of them false
		config.Gossip.ProbeInterval = source.Duration(200*time.Millisecond, time.Second)
		config.Gossip.ProbeTimeout = config.Gossip.ProbeInterval / 2
		config.Gossip.Alpha = 2 + source.IntN(4)
		config.Gossip.Beta = 1 + source.IntN(6)
	}
	if source.Chance(200_000) {
		config.Gossip.LHAProbe, config.Gossip.LHASuspicion, config.Gossip.Buddy = false, false, false
	}
	if source.Chance(300_000) { // updates that do not fit must wait for the next datagram
		config.Gossip.MaxPayload = 150 + source.IntN(oneOf(source, 1, 100))
	}
	if source.Chance(100_000) {
		config.Gossip.MaxRelays = 1
	}
}

// drawDurability draws the fsync policy and the thresholds for rewriting the data log.
func drawDurability(s *builder, side side) {
	const off, always, everysec, never = cluster.FsyncOff, cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever
	source, policies := s.stream("durability"), []string{off, always, always, everysec, everysec, never, always}
	switch side {
	case inside:
		policies = []string{always}
	case outside:
		policies = append(policies, off, off, everysec, everysec, never)
	}
	s.config.AppendFsync = oneOf(source, policies...)
	s.drawRewriting(source)
}

// drawBounds draws small limits for key tables, memory and log segments, and the number of zones.
func (m *mix) drawBounds(source *random.Stream) {
	config := &m.config
	maybeSet(source, 400_000, &config.Zones, 1, 4)
	maybeSet(source, 500_000, &config.TableHomes, 1, 4)
	// Each record takes one or two files.
	maybeSet(source, 200_000, &config.LogSegment, 1, 300)
	if source.Chance(m.risky(200_000)) {
		config.MaxMemory, config.Eviction = source.Between(300, 1_000)<<source.IntN(5), oneOf(source, evictionPolicies...)
	}
	// A few hundred keys trigger compaction.
	maybeSet(source, 500_000, &config.ChunkUnits, 256, 512)
	// One client's reads evict the keys tracked for others.
	maybeSet(source, 250_000, &config.TrackedKeys, 1, 6)
	config.SmallCollections = m.stream("collections").Chance(500_000)
}

// drawSlotMetrics makes the nodes of some runs count the load of each slot.
func (m *mix) drawSlotMetrics() {
	if !m.stream("slot metrics").Chance(150_000) {
		return
	}
	for i := range m.config.Nodes {
		node := &m.config.Nodes[i]
		node.Settings = append(node.Settings, "cluster-slot-stats-enabled=yes")
	}
}

// drawNotices makes most clients of some runs ask for notices of failovers and migrations.
func (m *mix) drawNotices() {
	source := m.stream("notices")
	if !source.Chance(400_000) {
		return
	}
	for i := range m.config.Clients {
		m.config.Clients[i].Notices = source.Chance(700_000)
	}
}

// drawUpgrade draws the settings that change in an upgrade.
func drawUpgrade(upgrade *cluster.Upgrade, source *random.Stream) {
	maybeSet(source, 500_000, &upgrade.ReplyBurst, 1, 2000)
	maybeSet(source, 500_000, &upgrade.QueryBuffer, 4_000, 16_000)
	maybeSet(source, 500_000, &upgrade.StreamIdle, 100*time.Millisecond, 20*time.Second)
	maybeSet(source, 500_000, &upgrade.LogSegment, 1, 8_000)
	maybeSet(source, 500_000, &upgrade.ProbeInterval, 200*time.Millisecond, 2*time.Second)
	maybeSet(source, 500_000, &upgrade.MaxPayload, 150, 1150)
}

// drawStaleMessages draws how often nodes miss a message or receive an old one again, and how often
// clients go to the target of an open slot without having been sent there.
func (m *mix) drawStaleMessages() {
	source := m.stream("stale messages")
	maybeSet(source, 400_000, &m.config.RepeatedFrames, 5_000, 50_000)
	maybeSet(source, 500_000, &m.config.Askers, 0, 500_000)
	maybeSet(source, 250_000, &m.config.LostFrames, 2_000, 32_000)
}

// drawNodes draws the nodes with their clocks, disks and shares of the slots.
func (m *mix) drawNodes() {
	source := m.stream("nodes")
	nodes := m.options.Nodes
	switch {
	case nodes > 0:
	case m.focus != unfocused && m.drawsReplicas():
		nodes = 4 + source.IntN(2) + onlyIf(m.focus == onReplication || m.focus == onRestarts, source.IntN(2))
	case m.focus != unfocused:
		nodes = 3
	case m.drawsReplicas():
		nodes = 4 + source.IntN(4)
	case m.dense:
		nodes = 3 + source.IntN(3)
	default:
		nodes = 3 + source.IntN(6)
	}
	m.config.Nodes = nil
	for i := range nodes {
		node := cluster.NodeConfig{
			ClockOffset: source.Duration(0, time.Hour),
			ClockDrift:  source.Between(-200, 200),
			WallOffset:  source.Duration(-20*time.Millisecond, 20*time.Millisecond),
			DiskLatency: source.Duration(50*time.Microsecond, 5*time.Millisecond),
		}
		if i == 0 || source.Chance(700_000) {
			node.Share = 1 + source.IntN(4)
		}
		if source.Chance(100_000) { // messages must wait until the boot record is durable
			slow := source.Duration(50*time.Millisecond, 500*time.Millisecond)
			// Otherwise clients could not finish their operations.
			if node.Share == 0 || m.config.AppendFsync != cluster.FsyncAlways {
				node.DiskLatency = slow
			}
		}
		m.config.Nodes = append(m.config.Nodes, node)
	}
}

// drawsReplicas reports whether a swarm run has replicas. Most have, as most clusters do.
func (m *mix) drawsReplicas() bool {
	share := 500_000
	switch {
	case m.focus == onReplication || m.focus == onRestarts:
		share = random.Million
	case m.focus != unfocused:
		share = 750_000
	case m.dense:
		share = 880_000
	}
	return m.stream("replicated").Chance(share)
}

// drawReplicas arranges the nodes in shards with replicas in most runs. The shards usually get
// their replicas in turn. Otherwise some have several and others none.
func (m *mix) drawReplicas() {
	nodes, source := m.config.Nodes, m.stream("replicas")
	if !m.drawsReplicas() || len(nodes) < 2 {
		return
	}
	shards := len(nodes) / 2
	if m.focus == onReplication {
		shards = min(shards, 2)
	}
	if shards > 2 {
		shards = 2 + source.IntN(shards-1)
	}
	uneven := source.Chance(200_000)
	for i := range nodes {
		switch nodes[i].Share = 0; {
		case i < shards:
			nodes[i].Share = 1 + source.IntN(4)
		case i >= 2*shards && source.Chance(150_000): // a spare
		case uneven:
			nodes[i].Follows = 1 + source.IntN(shards)
		default:
			nodes[i].Follows = 1 + i%shards
		}
	}
}

// drawReplicationSettings draws what reads and writes wait for, and gives the members of a shard
// different fsync policies in some runs.
func (m *mix) drawReplicationSettings() {
	m.config.ShareClocks = m.stream("shared clocks").Chance(500_000)
	if !m.replicated() {
		return
	}
	source := m.stream("replication settings")
	m.config.ShareOffsets = m.stream("offsets").Chance(500_000)
	m.config.QuorumReads = source.Chance(200_000)
	m.config.Async = m.stream("async").Chance(m.risky(150_000))
	if lag := m.stream("lag timeout"); lag.Chance(300_000) {
		setLagTimeout(&m.config, oneOf(lag, 2*time.Millisecond, 20*time.Millisecond, 100*time.Millisecond))
	}
	if source.Chance(m.risky(250_000)) {
		for i := range m.config.Nodes {
			m.config.Nodes[i].AppendFsync = oneOf(source,
				cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever, cluster.FsyncOff)
			// clients can turn on only a log that the node began with
			if m.config.Nodes[i].AppendFsync == cluster.FsyncOff && m.workload.Weights[cluster.FamilySettings] > 0 {
				m.config.Nodes[i].AppendFsync = cluster.FsyncNever
			}
		}
	}
}

// drawStandalone puts some of the runs that migrate no slots into standalone mode, with a primary
// and two or three replicas.
func (m *mix) drawStandalone() {
	source := m.stream("standalone")
	if m.focus == unfocused || m.focus.migrates() || !m.replicated() || !source.Chance(350_000) {
		return
	}
	m.config.Databases = oneOf(source, 6, 16)
	if m.options.Nodes == 0 {
		m.config.Nodes = m.config.Nodes[:oneOf(source, 3, 3, 4)]
	}
	followFirstNode(m.config.Nodes)
}

// adaptToStandalone removes what standalone mode lacks from the clients and operators that were
// drawn, and adds the commands on databases and on keys of any slot.
func (m *mix) adaptToStandalone() {
	if m.config.Databases == 0 {
		return
	}
	config, w, source := &m.config, &m.workload, m.stream("databases")
	config.QueryBuffer, config.Upgrade.QueryBuffer = 0, 0 // the transactions on databases are long
	ports := m.stream("primary port")
	for i := range config.Clients {
		config.Clients[i].Style, config.Clients[i].PrimaryPort = cluster.StyleGoRedis, ports.Chance(500_000)
	}
	w.Extras.Databases, w.Weights[cluster.FamilyPurge] = 3+source.IntN(20), 0
	w.Strings = max(w.Strings, 2)
	w.Weights[cluster.FamilyCrossSlot] += source.IntN(10)
	w.Weights[cluster.FamilySeveralSlots] += source.IntN(10)
	m.plan.Inputs = slices.DeleteFunc(m.plan.Inputs, func(in sim.Input) bool {
		return hasWord(in, "SETSLOT", "ADDSLOTS", "DELSLOTS", "MIGRATESLOTS", "MIGRATION", "CANCELSLOTMIGRATIONS", "MOVEKEYS")
	})
	// With so few nodes, a wipe after a removal could take the majority of the voters.
	if at := slices.IndexFunc(m.plan.Inputs, func(in sim.Input) bool { return hasWord(in, "wipe") }); at >= 0 {
		wiper := m.plan.Inputs[at].Host
		m.plan.Inputs = slices.DeleteFunc(m.plan.Inputs, func(in sim.Input) bool {
			return in.Host != wiper && hasWord(in, "RESET", "FORGET")
		})
	}
}

// hasWord reports whether an input has one of the words.
func hasWord(in sim.Input, words ...string) bool {
	return slices.ContainsFunc(in.Args, func(arg string) bool { return slices.Contains(words, arg) })
}

// compress turns the settings, clients and workload that were drawn into those of a dense run.
func compress(s *builder, focus focus) {
	config, source := &s.config, s.stream("compressed")
	config.Lease = s.scale(source.Duration(750*time.Millisecond, 1500*time.Millisecond)).Round(time.Millisecond)
	config.NodeTimeout, config.ElectionTimeout = s.scale(6*time.Second), s.scale(1500*time.Millisecond)
	// failover does not depend on gossip, which would cost a tenth of the time
	if focus == unfocused || focus == onRestarts {
		config.Gossip = config.Gossip.Scaled(1, int64(s.speed))
		config.Upgrade.ProbeInterval = s.scale(config.Upgrade.ProbeInterval)
	}
	config.ExpiryInterval = s.scale(config.ExpiryInterval)
	config.HastyProposals = s.stream("hasty").Chance(600_000)
	// With full coverage, one shard's outage would keep clients away from the others.
	config.FullCoverage = config.FullCoverage && source.Chance(300_000)
	for i := range config.Nodes {
		config.Nodes[i].DiskLatency = min(config.Nodes[i].DiskLatency, 20*time.Millisecond)
	}
	maybeSet(source, 300_000, &config.Heirs, 0, 200_000)
	maybeSet(source, 200_000, &config.Hesitations, 0, 300_000)
	config.Clients = config.Clients[:min(len(config.Clients), 3+source.IntN(4))]
	for i := range config.Clients {
		// These find a new primary while the others still wait at the old one.
		if source.Chance(600_000) {
			config.Clients[i].Timeout = source.Duration(config.Lease/2, 4*config.Lease).Round(time.Millisecond)
		}
	}
	w := &s.workload
	w.Strings, w.Counters, w.Tags = min(w.Strings, 1+source.IntN(4)), min(w.Counters, 2), min(w.Tags, 2)
	if !w.Cache {
		w.Crowd, w.Weights[cluster.FamilyCrowd] = min(w.Crowd, 10+w.Crowd/10), min(w.Weights[cluster.FamilyCrowd], 60)
	}
	w.Burst = min(w.Burst, 20)
	w.Pause = time.Duration(len(config.Clients)) * source.Duration(4*time.Millisecond, 12*time.Millisecond)
	if source.Chance(300_000) {
		w.Readers = 1
	}
}

// concentrate adapts the settings and the workload to the focus.
func (m *mix) concentrate() {
	if m.focus == unfocused {
		return
	}
	e, w := m.newEpisode("concentrated"), &m.workload
	w.Weights[cluster.FamilyProposal] = 0
	if m.focus.migrates() { // most commands use the migrating slots
		w.Strings, w.Counters = 1, 1
		w.Weights[cluster.FamilyMulti] += 30
		w.Weights[cluster.FamilyCollections] += e.source.IntN(20)
	} else if e.source.Chance(600_000) { // steps and syncs have many parts
		m.config.Scripts, m.config.ScriptPause = max(m.config.Scripts, 300_000), e.between(time.Millisecond, 10*time.Millisecond)
		m.config.RecordBytes = 50 << e.source.IntN(3)
		w.Crowd, w.Weights[cluster.FamilyCrowd] = max(w.Crowd, 50), max(w.Weights[cluster.FamilyCrowd], 20)
		w.Weights[cluster.FamilyMulti] += 10
		w.Weights[cluster.FamilyRename] += 10
	}
	if (m.focus == onDataLog || m.focus == onRestarts) && !m.keepsLog() {
		m.config.AppendFsync, m.config.SavePoint = oneOf(e.source, cluster.FsyncAlways, cluster.FsyncEverySecond), 0
	}
	switch m.focus {
	case onKeyByKey:
		if e.source.Chance(600_000) { // only these make the target ask about any key
			m.config.Askers = max(m.config.Askers, 100_000+e.source.IntN(300_000))
		}
		if e.source.Chance(400_000) { // commands arrive while a key's removal is not durable
			diskLatencies(5*time.Millisecond, 20*time.Millisecond)(e)
		}
	case onRestarts:
		m.config.Gossip.Alpha, m.config.Gossip.Beta = 2, 1+e.source.IntN(2)
	case onQuiet: // large messages go to other nodes in parts
		m.shrinkThresholds(e.source)
		m.config.LostFrames, w.Extras.LargeMessages, w.Extras.ReplicaReads = 0, 30, 10
		e.when(100*time.Millisecond).ask("client-1", "listen", "4", "SUBSCRIBE", "news0")
	}
}

// boundCosts removes what would keep clients from finishing their operations.
func (m *mix) boundCosts() {
	if !m.operated {
		m.workload.Weights[cluster.FamilyProposal] = 0 // the configuration never changes
	}
	if m.config.QueryBuffer+m.config.Upgrade.QueryBuffer > 0 {
		m.workload.Largest = 2<<10 + 1 // a larger value would close its connection
	}
	// A slow disk blocks clients if they or operators can switch a node to appendfsync always, or
	// if writes wait for the replicas' disks.
	if m.workload.Weights[cluster.FamilySettings] == 0 && !m.replicated() && !m.operated {
		return
	}
	for i := range m.config.Nodes {
		if node := &m.config.Nodes[i]; node.Share > 0 || node.Follows > 0 || m.operated {
			node.DiskLatency = min(node.DiskLatency, 20*time.Millisecond)
		}
	}
}
