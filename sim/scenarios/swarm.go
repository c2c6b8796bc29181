package scenarios

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// swarm draws everything from the seed: the cluster's size, settings, clocks and disks, the kinds
// and frequency of faults, and the workload. Each seed disables many features, so that rare
// behaviour is not drowned out by the rest (Groce et al., "Swarm testing", ISSTA 2012).
var swarm = clusterScenario("swarm", "draws its own mix of cluster, faults and operations from the seed",
	defaults{},
	func(s *builder) {
		if drawsLifetime(s.options) {
			*s = *newBuilder(lifetime.Name, s.options, defaults{clients: 2, duration: shortLifetime})
			s.drawLifetime()
			return
		}
		if drawsDrills(s.options) {
			*s = *newBuilder(drills.Name, s.options, defaults{clients: 2})
			s.drawDrills()
			return
		}
		if drawsTrial(s.options) {
			*s = *newBuilder(trials.Name, s.options, defaults{clients: 3})
			s.drawTrial()
			return
		}
		s.withOperators, s.config.DropBacklog, s.config.Exercises = true, true, true
		s.side = drawSide(s.options.Seed)
		s.drawLength()
		drawSwarm(s, 0)
		s.drawHeldFaults()
	})

// drawSwarm draws a swarm run. If clients is 0, it also draws the number of clients.
func drawSwarm(s *builder, clients int) {
	s.drawSettings()
	s.drawNodes()
	replicated := s.drawReplicas()
	s.drawStandalone()
	s.drawClients(clients)
	s.workload = cluster.DrawWorkload(random.Derive(s.options.Seed, "workload"))
	s.drawBursts()
	s.drawScale()
	s.drawExtras()
	s.drawNewerCommands()
	s.drawStaleMessages()
	if source := random.Derive(s.options.Seed, "changed settings"); keepsLog(s.config.AppendFsync) && source.Chance(s.risky(300_000)) {
		s.workload.Weights[cluster.FamilySettings] = 1 + source.IntN(5)
	}
	// These policies need many keys with a TTL, and room for the others.
	if strings.HasPrefix(s.config.Eviction, "volatile-") {
		s.config.MaxMemory *= 4
		s.workload.Crowd, s.workload.Cache = max(s.workload.Crowd, 300), true
		s.workload.Weights[cluster.FamilyCrowd] += 200
	}
	if source := random.Derive(s.options.Seed, "expiry"); source.Chance(400_000) {
		s.config.ExpiryInterval = source.Duration(100*time.Millisecond, 5*time.Second)
	}
	if s.dense() {
		s.compress()
	}
	s.drawRareStates()
	s.drawClockSkew()
	if replicated {
		s.drawReplicationSettings()
	}
	switch {
	case s.focus != unfocused:
		s.drawFocusedOperators()
	case s.withOperators && (random.Derive(s.options.Seed, "changes").Chance(950_000) || s.dense()):
		s.drawOperators()
	}
	s.drawPlacement()
	s.drawHandovers()
	s.drawLabelSwitch()
	s.adaptToStandalone()
	s.drawComposed()
	s.drawMemoryChanges()
	s.drawDumps()
	s.boundDisks(replicated)
	if source := random.Derive(s.options.Seed, "disk size"); keepsLog(s.config.AppendFsync) && source.Chance(100_000) {
		s.config.DiskSize = 16 << 10 << source.IntN(6)
		s.config.LogSegment = s.config.DiskSize / 64
	}
	if s.config.Operators == 0 {
		s.workload.Weights[cluster.FamilyProposal] = 0 // the configuration never changes
	}
	if s.config.QueryBuffer+s.config.Upgrade.QueryBuffer > 0 {
		s.workload.Largest = 2<<10 + 1 // a larger value would close its connection
	}
	if s.dense() {
		s.drawDenseFaults()
	} else {
		s.drawFaults(swarmFaults, sim.FaultTargets{
			Hosts: append(s.config.NodeNames(), s.config.ClientNames()...), From: time.Second, Until: s.options.Duration, Allow: s.allows,
		})
	}
	s.drawAddressReuse()
	if replicated {
		s.drawStallingDisk()
		s.drawAbsences()
	}
	s.drawSnapshots()
	s.config.ShareOffsets = replicated && random.Derive(s.options.Seed, "offsets").Chance(500_000)
	if s.config.Operators > 0 || s.focus != unfocused {
		s.drawAims()
	}
	s.drawAimedFlushes()
}

// drawHeldFaults checks in most runs with replicas that the shards serve while the last faults go
// on. Half of those runs end with a partition that is partial, or cuts only one direction.
func (s *builder) drawHeldFaults() {
	source, nodes := random.Derive(s.options.Seed, "held faults"), s.config.NodeNames()
	if !s.replicated() || s.focus == onQuiet || !source.Chance(800_000) {
		return
	}
	s.config.HoldFaults = true
	if source.Chance(500_000) {
		return
	}
	source.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	f := sim.Fault{
		At:    s.options.Duration - source.Duration(1, s.options.Duration/20),
		Kind:  oneOf(source, sim.FaultPartition, sim.FaultPartitionOneWay),
		Hosts: nodes[:1], Peers: nodes[1:oneOf(source, len(nodes), 2+source.IntN(len(nodes)-1))],
	}
	if source.Chance(500_000) {
		f.Hosts, f.Peers = f.Peers, f.Hosts
	}
	s.fault(f)
}

// drawAddressReuse makes a node take over another's address in a few runs, so that it receives the
// other's messages.
func (s *builder) drawAddressReuse() {
	source, nodes := random.Derive(s.options.Seed, "reused address"), s.config.NodeNames()
	if !source.Chance(40_000) || len(nodes) < 3 || s.focus == onQuiet {
		return
	}
	first := 1 + source.IntN(len(nodes)-2)
	one, other := nodes[first], nodes[first+1]
	// The second move frees the first address, and the third takes it.
	const address = 10
	at, later := source.Duration(0, s.options.Duration/3), source.Duration(s.options.Duration/2, s.options.Duration)
	s.fault(sim.Fault{At: at, Kind: sim.FaultMove, Hosts: []string{one}, Amount: address, For: time.Millisecond})
	s.fault(sim.Fault{At: later, Kind: sim.FaultMove, Hosts: []string{one}, For: s.scale(time.Second)})
	s.fault(sim.Fault{At: later, Kind: sim.FaultMove, Hosts: []string{other}, Amount: address, For: time.Millisecond})
}

// drawStallingDisk gives one node a disk that stalls again and again, as a throttled volume does.
// A blocked write stops the event loop and the busy signal, so it is a pause. A blocked sync stops
// only the log.
func (s *builder) drawStallingDisk() {
	source, nodes := random.Derive(s.options.Seed, "stalling disk"), s.config.NodeNames()
	if !source.Chance(150_000) || s.focus == onQuiet {
		return
	}
	node := source.IntN(len(nodes))
	f := sim.Fault{Kind: sim.FaultPause, Hosts: []string{nodes[node]}, For: s.scale(source.Duration(1200*time.Millisecond, 4*time.Second))}
	if latency := s.config.Nodes[node].DiskLatency; latency > 0 && source.Chance(400_000) {
		f.Kind, f.Amount = sim.FaultDiskSlow, min(max(int64(f.For/latency), 2), 1_000)
	}
	period := f.For + s.scale(source.Duration(200*time.Millisecond, 2*time.Second))
	f.At = source.Duration(0, s.options.Duration/2)
	for stalls := 2 + source.IntN(4); stalls > 0 && f.At+f.For < s.options.Duration; stalls-- {
		s.fault(f)
		f.At += period
	}
}

// allows reports whether the cluster must tolerate a fault. Node 1 keeps its address, so that the
// others can find each other. A node notices a suspension from its wall clock, so that clock must
// not jump at the same time.
func (s *builder) allows(f sim.Fault, overlapping []sim.Fault) bool {
	if slices.ContainsFunc(overlapping, func(other sim.Fault) bool {
		kinds := []sim.FaultKind{f.Kind, other.Kind}
		return slices.Contains(kinds, sim.FaultSuspend) && slices.Contains(kinds, sim.FaultWallJump)
	}) {
		return false
	}
	// overlapping lacks the jumps of drawClockSkew
	if f.Kind == sim.FaultSuspend && slices.ContainsFunc(s.plan.Faults, func(jump sim.Fault) bool {
		return jump.Kind == sim.FaultWallJump && jump.At <= f.At+f.For && f.At <= jump.At+jump.For && slices.Contains(f.Hosts, jump.Hosts[0])
	}) {
		return false
	}
	return s.config.Tolerates(f) && (f.Kind != sim.FaultMove || !slices.Contains(f.Hosts, s.config.NodeNames()[0]))
}

// drawDurability draws the fsync policy and the thresholds for rewriting the data log.
func (s *builder) drawDurability() {
	config, source := &s.config, random.Derive(s.options.Seed, "durability")
	policies := []string{
		cluster.FsyncOff, cluster.FsyncAlways, cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever, cluster.FsyncAlways,
	}
	switch s.side {
	case inside:
		policies = []string{cluster.FsyncAlways}
	case outside:
		policies = append(policies,
			cluster.FsyncOff, cluster.FsyncOff, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever)
	}
	config.AppendFsync = policies[source.IntN(len(policies))]
	s.drawRewriting(source)
}

// keepsLog reports whether nodes with this fsync policy start with a data log.
func keepsLog(policy string) bool { return policy != "" && policy != cluster.FsyncOff }

// drawRewriting draws the thresholds for rewriting the data log. Most seeds rewrite often.
func (s *builder) drawRewriting(source *random.Stream) {
	if source.Chance(700_000) {
		s.config.RewriteMinSize = 500 << source.IntN(8)
		s.config.RewritePercentage = source.Between(10, 100)
	}
	if source.Chance(600_000) {
		s.config.RecordBytes = 50 << source.IntN(8)
	}
}

// swarmFaults holds the faults that every cluster must tolerate, and the nodes' buggify points.
var swarmFaults = append(sim.DefaultFaultMix(), addressChanges, slowSteps, suspensions, sim.PointClass(points.Names()...))

// slowSteps are steps that outlast the lease, the grace, and sometimes the node timeout.
var slowSteps = sim.FaultClass{
	Kind: sim.FaultBusy, On: 400_000, Every: 10 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second,
}

// suspensions stop a machine together with its monotonic clock.
var suspensions = sim.FaultClass{
	Kind: sim.FaultSuspend, On: 300_000, Every: 15 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second,
}

// drawSettings draws the settings that all nodes and links share.
func (s *builder) drawSettings() {
	config, source := &s.config, random.Derive(s.options.Seed, "settings")
	config.FullCoverage = source.Chance(500_000)
	config.AllowReadsWhenDown = source.Chance(300_000)
	if source.Chance(300_000) {
		config.ReplyBurst = 1 + source.IntN(200)
	}
	if source.Chance(300_000) {
		config.QueryBuffer = 4_000 + source.IntN(12_000)
	}
	if source.Chance(300_000) { // idle streams close while the peer still uses them
		config.StreamIdle = source.Duration(100*time.Millisecond, 5*time.Second)
	}
	if source.Chance(500_000) { // many small files
		config.LogSegment = source.Between(1, 8_000)
	}
	s.drawUpgrade(source)
	if source := random.Derive(s.options.Seed, "scripts"); source.Chance(300_000) {
		config.Scripts = source.IntN(500_000)
	}
	config.Sealed = random.Derive(s.options.Seed, "secret").Chance(100_000)
	s.drawBounds(random.Derive(s.options.Seed, "bounds"))
	s.drawDurability()
	config.Network.Latency = source.Duration(20*time.Microsecond, 2*time.Millisecond)
	config.Network.Jitter = source.Duration(0, 2*time.Millisecond)
	// a primary batches for nearby replicas
	if random.Derive(s.options.Seed, "rack").Chance(150_000) {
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

// drawBounds draws small limits for key tables, memory and log segments, and the number of zones.
func (s *builder) drawBounds(source *random.Stream) {
	config := &s.config
	if source.Chance(400_000) {
		config.Zones = 1 + source.IntN(4)
	}
	if source.Chance(500_000) {
		config.TableHomes = 1 + source.IntN(4)
	}
	if source.Chance(200_000) { // one or two files per record
		config.LogSegment = source.Between(1, 300)
	}
	if source.Chance(s.risky(200_000)) {
		policies := []string{
			"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
			"allkeys-lrm", "volatile-lrm",
		}
		config.MaxMemory, config.Eviction = source.Between(300, 1_000)<<source.IntN(5), policies[source.IntN(len(policies))]
	}
	if source.Chance(500_000) { // a few hundred keys trigger compaction
		config.ChunkUnits = 256 + source.IntN(256)
	}
	if source.Chance(250_000) { // one client's reads evict the keys tracked for others
		config.TrackedKeys = source.Between(1, 6)
	}
	config.SmallCollections = random.Derive(s.options.Seed, "collections").Chance(500_000)
}

// drawUpgrade draws the settings that change in an upgrade.
func (s *builder) drawUpgrade(source *random.Stream) {
	upgrade := &s.config.Upgrade
	if source.Chance(500_000) {
		upgrade.ReplyBurst = 1 + source.IntN(2000)
	}
	if source.Chance(500_000) {
		upgrade.QueryBuffer = 4_000 + source.IntN(12_000)
	}
	if source.Chance(500_000) {
		upgrade.StreamIdle = source.Duration(100*time.Millisecond, 20*time.Second)
	}
	if source.Chance(500_000) {
		upgrade.LogSegment = source.Between(1, 8_000)
	}
	if source.Chance(500_000) {
		upgrade.ProbeInterval = source.Duration(200*time.Millisecond, 2*time.Second)
	}
	if source.Chance(500_000) {
		upgrade.MaxPayload = 150 + source.IntN(1000)
	}
}

// drawNodes draws the nodes with their clocks, disks and shares of the slots.
func (s *builder) drawNodes() {
	source := random.Derive(s.options.Seed, "nodes")
	nodes := s.options.Nodes
	switch {
	case nodes > 0:
	case s.focus != unfocused && s.drawsReplicas():
		nodes = 4 + source.IntN(2) + onlyIf(s.focus == onReplication || s.focus == onRestarts, source.IntN(2))
	case s.focus != unfocused:
		nodes = 3
	case s.drawsReplicas():
		nodes = 4 + source.IntN(4)
	case s.dense():
		nodes = 3 + source.IntN(3)
	default:
		nodes = 3 + source.IntN(6)
	}
	s.config.Nodes = nil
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
			if node.Share == 0 || s.config.AppendFsync != cluster.FsyncAlways {
				node.DiskLatency = slow
			}
		}
		s.config.Nodes = append(s.config.Nodes, node)
	}
}

// boundDisks limits disk latency where it would block clients for the whole run. That can happen if
// clients or operators can switch a node to appendfsync always, or if writes wait for the replicas'
// disks.
func (s *builder) boundDisks(replicated bool) {
	if s.workload.Weights[cluster.FamilySettings] == 0 && !replicated && s.config.Operators == 0 {
		return
	}
	for i := range s.config.Nodes {
		if node := &s.config.Nodes[i]; node.Share > 0 || node.Follows > 0 || s.config.Operators > 0 {
			node.DiskLatency = min(node.DiskLatency, 20*time.Millisecond)
		}
	}
}

// drawClients draws the clients: their initial slot caches, how they follow redirects, and whether
// they pipeline.
func (s *builder) drawClients(count int) {
	source := random.Derive(s.options.Seed, "clients")
	if count == 0 {
		count = 2 + source.IntN(9)
	}
	starts := []cluster.CacheStart{cluster.CacheEmpty, cluster.CacheRight, cluster.CacheWrong}
	styles, styling := []cluster.Style{cluster.StyleRedisCLI, cluster.StyleNaive}, random.Derive(s.options.Seed, "styles")
	s.config.Clients = nil
	for range count {
		client := cluster.ClientConfig{Depth: 1, Cache: starts[source.IntN(len(starts))]}
		if styling.Chance(250_000) {
			client.Style = styles[styling.IntN(len(styles))]
		}
		if source.Chance(300_000) {
			client.Depth = 2 + source.IntN(15)
		}
		s.config.Clients = append(s.config.Clients, client)
	}
}

// drawBursts draws whether clients send many commands at one instant. Bursts fill and overflow a
// node's batch of commands, and test the state that one command leaves for the next.
func (s *builder) drawBursts() {
	source := random.Derive(s.options.Seed, "bursts")
	if source.Chance(500_000) {
		return
	}
	sizes := []int{4, 16, 100}
	s.workload.Burst = 2 + source.IntN(sizes[source.IntN(len(sizes))])
	for i := range s.config.Clients {
		if source.Chance(500_000) { // the other clients send one at a time
			s.config.Clients[i].Depth = 1 + s.workload.Burst
		}
	}
}
