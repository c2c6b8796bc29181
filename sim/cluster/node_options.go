package cluster

import (
	"cmp"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/settings"
)

// nodeOptions returns a node's options, without its random source.
func (c *Cluster) nodeOptions(index int) core.Options {
	options := core.DefaultOptions()
	clients, bus := c.env.Announced(index, ClientPort), c.env.Announced(index, BusPort)
	options.Announce = core.Announce{Host: bus.Addr().String(), ClientPort: clients.Port(), BusPort: bus.Port()}
	options.Marks = c.facts.Marks
	options.Databases = c.Config.Databases
	host := c.env.Hosts[index]
	options.Points = func(p points.Point) bool { return host.Point(p.String()) }
	config := c.configOf(c.env.Hosts[index])
	options.Settings = config.nodeSettings()
	if c.World.Now() < config.HoldUpgrade {
		options.Settings.HoldUpgrade = true
	}
	options.DataLog = config.AppendFsync != ""
	options.RecordBytes = config.RecordBytes
	options.System = uint64(c.env.Hosts[index].PowerLosses()) + 1
	if c.Config.Lease > 0 {
		options.Replication.Lease = c.Config.Lease
		options.Replication.Grace = c.Config.Lease * 3 / 2
	}
	if c.Config.Nodes[index].Init {
		options.ClusterInit = &membership.ClusterInit{Delay: 24 * time.Hour}
	}
	options.SeedPeers = c.seedAddresses(index)
	options.TableHomes = c.Config.TableHomes
	options.ChunkUnits = c.Config.ChunkUnits
	options.SmallCollections = c.Config.SmallCollections
	if c.Config.Zones > 0 {
		options.Announce.Zone = "zone-" + strconv.Itoa(1+index%c.Config.Zones)
	}
	if name := c.env.Planned[index].Name; name != 0 {
		options.Announce.Hostname = "name-" + strconv.Itoa(name)
	}
	c.Config.Nodes[index].Placement.apply(&options)
	applyScale(&options, points.Scale(c.Config.Scale))
	options.Replication.Backlog = cmp.Or(uint64(c.Config.Backlog), options.Replication.Backlog)
	// The node scales these intervals by its node timeout.
	options.Gossip = config.Gossip.Scaled(settings.DefaultNodeTimeout, cmp.Or(config.NodeTimeout.Milliseconds(), settings.DefaultNodeTimeout))
	if election := config.ElectionTimeout; election > 0 {
		raft := &options.Consensus
		beats, proposal := raft.ElectionTimeout/raft.HeartbeatInterval, raft.ProposalTimeout/raft.ElectionTimeout
		raft.HeartbeatInterval = election / beats
		raft.ElectionTimeout = election / beats * beats
		raft.ProposalTimeout = election * proposal
	}
	if config.HastyProposals {
		options.Consensus.ProposalTimeout = options.Consensus.ElectionTimeout
	}
	options.RequireFullCoverage = config.FullCoverage
	options.AllowReadsWhenDown = config.AllowReadsWhenDown
	if c.Config.VoterReplacement > 0 {
		options.VoterReplacement = c.Config.VoterReplacement
	}
	options.ScriptSlice = scriptSlice
	// with 0, a script would stop virtual time
	options.ScriptPause = cmp.Or(c.Config.ScriptPause, time.Millisecond)
	if c.Config.ExpiryInterval > 0 {
		options.ExpiryInterval = c.Config.ExpiryInterval
	}
	if config.ReplyBurst > 0 {
		options.Limits.ReplyBurst = config.ReplyBurst
	}
	if config.QueryBuffer > 0 {
		options.Limits.QueryBuffer = config.QueryBuffer
		options.Limits.QueryBuffers = 2 * config.QueryBuffer
	}
	if config.StreamIdle > 0 {
		options.Limits.StreamIdle = config.StreamIdle
	}
	return options
}

// evictionPolicies returns the values of maxmemory-policy, after "" for the default.
func evictionPolicies() []string {
	words := []string{""}
	for policy := keyspace.EvictionPolicy(0); policy <= keyspace.VolatileLRM; policy++ {
		settings := settings.Settings{Eviction: keyspace.Eviction{Policy: policy}}
		words = append(words, settings.PolicyName())
	}
	return words
}

// nodeSettings returns a node's runtime settings.
func (c *Config) nodeSettings() *settings.Settings {
	settings := settings.Default()
	settings.ShutdownTimeout = c.ShutdownTimeout
	settings.MinInSync = cmp.Or(c.MinInSync, settings.MinInSync)
	settings.NodeTimeout = cmp.Or(c.NodeTimeout.Milliseconds(), settings.NodeTimeout)
	if c.Async {
		settings.ReplicationAck = "async"
	}
	settings.MaxMemory = c.MaxMemory
	settings.TrackedKeys = cmp.Or(c.TrackedKeys, settings.TrackedKeys)
	if c.QuorumReads {
		settings.ReadConsistency = "quorum"
	}
	for i, word := range evictionPolicies()[1:] {
		if word == c.Eviction {
			settings.Eviction.Policy = keyspace.EvictionPolicy(i)
		}
	}
	if c.savesDumps() { // clients do not expect MISCONF after FLUSHALL has aborted a save
		settings.Save = strconv.FormatInt(c.SavePoint, 10) + " 1"
		settings.StopWrites = false
	}
	if keepsData(c.AppendFsync) {
		settings.AppendOnly = true
		settings.AppendFsync = c.AppendFsync
		settings.RewriteMinSize = cmp.Or(c.RewriteMinSize, settings.RewriteMinSize)
		settings.RewritePercentage = cmp.Or(c.RewritePercentage, settings.RewritePercentage)
	}
	return &settings
}
