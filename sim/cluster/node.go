package cluster

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
)

// newNodes adds the nodes' hosts to the world.
func (c *Cluster) newNodes() *node.Group {
	config := &c.Config
	settings := node.Settings{
		Sealed: config.Sealed, Rehearse: config.Rehearse, Trace: config.Trace != nil,
		DiskSize: config.DiskSize, LogSegment: config.LogSegment,
		ShutdownTimeout: time.Duration(config.ShutdownTimeout) * time.Second,
		Repeats:         config.Repeats, RepeatedFrames: config.RepeatedFrames, LostFrames: config.LostFrames,
		LostPages: config.LostPages, LateFrames: config.LateFrames,
		Rejoins: config.Rejoins, Data: config.Data,
	}
	return node.NewGroup(c.env, settings, node.Hooks{
		Storage: c.storageOf, Configure: c.configure, BeforeStart: c.beforeStart, AfterStep: c.afterStep,
		// The operators do not exist yet.
		DeletedSlot:    func(from netip.Addr) (slots.Slot, bool) { return c.operators.DeletedSlot(from) },
		AwaitsShutdown: func(index int, since time.Duration) bool { return c.operators.AwaitsShutdown(index, since) },
	})
}

func (c *Cluster) storageOf(index int) node.Storage {
	config := c.configOf(index)
	return node.Storage{Fsync: config.AppendFsync, Segment: config.LogSegment, SavesDumps: config.savesDumps()}
}

func (c *Config) savesDumps() bool { return c.SavePoint > 0 && c.AppendFsync == FsyncOff }

func (c *Cluster) beforeStart(options *core.Options) {
	options.ShareOffsets = c.Config.ShareOffsets
	options.ShareClocks = c.Config.ShareClocks
	c.features.watchBoot(options)
	if c.Customize != nil {
		c.Customize(options)
	}
}

// configure applies the Config to a node's options.
func (c *Cluster) configure(index int, options *core.Options) {
	config := c.configOf(index)
	options.Settings = config.nodeSettings()
	_ = c.Config.Nodes[index].applySettings(options.Settings) // validate has checked them
	if c.World.Now() < config.HoldUpgrade {
		options.Settings.HoldUpgrade = true
	}
	options.RecordBytes = config.RecordBytes
	if c.Config.Lease > 0 {
		options.Replication.Lease = c.Config.Lease
		options.Replication.Grace = c.Config.Lease * 3 / 2
	}
	options.Replication.Grace = cmp.Or(c.Config.Grace, options.Replication.Grace)
	if c.Config.Nodes[index].Init {
		options.ClusterInit = &membership.ClusterInit{Delay: 24 * time.Hour}
	}
	options.TableHomes = c.Config.TableHomes
	options.ChunkUnits = c.Config.ChunkUnits
	options.SmallCollections = c.Config.SmallCollections
	placement := c.Config.Nodes[index].Placement
	if zone := c.Config.zoneOf(index); zone > 0 {
		options.Announce.Zone = "zone-" + strconv.Itoa(zone)
	}
	if placement.NonVoter {
		options.Settings.Voter = false
	}
	applyScale(options, marks.Scale(c.Config.Scale))
	options.Replication.Backlog = cmp.Or(uint64(c.Config.Backlog), options.Replication.Backlog)
	// The node scales these intervals by its node timeout.
	nodeTimeout := cmp.Or(config.NodeTimeout.Milliseconds(), membership.DefaultNodeTimeout)
	options.Gossip = config.Gossip.Scaled(membership.DefaultNodeTimeout, nodeTimeout)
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
	options.VoterReplacement = cmp.Or(c.Config.VoterReplacement, options.VoterReplacement)
	options.ScriptSlice = client.ScriptSlice
	options.ScriptPause = cmp.Or(c.Config.ScriptPause, options.ScriptPause)
	options.ExpiryInterval = cmp.Or(c.Config.ExpiryInterval, options.ExpiryInterval)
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
	settings.MinInSync = cmp.Or(c.MinInSync, 1)
	settings.SpreadPrimaries = "no" // a saved run names any other value in NodeConfig.Settings
	settings.NodeTimeout = cmp.Or(c.NodeTimeout.Milliseconds(), settings.NodeTimeout)
	if c.Async {
		settings.ReplicationAck = "async"
	}
	settings.MaxMemory = c.MaxMemory
	settings.TrackedKeys = cmp.Or(c.TrackedKeys, settings.TrackedKeys)
	if c.QuorumReads {
		settings.ReadConsistency = "quorum"
	}
	if i := slices.Index(evictionPolicies()[1:], c.Eviction); i >= 0 {
		settings.Eviction.Policy = keyspace.EvictionPolicy(i)
	}
	if c.savesDumps() { // clients do not expect MISCONF after FLUSHALL has aborted a save
		settings.Save = strconv.FormatInt(c.SavePoint, 10) + " 1"
		settings.StopWrites = false
	}
	settings.AppendFsync = FsyncEverySecond // for a log that a client turns on
	if node.KeepsData(c.AppendFsync) {
		settings.AppendOnly = true
		settings.AppendFsync = c.AppendFsync
		settings.RewriteMinSize = cmp.Or(c.RewriteMinSize, settings.RewriteMinSize)
		settings.RewritePercentage = cmp.Or(c.RewritePercentage, settings.RewritePercentage)
	}
	return &settings
}

// applyScale makes a node's size thresholds small (Config.Scale): the constants that the core
// scales itself, and the sizes among its options.
func applyScale(options *core.Options, scale marks.Scale) {
	if scale == 0 {
		return
	}
	options.Scale = scale
	limits, raft, repl := &options.Limits, &options.Consensus, &options.Replication
	limits.Unpersisted = node.DefaultUnpersisted
	for _, size := range []*int{
		&limits.Unpersisted, &limits.ParkedReplies, &repl.Window, &repl.Frame,
		&raft.MaxAppend, &raft.MaxInFlight, &raft.ChunkBytes, &raft.CheckpointEntries, &raft.KeepEntries,
	} {
		*size = scale.Of(*size)
	}
	repl.Backlog = uint64(scale.Of(int(repl.Backlog)))
	repl.Lag = uint64(scale.Of(int(repl.Lag)))
}
