package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/client/sidetask"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport/netsim"
)

// Config describes a cluster and how to run it. A Config and a plan determine a run, bit for bit.
type Config struct {
	Watch
	Seed uint64
	// Nodes are the cluster's nodes. Those with Share > 0 own the slots.
	Nodes   []NodeConfig
	Clients []ClientConfig
	Gossip  gossip.Config
	// FullCoverage and AllowReadsWhenDown set cluster-require-full-coverage and
	// cluster-allow-reads-when-down on all nodes.
	FullCoverage, AllowReadsWhenDown bool
	// ReplyBurst is core.Limits.ReplyBurst, in bytes. Small values exercise backpressure. Here and
	// below, 0 means the default.
	ReplyBurst int
	// QueryBuffer is core.Limits.QueryBuffer, in bytes, and half of QueryBuffers. Small values make
	// clients exceed it.
	QueryBuffer int
	// StreamIdle is core.Limits.StreamIdle.
	StreamIdle time.Duration
	// LogSegment is the size in bytes at which a node's log starts a new file.
	LogSegment int64
	// Upgrade has the settings that differ after a rolling upgrade.
	Upgrade Upgrade
	Network netsim.Profile
	// Distances make the links between zones slower than Network says.
	Distances []Distance
	// ZoneNames are the names of the zones from 1 on, for the report.
	ZoneNames []string
	// PowerLoss says what a node's peers notice when it loses power.
	PowerLoss sim.PowerLoss
	// Rejoins gives a node whose disk was wiped all others as its seed peers, and makes the checks
	// take it for a new node.
	Rejoins bool
	// Data is what the cluster holds besides the clients' keys.
	Data Data
	// Operators is the number of hosts that send administrative commands to nodes.
	Operators int
	// VoterReplacement is core.Options.VoterReplacement.
	VoterReplacement time.Duration
	// ExpiryInterval is core.Options.ExpiryInterval. With a long interval, expired keys linger.
	ExpiryInterval time.Duration
	// Described puts each node's first boot into the initial configuration. Otherwise each node
	// registers it through raft. Scripts do not save this field.
	Described bool
	// Sealed gives the nodes a shared secret that seals their bus traffic, and adds an eavesdropper
	// that replays datagrams.
	Sealed bool
	// Repeats is the share of non-gossip datagrams that arrive a second time, seconds later, in
	// parts per million.
	Repeats int
	// Hesitations is the share of ASK redirects that clients follow seconds late, in parts per
	// million.
	Hesitations int
	// Heirs is the share of commands that clients send to the target of an atomic migration before
	// it owns the slot, in parts per million.
	Heirs int
	// Askers is the share of commands on an open slot that clients send to its target, after
	// ASKING, without having been redirected, in parts per million.
	Askers int
	// RepeatedFrames is the share of replication messages that a node sends a second time, up to a
	// second late, in parts per million. For migration it is ten times as high.
	RepeatedFrames int
	// LostFrames is the share of those messages that are lost, likewise.
	LostFrames int
	// LostPages is the share of the pages and entries of a full sync that are lost, likewise. A
	// twentieth of that share of the parts of large messages is lost too.
	LostPages int
	// LateFrames is the share of a peer's last messages that arrive again after its configuration
	// has changed, likewise. Unless it is 0, all of them do after the peer has restarted.
	LateFrames int
	// Scripts is the share of string and key commands that clients wrap in a script, in parts per
	// million. Some of these scripts run for several slices.
	Scripts int
	// Functions is the share of the other such commands that clients wrap in FCALL, and
	// UndeclaredKeys the share of the rest that they wrap in a script that declares no keys.
	Functions, UndeclaredKeys int
	// SiblingKeys is the share of the remaining writes that clients wrap in a script that then uses
	// an undeclared key of the same slot.
	SiblingKeys int
	// ScriptPause is the duration of each slice of a long script. The default is a millisecond.
	ScriptPause time.Duration
	// Zones is the number of failure domains, which are assigned round-robin. With 0, nodes have no
	// zone.
	Zones int
	// Placement is the policy of the initial configuration.
	Placement core.Policy
	// TableHomes is core.Options.TableHomes. A small value makes hash tables split with few keys.
	TableHomes int
	// ChunkUnits is core.Options.ChunkUnits. A small value triggers defragmentation with few keys.
	ChunkUnits int
	// SmallCollections is core.Options.SmallCollections: even small collections become trees.
	SmallCollections bool
	// ShareOffsets is core.Options.ShareOffsets.
	ShareOffsets bool
	// ShareClocks is core.Options.ShareClocks.
	ShareClocks bool
	// Scale makes all size thresholds small; see marks.Scale. It also applies to the backlogs,
	// windows and frames of replication and raft.
	Scale int
	// MaxMemory is maxmemory on all nodes, in bytes. 0 means no limit.
	MaxMemory int64
	// Eviction is maxmemory-policy. Empty means noeviction.
	Eviction string
	// AppendFsync is a value of appendfsync, or FsyncOff. If it is empty, nodes have no data log.
	AppendFsync string
	// QuorumReads sets read-consistency to quorum on all nodes.
	QuorumReads bool
	// Lease is the primary's lease. Grace is the grace period, by default 1.5 times as long.
	Lease, Grace time.Duration
	// SavePoint, if not 0, makes nodes with FsyncOff save a dump this many seconds after a change,
	// on BGSAVE and on SHUTDOWN, and restart from it. It needs cluster mode and labels.
	SavePoint int64
	// ShutdownTimeout is shutdown-timeout, in seconds. With 0, SHUTDOWN hands nothing over.
	ShutdownTimeout int64
	// Async sets replication-ack to async on all nodes, so a failover may lose acknowledged writes.
	Async bool
	// HoldUpgrade, if not 0, makes the cluster begin at an old format level, as after an upgrade
	// from an earlier release. A node that starts before this time has cluster-hold-upgrade set.
	// Below topology.LowestServedFormat the cluster rises in spite of that, and serves only then.
	HoldUpgrade time.Duration
	// HeldFormat is the format level with which such a cluster begins, or 0 for level 2.
	HeldFormat int
	// InheritedOpenSlot and InheritedMigration are slots that such a cluster is migrating at first,
	// key by key and atomically. 0 means none.
	InheritedOpenSlot, InheritedMigration int
	// Databases, if not 0, selects standalone mode with that many databases. Only one node may then
	// have a Share, and clients find it as they would through Sentinel.
	Databases int
	// Backlog is repl-backlog-size on all nodes, whatever the Scale.
	Backlog int64
	// MinInSync is min-in-sync on all nodes: a count, where 0 means 1, or AutoMinInSync.
	MinInSync int64
	// NodeTimeout is cluster-node-timeout. Unlike in production it does not scale the intervals in
	// Gossip, which apply as they are.
	NodeTimeout time.Duration
	// ElectionTimeout is raft's election timeout. Raft's other timeouts, and the operators' pause
	// before a retry, keep their ratio to it.
	ElectionTimeout time.Duration
	// HastyProposals reports the outcome of a proposal as unknown after one election timeout, so
	// that many proposals commit after that.
	HastyProposals bool
	// RewriteMinSize and RewritePercentage are auto-aof-rewrite-min-size, in bytes, and
	// auto-aof-rewrite-percentage. Small values cause frequent rewrites.
	RewriteMinSize, RewritePercentage int64
	// DiskSize, if not 0, is the size in bytes that each node's disk claims to have until the heal,
	// so that the node keeps a reserve. Writes beyond it succeed, but the checks judge them.
	DiskSize int64
	// RecordBytes is core.Options.RecordBytes. A small value splits a rewrite into many records,
	// between which clients change keys.
	RecordBytes int
	// Rehearse checks after every change to a node's disk that the node would recover from a power
	// loss. It is slow, and does not affect the run.
	Rehearse bool
	// TrackedKeys is tracking-table-max-keys on all nodes.
	TrackedKeys int64
	// Chaos is the virtual time during which faults and operations start.
	Chaos time.Duration
	// Settle is the virtual time within which a healed cluster must answer everything and converge.
	Settle time.Duration
	// DropBacklog shortens the time after the heal. Clients and operators skip the inputs that they
	// have not started by then, and the run does not wait for keys with a long TTL to expire.
	DropBacklog bool
	// HoldFaults delays the heal, with the outages that last beyond Chaos, until a client has
	// written to each shard that must serve in spite of them.
	HoldFaults bool
	// ProbeInterval, if not 0, adds a client that sends a write to each shard this often, always to
	// its current primary. Result.Service then has every outage, to within that interval.
	ProbeInterval time.Duration
	// Exercises has no effect. It made a client send administrative commands after the final reads.
	// Saved runs may still set it.
	Exercises bool
	// StepBudget limits the linearizability check, in steps of the model.
	StepBudget int
	// Lossless makes every loss of an acknowledged write a violation, even one that the settings
	// allow, such as a failover under replication-ack async.
	Lossless bool
	// PorcupineOnly turns off all checks but the one that gives porcupine only what the clients
	// have seen. The verdict is sim.Unknown unless that check decides the history. The run can
	// still stall, panic, or fail a drill.
	PorcupineOnly bool
	// LongestWrite, if not 0, makes it a violation if, after the first SHUTDOWN, a write takes
	// longer or fails, or any command gets CLUSTERDOWN.
	LongestWrite time.Duration
	// LongestOutage, if not 0, makes it a violation if the SETs of a key keep failing for longer,
	// provided that all faults strike one node, which had a replica and a minority of the votes.
	LongestOutage time.Duration
	// Expect has conditions on the run's measures, such as "outage<3s". Missing one is a violation.
	// Result.Measures has the names.
	Expect []string
	// Strict makes the run answer a question about a cluster, as that of a scenario file does. It
	// gives the verdict sim.Unknown if a fault or an operator's input had no effect, or if an outage
	// does not end by itself. The probe then sees the network that the clients see, and the role
	// replica stands for one that runs.
	Strict bool
}

// AutoMinInSync is the value of Config.MinInSync for min-in-sync auto.
const AutoMinInSync = settings.AutoMinInSync

// Values of Config.AppendFsync. FsyncOff means appendonly no: the node could keep a data log, but
// does not. With an empty value nodes have no data log at all, and faults must not stop nodes that
// own slots (Config.Tolerates).
const (
	FsyncAlways      = settings.FsyncAlways
	FsyncEverySecond = settings.FsyncEverySecond
	FsyncNever       = settings.FsyncNever
	FsyncOff         = facts.FsyncOff
)

var fsyncPolicies = []string{"", FsyncAlways, FsyncEverySecond, FsyncNever, FsyncOff}

// Watch has the options for observing a run. They do not affect what happens in it.
type Watch struct {
	// Trace receives a line for each event; see sim.Config.
	Trace io.Writer
	// Observe is called for each event.
	Observe func(r *sim.Record)
	// Journal receives the hash after each event.
	Journal *sim.Journal
	// Until is the number of the event after which the run stops, without the final checks. 0 runs
	// to the end.
	Until uint64
	// Unchecked turns off all checks, to measure their cost. A passing run is otherwise the same.
	Unchecked bool
	// Progress is called about once per second of virtual time.
	Progress func(virtual time.Duration)
}

// NodeConfig describes one node.
type NodeConfig struct {
	// Number determines the host's name, address and random streams, so that these stay the same
	// when shrinking removes other nodes. It ranges from 1 to 1100; 0 means one more than the
	// previous node.
	Number int
	// Share is the node's share of the slots, relative to the other nodes. With 0 it owns none.
	Share int
	// Follows is the number of this node's primary, or 0 if it is not a replica. A replica's Share
	// must be 0.
	Follows int
	// Empty starts the node on an empty disk, as a cluster of its own.
	Empty bool
	// Init starts the node with cluster-init, so that it must fence itself if it loses its disk. It
	// listens for longer than any run, because it would otherwise found a second cluster during a
	// partition, as the guarantees allow.
	Init bool
	// Seeds are the numbers of the node's seed peers.
	Seeds []int
	// SeedNames makes the node resolve its seed peers by name, repeatedly, instead of using their
	// initial addresses.
	SeedNames bool
	Placement NodePlacement
	// ClockOffset, ClockDrift and WallOffset configure the host's clocks; see sim.HostOptions.
	ClockOffset time.Duration
	ClockDrift  int64
	WallOffset  time.Duration
	// DiskLatency is the minimum duration of a sync.
	DiskLatency time.Duration
	// AppendFsync overrides Config.AppendFsync for this node, unless either is empty.
	AppendFsync string
	// Settings has further settings of embernode, each as name=value. NodeSettings lists the names.
	Settings []string
	// Unhealed excludes the node from the heal: it keeps its current and future faults. The other
	// nodes and the clients must do what they can without it.
	Unhealed bool
}

// ClientConfig describes one client.
type ClientConfig struct {
	// Number is like NodeConfig.Number.
	Number int
	// Depth limits the client's operations in flight.
	Depth int
	// Cache is the client's initial slot map.
	Cache CacheStart
	// Style is what the client learns from redirects.
	Style Style
	// Timeout is how long the client waits for a reply. 0 means 3 seconds.
	Timeout time.Duration
	// PrimaryPort makes the client send its operations to the primary port, in standalone mode.
	PrimaryPort bool
	// Notices makes the client send CLIENT MAINT_NOTIFICATIONS and follow SMIGRATED.
	Notices bool
	// Zone is the client's zone in Config.Distances. With 0 it is close to all nodes.
	Zone   int
	Policy ClientPolicy
}

// clientName returns the name of a client's host.
func clientName(number int) string { return workload.ClientName(number) }

// number assigns numbers to the hosts that have none.
func (c *Config) number() {
	c.Nodes = slices.Clone(c.Nodes)
	c.Clients = slices.Clone(c.Clients)
	last := 0
	for i := range c.Nodes {
		c.Nodes[i].Number = cmp.Or(c.Nodes[i].Number, last+1)
		last = c.Nodes[i].Number
	}
	last = 0
	for i := range c.Clients {
		c.Clients[i].Number = cmp.Or(c.Clients[i].Number, last+1)
		last = c.Clients[i].Number
	}
}

// NodeNames returns the names of the nodes' hosts, for plans.
func (c *Config) NodeNames() []string {
	c.number()
	names := make([]string, len(c.Nodes))
	for i := range c.Nodes {
		names[i] = layout.NodeName(c.Nodes[i].Number)
	}
	return names
}

// ClientNames returns the names of the clients' hosts, for plans.
func (c *Config) ClientNames() []string {
	c.number()
	names := make([]string, len(c.Clients))
	for i := range c.Clients {
		names[i] = clientName(c.Clients[i].Number)
	}
	return names
}

// OperatorNames returns the names of the operators' hosts, for plans.
func (c *Config) OperatorNames() []string {
	var names []string
	for number := 1; number <= c.Operators; number++ {
		names = append(names, operator.Name(number))
	}
	return names
}

// Spares returns the names of the nodes that own no slot.
func (c *Config) Spares() []string {
	c.number()
	var spares []string
	for i := range c.Nodes {
		if c.Nodes[i].Share == 0 {
			spares = append(spares, layout.NodeName(c.Nodes[i].Number))
		}
	}
	return spares
}

// DefaultConfig returns a cluster whose nodes share the slots equally, with clients that do not
// pipeline.
func DefaultConfig(seed uint64, nodes, clients int) Config {
	config := defaultConfig(seed)
	for range nodes {
		config.Nodes = append(config.Nodes, defaultNode())
	}
	for i := range clients {
		config.Clients = append(config.Clients, ClientConfig{Depth: 1, Cache: client.CacheStarts[i%len(client.CacheStarts)]})
	}
	return config
}

// defaultConfig returns the default settings, without hosts.
func defaultConfig(seed uint64) Config {
	return Config{
		Seed:         seed,
		Gossip:       gossip.DefaultConfig(),
		FullCoverage: true,
		Network:      netsim.DefaultProfile(),
		Chaos:        30 * time.Second,
		Settle:       2 * time.Minute,
	}
}

func defaultNode() NodeConfig { return NodeConfig{Share: 1, DiskLatency: 200 * time.Microsecond} }

// validate returns an error if the configuration is invalid.
func (c *Config) validate() error {
	if min(c.InheritedOpenSlot, c.InheritedMigration) < 0 ||
		max(c.InheritedOpenSlot, c.InheritedMigration) >= slots.Count {
		return errors.New("cluster: an inherited migration must name a slot")
	}
	shares, healed, empty := 0, 0, 0
	for _, node := range c.Nodes {
		if node.Empty {
			empty++
		}
		if node.Empty && node.Share > 0 {
			return errors.New("cluster: a node with an empty disk cannot have a share of the slots")
		}
		if !node.Unhealed {
			healed++
		}
		if node.Share < 0 || node.DiskLatency < 0 || node.ClockOffset < 0 {
			return errors.New("cluster: a node's share of the slots, disk latency or clock offset cannot be negative")
		}
		if node.ClockDrift < -maxDrift || node.ClockDrift > maxDrift {
			return fmt.Errorf("cluster: a node's clock drift must not exceed %d parts per million", maxDrift)
		}
		if !slices.Contains(fsyncPolicies, node.AppendFsync) {
			return fmt.Errorf("cluster: invalid appendfsync %q, want one of %q", node.AppendFsync, fsyncPolicies)
		}
		shares += node.Share
	}
	numbered := ascending(c.Nodes, func(n NodeConfig) int { return n.Number }, layout.MaxNodes) &&
		ascending(c.Clients, func(c ClientConfig) int { return c.Number }, layout.MaxHosts)
	switch {
	case len(c.Nodes) == 0 || !numbered:
		return fmt.Errorf("cluster: a run needs at least one node, and numbers must be in ascending order, from 1 to %d for nodes "+
			"and from 1 to %d for clients", layout.MaxNodes, layout.MaxHosts)
	case healed == 0:
		return errors.New("cluster: at least one node must be healed")
	case c.Operators < 0 || c.Operators > layout.MaxHosts || c.VoterReplacement < 0:
		return errors.New("cluster: the number of operators or the voter replacement time is out of range")
	case shares == 0 && empty < len(c.Nodes):
		return errors.New("cluster: no node has a share of the slots")
	case min(c.ReplyBurst, c.QueryBuffer) < 0, c.LogSegment < 0, c.ShutdownTimeout < 0,
		min(c.StreamIdle, c.ExpiryInterval, c.Lease, c.Grace, c.ScriptPause) < 0:
		return errors.New("cluster: the nodes' limits and timeouts cannot be negative")
	case c.ProbeInterval != 0 && (c.ProbeInterval < time.Millisecond || c.ProbeInterval > time.Second):
		return errors.New("cluster: the interval of the probe must be from 1ms to 1s")
	case c.SavePoint < 0:
		return errors.New("cluster: the save point cannot be negative")
	case c.Backlog < 0:
		return errors.New("cluster: the backlog cannot be negative")
	case c.MinInSync < AutoMinInSync || c.MinInSync > 16:
		return errors.New("cluster: min-in-sync must be auto, or from 0 to 16")
	case c.NodeTimeout != 0 && (c.NodeTimeout < 60*time.Millisecond || c.NodeTimeout > time.Hour):
		return errors.New("cluster: node-timeout must be from 60ms to 1h")
	case c.ElectionTimeout != 0 && (c.ElectionTimeout < 10*time.Millisecond || c.ElectionTimeout > time.Minute):
		return errors.New("cluster: election-timeout must be from 10ms to 1m")
	case c.Zones < 0, c.TableHomes < 0 || c.TableHomes > keyspace.MaxTableHomes, c.MaxMemory < 0, c.TrackedKeys < 0:
		return errors.New("cluster: zones, table-homes, maxmemory or tracking-table-max-keys is out of range")
	case min(c.Functions, c.UndeclaredKeys, c.SiblingKeys) < 0 || max(c.Functions, c.UndeclaredKeys, c.SiblingKeys) > random.Million:
		return errors.New("cluster: functions, undeclared-keys and sibling-keys must be from 0 to 1000000")
	case c.HeldFormat < 0 || c.HeldFormat > int(topology.NewestFormat()):
		return fmt.Errorf("cluster: there is no format level %d", c.HeldFormat)
	case c.Databases < 0 || c.Databases > keyspace.MaxDatabases,
		c.Databases > 0 && (len(c.Spares()) < len(c.Nodes)-1 || (c.HoldUpgrade > 0 && c.HeldFormat < int(topology.Format3))):
		return errors.New("cluster: databases must be from 0 to 1024, and needs a single shard at format level 3 or later")
	case c.Scale < 0 || c.Scale > 100:
		return errors.New("cluster: scale must be from 0 to 100")
	case c.ChunkUnits != 0 && (c.ChunkUnits < keyspace.MinChunkUnits || c.ChunkUnits > keyspace.MaxChunkUnits):
		return errors.New("cluster: chunk-units is out of range")
	case c.Repeats < 0 || c.Repeats > random.Million,
		min(c.Hesitations, c.Heirs, c.Scripts) < 0 || max(c.Hesitations, c.Heirs, c.Scripts) > random.Million:
		return errors.New("cluster: repeats, hesitations, heirs and scripts must be from 0 to 1000000")
	case c.Askers < 0 || c.Askers > random.Million || min(c.RepeatedFrames, c.LostFrames) < 0 ||
		max(c.RepeatedFrames, c.LostFrames) > random.Million/node.MigrationRepeats/2:
		return errors.New("cluster: askers must be from 0 to 1000000, and repeated-frames and lost-frames from 0 to 50000")
	case !slices.Contains(fsyncPolicies, c.AppendFsync):
		return fmt.Errorf("cluster: invalid appendfsync %q, want one of %q", c.AppendFsync, fsyncPolicies)
	case c.Chaos <= 0 || c.Settle <= 0:
		return errors.New("cluster: both phases of a run need a positive duration")
	}
	for release := range 2 {
		gossip := c.ofRelease(release).Gossip
		if err := gossip.Validate(); err != nil {
			return err
		}
	}
	return cmp.Or(c.validateClients(), c.validateData(), c.Placement.Check(), c.validateMachines(), c.Network.Check(),
		c.validateDistances(), c.validateNodeSettings(), c.validateExpectations())
}

func (c *Config) validateClients() error {
	for _, config := range c.Clients {
		if config.Depth < 1 || config.Timeout < 0 {
			return errors.New("cluster: a client needs a depth of at least 1, and its timeout cannot be negative")
		}
		if err := client.CheckPolicy(config.Policy); err != nil {
			return err
		}
	}
	return nil
}

// validatePlan returns an error if an input is invalid. It does not check that the hosts exist.
func validatePlan(plan sim.Plan) error {
	for _, in := range plan.Inputs {
		var validate func(args []string) error
		switch {
		case drill.IsStep(in):
			validate = drill.ValidateStep
		case strings.HasPrefix(in.Host, "operator-"):
			validate = operator.ValidateInput
		case strings.HasPrefix(in.Host, "client-"):
			validate = sidetask.Parsers.Validate
		}
		if validate == nil || len(in.Args) == 0 {
			return &lineError{in.String(), fmt.Errorf("cluster: %q is not a command for a client or an operator", in)}
		}
		if err := validate(in.Args); err != nil {
			return &lineError{in.String(), fmt.Errorf("cluster: %q: %w", in, err)}
		}
	}
	return nil
}

// maxDrift limits a node's clock drift, in parts per million. Package sim allows five times as
// much.
const maxDrift = 100_000

// ascending reports whether the numbers are from 1 to most and in order.
func ascending[T any](hosts []T, number func(T) int, most int) bool {
	last := 0
	for _, host := range hosts {
		if number(host) <= last || number(host) > most {
			return false
		}
		last = number(host)
	}
	return true
}

// Voters returns the names of the initial raft voters, in order of their numbers. It returns an
// error if the configuration is invalid.
func (c *Config) Voters() ([]string, error) {
	plain := *c
	plain.Watch = Watch{}
	laidOut, err := New(plain, sim.Plan{})
	if err != nil {
		return nil, err
	}
	var names []string
	if laidOut.env.Initial == nil {
		return nil, nil // all nodes are empty
	}
	for i, id := range laidOut.env.IDs {
		if slices.Contains(laidOut.env.Initial.Voters(), id) {
			names = append(names, laidOut.env.Hosts[i].Name())
		}
	}
	return names, nil
}
