package cluster

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/transport/netsim"
)

// runGroup is the name of the setting that has the lengths of the phases.
const runGroup = "run"

// programName identifies this package's Scripts.
const programName = "ember"

// NewScript returns the Script of a run. It returns an error if the configuration or the plan is
// invalid.
func NewScript(scenario string, config Config, plan sim.Plan) (sim.Script, error) {
	plan.Faults = env.BetweenSteps(plan.Faults)
	config.number()
	if err := errors.Join(config.validate(), validatePlan(plan)); err != nil {
		return sim.Script{}, err
	}
	return config.script(scenario, plan), nil
}

func (c *Config) script(scenario string, plan sim.Plan) sim.Script {
	script := sim.Script{
		Program: programName, Version: core.Version, Scenario: scenario, Seed: c.Seed, Plan: plan,
	}
	for _, g := range c.groups() {
		script.Settings = append(script.Settings, g.setting())
	}
	for i := range c.Nodes {
		script.Hosts = append(script.Hosts, c.Nodes[i].group().setting())
	}
	for i := range c.Clients {
		script.Hosts = append(script.Hosts, c.Clients[i].group().setting())
	}
	return script
}

// FromScript is the inverse of NewScript. Values that the Script omits get this version's defaults.
// It returns an error for an unknown setting, a value out of range, or a host that is neither a
// node nor a client.
func FromScript(script sim.Script) (Config, sim.Plan, error) {
	if script.Program != programName {
		return Config{}, sim.Plan{}, fmt.Errorf("cluster: the saved run is for program %q, not %s",
			script.Program, programName)
	}
	config := defaultConfig(script.Seed)
	refuse := func(line string, err error) (Config, sim.Plan, error) {
		if script.Version != core.Version {
			err = fmt.Errorf("%w (the script is from version %s, this is %s)", err, script.Version, core.Version)
		}
		return Config{}, sim.Plan{}, &lineError{line, err}
	}
	groups := config.groups()
	for _, setting := range script.Settings {
		if err := loadSetting(groups, setting); err != nil {
			return refuse("set "+setting.Name, err)
		}
	}
	for _, host := range script.Hosts {
		if err := config.addHost(host); err != nil {
			return refuse("host "+host.Name, err)
		}
	}
	return config, script.Plan, config.validate()
}

// lineError is an error in one line of a Script.
type lineError struct {
	line string
	error
}

// Line returns an input's whole line, or the first two words of a setting or a host. The reader of
// a file finds the line's number by it.
func (e *lineError) Line() string { return e.line }

func (e *lineError) Unwrap() error { return e.error }

// loadSetting parses a setting into the group with its name.
func loadSetting(groups []group, setting sim.Setting) error {
	var names []string
	for _, g := range groups {
		if g.name == setting.Name {
			return g.load(setting)
		}
		names = append(names, g.name)
	}
	return fmt.Errorf("cluster: Ember %s has no setting %q%s", core.Version, setting.Name, spelling.Hint(setting.Name, "%q", names))
}

// addHost adds a node or a client, depending on the host's name.
func (c *Config) addHost(host sim.Setting) error {
	switch kind, number := layout.CutNumber(host.Name); kind {
	case "node":
		node := defaultNode()
		node.Number = number
		c.Nodes = append(c.Nodes, node)
		return c.Nodes[len(c.Nodes)-1].group().load(host)
	case "client":
		c.Clients = append(c.Clients, ClientConfig{Number: number, Depth: 1, Cache: CacheEmpty})
		return c.Clients[len(c.Clients)-1].group().load(host)
	}
	return fmt.Errorf("cluster: %q is neither a node nor a client", host.Name)
}

// groups returns the settings that apply to the whole run.
func (c *Config) groups() []group {
	return []group{
		{runGroup, []field{
			duration("chaos", &c.Chaos), duration("settle", &c.Settle), integer("step-budget", &c.StepBudget),
			flag("drop-backlog", &c.DropBacklog), flag("hold-faults", &c.HoldFaults), flag("exercises", &c.Exercises),
			flag("lossless", &c.Lossless), duration("longest-write", &c.LongestWrite), duration("longest-outage", &c.LongestOutage),
			flag("porcupine-only", &c.PorcupineOnly), duration("probe", &c.ProbeInterval),
			optional(words("expect", &c.Expect)), optional(flag("strict", &c.Strict)),
		}},
		{"cluster", []field{
			flag("full-coverage", &c.FullCoverage), flag("reads-when-down", &c.AllowReadsWhenDown), integer("reply-burst", &c.ReplyBurst),
			integer("query-buffer", &c.QueryBuffer), duration("stream-idle", &c.StreamIdle), integer("log-segment", &c.LogSegment),
			integer("operators", &c.Operators), duration("voter-replacement", &c.VoterReplacement),
			duration("expiry-interval", &c.ExpiryInterval), integer("zones", &c.Zones), integer("table-homes", &c.TableHomes),
			integer("chunk-units", &c.ChunkUnits), flag("small-collections", &c.SmallCollections), integer("scale", &c.Scale),
			integer("maxmemory", &c.MaxMemory), choice("maxmemory-policy", &c.Eviction, evictionPolicies()),
			choice("appendfsync", &c.AppendFsync, fsyncPolicies), flag("rehearse-crashes", &c.Rehearse), flag("quorum-reads", &c.QuorumReads), duration("lease", &c.Lease),
			integer("auto-aof-rewrite-min-size", &c.RewriteMinSize), integer("auto-aof-rewrite-percentage", &c.RewritePercentage),
			flag("async", &c.Async), minInSync(&c.MinInSync), integer("repl-backlog-size", &c.Backlog),
			duration("node-timeout", &c.NodeTimeout), duration("election-timeout", &c.ElectionTimeout), flag("hasty-proposals", &c.HastyProposals),
			duration("hold-upgrade", &c.HoldUpgrade), integer("inherited-open-slot", &c.InheritedOpenSlot), integer("inherited-migration", &c.InheritedMigration),
			integer("held-format", &c.HeldFormat),
			integer("databases", &c.Databases), flag("share-offsets", &c.ShareOffsets), flag("share-clocks", &c.ShareClocks),
			integer("disk-size", &c.DiskSize),
			integer("record-bytes", &c.RecordBytes), integer("shutdown-timeout", &c.ShutdownTimeout), integer("save-point", &c.SavePoint),
			integer("tracking-table-max-keys", &c.TrackedKeys), flag("sealed", &c.Sealed), integer("repeats", &c.Repeats),
			integer("hesitations", &c.Hesitations), integer("heirs", &c.Heirs), integer("scripts", &c.Scripts),
			integer("functions", &c.Functions), integer("undeclared-keys", &c.UndeclaredKeys), integer("sibling-keys", &c.SiblingKeys),
			integer("askers", &c.Askers), integer("repeated-frames", &c.RepeatedFrames), integer("lost-frames", &c.LostFrames),
			integer("lost-pages", &c.LostPages), integer("late-frames", &c.LateFrames),
			duration("script-pause", &c.ScriptPause), optional(duration("grace", &c.Grace)), optional(distances("distances", &c.Distances)),
			optional(words("zone-names", &c.ZoneNames)), optional(flag("rejoins", &c.Rejoins)),
			optional(enumerated("power-loss", &c.PowerLoss, []string{"", "silent", "reset"})),
			optional(integer("data", &c.Data.Bytes)), optional(integer("load-rate", &c.Data.LoadRate)),
			optional(integer("sync-rate", &c.Data.SyncRate)), optional(integer("migration-rate", &c.Data.MigrationRate)),
		}},
		{"upgrade", []field{
			integer("reply-burst", &c.Upgrade.ReplyBurst), integer("query-buffer", &c.Upgrade.QueryBuffer),
			duration("stream-idle", &c.Upgrade.StreamIdle), integer("log-segment", &c.Upgrade.LogSegment),
			duration("probe-interval", &c.Upgrade.ProbeInterval), integer("max-payload", &c.Upgrade.MaxPayload),
		}},
		{"placement", []field{
			integer("shards", &c.Placement.Shards), integer("members", &c.Placement.Members), integer("voters", &c.Placement.Voters),
		}},
		gossipGroup(&c.Gossip),
		networkGroup(&c.Network),
	}
}

func (n *NodeConfig) group() group {
	return group{layout.NodeName(n.Number), []field{
		integer("share", &n.Share), duration("clock-offset", &n.ClockOffset), integer("clock-drift", &n.ClockDrift),
		duration("wall-offset", &n.WallOffset), duration("disk-latency", &n.DiskLatency), flag("unhealed", &n.Unhealed),
		flag("empty", &n.Empty), integer("follows", &n.Follows), numbers("seeds", &n.Seeds), flag("seed-names", &n.SeedNames), flag("cluster-init", &n.Init),
		choice("appendfsync", &n.AppendFsync, fsyncPolicies),
		integer("zone", &n.Placement.Zone), integer("name", &n.Placement.Name), integer("machine", &n.Placement.Machine),
		flag("non-voter", &n.Placement.NonVoter), optional(words("settings", &n.Settings)),
	}}
}

func (c *ClientConfig) group() group {
	return group{clientName(c.Number), []field{
		integer("depth", &c.Depth), choice("cache", &c.Cache, client.CacheStarts), enumerated("style", &c.Style, client.StyleNames),
		duration("timeout", &c.Timeout), flag("primary-port", &c.PrimaryPort), optional(integer("zone", &c.Zone)),
		optional(duration("backoff", &c.Policy.Backoff)), optional(duration("retry-for", &c.Policy.RetryFor)),
		optional(integer("retries", &c.Policy.Retries)), optional(duration("connect-timeout", &c.Policy.ConnectTimeout)),
		optional(flag("reload-on-failure", &c.Policy.ReloadOnFailure)), optional(duration("reload-every", &c.Policy.ReloadEvery)),
		optional(flag("notices", &c.Notices)),
	}}
}

func gossipGroup(g *gossip.Config) group {
	return group{"gossip", []field{
		duration("probe-interval", &g.ProbeInterval), duration("probe-timeout", &g.ProbeTimeout),
		integer("indirect-probes", &g.IndirectProbes), flag("reliable-fallback", &g.ReliableFallback),
		integer("lambda", &g.Lambda), integer("alpha", &g.Alpha), integer("beta", &g.Beta),
		integer("suspicion-confirmations", &g.SuspicionConfirmations), integer("local-health-max", &g.LocalHealthMax),
		flag("lha-probe", &g.LHAProbe), flag("lha-suspicion", &g.LHASuspicion), flag("buddy", &g.Buddy),
		flag("forgive-pauses", &g.ForgivePauses),
		duration("gossip-interval", &g.GossipInterval), integer("gossip-nodes", &g.GossipNodes),
		duration("gossip-to-the-dead", &g.GossipToTheDead), duration("push-pull-interval", &g.PushPullInterval),
		duration("reconnect-interval", &g.ReconnectInterval), integer("max-payload", &g.MaxPayload),
		integer("max-state-payload", &g.MaxStatePayload), integer("max-relays", &g.MaxRelays),
	}}
}

func networkGroup(p *netsim.Profile) group {
	return group{"network", []field{
		duration("latency", &p.Latency), duration("jitter", &p.Jitter), integer("loss", &p.Loss),
		integer("duplicate", &p.Duplicate), integer("reorder", &p.Reorder), duration("reorder-delay", &p.ReorderDelay),
		integer("corrupt", &p.Corrupt), integer("bandwidth", &p.Bandwidth), duration("queue-delay", &p.QueueDelay),
		flag("tunnels", &p.Tunnels),
	}}
}
