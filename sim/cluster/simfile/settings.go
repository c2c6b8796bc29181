package simfile

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/sim/cluster"
)

// clusterSettings are the settings of embernode that applySettings gives to all nodes alike.
var clusterSettings = []string{
	"appendonly", "auto-aof-rewrite-min-size", "auto-aof-rewrite-percentage", "cluster-allow-reads-when-down", "cluster-bus-udp",
	"cluster-enabled", "cluster-node-timeout", "cluster-replicas", "cluster-require-full-coverage", "cluster-shards", "cluster-voters",
	"databases", "grace", "lease", "maxmemory", "maxmemory-policy", "min-in-sync", "read-consistency", "repl-backlog-size",
	"replication-ack", "shutdown-timeout", "standalone",
}

const spreadPrimaries = "cluster-spread-primaries"

// isModelled reports whether a setting of embernode has its effect in the simulation.
func isModelled(name string) bool {
	return slices.Contains(clusterSettings, name) || slices.Contains(cluster.NodeSettings(), name) ||
		name == "appendfsync" || name == "cluster-voter"
}

// isSetting reports whether embernode accepts a directive.
func isSetting(name string) bool {
	name = settings.CanonicalName(name)
	_, isForeign := settings.FindForeign(name)
	_, isOwn := settings.Lookup(name)
	return isOwn || isForeign
}

func settingNames() (names []string) {
	for _, d := range settings.Definitions() {
		names = append(names, d.Name)
	}
	return names
}

// include returns the directive that reads a configuration file, whose path is relative to the
// directory of the .sim file.
func (f *File) include(path string) config.Directive {
	if path == "-" || !filepath.IsAbs(path) {
		path, _ = filepath.Abs(filepath.Join(filepath.Dir(f.path), path))
	}
	return config.Directive{Name: "include", Args: []string{path}}
}

// configure returns a node with the settings that the directives give. Those of the first line of
// nodes also apply to the cluster and to later lines, which may change only a node's own settings.
func (f *File) configure(directives []config.Directive) (node cluster.NodeConfig, err error) {
	isFirst := len(f.config.Nodes) == 0
	server, given, err := config.ForSimulation(slices.Concat(f.directives, directives))
	if err != nil {
		return node, err
	}
	if isFirst {
		f.directives = directives
		f.server = server
		applySettings(&f.config, server)
	}
	for _, name := range clusterSettings {
		if valueOf(server, name) != valueOf(f.server, name) {
			return node, fmt.Errorf("%s must be the same on all nodes: give it in the first line of nodes", name)
		}
	}
	for _, name := range given {
		if slices.Contains(cluster.NodeSettings(), name) && !isAutomatic(server, name) {
			node.Settings = append(node.Settings, name+"="+valueOf(server, name))
		}
		if !isModelled(name) && !slices.Contains(f.notModelled, name) {
			f.notModelled = append(f.notModelled, name)
		}
	}
	if !slices.Contains(given, spreadPrimaries) && server.Placement().Shards > 1 {
		// A cluster.Config has it off by default, but embernode does not.
		node.Settings = append(node.Settings, spreadPrimaries+"="+server.Settings.SpreadPrimaries)
	}
	if server.Settings.AppendOnly && server.Settings.AppendFsync != f.config.AppendFsync {
		node.AppendFsync = server.Settings.AppendFsync
	}
	node.Placement.NonVoter = !server.Settings.Voter
	if bool(server.Standalone) && server.Placement().Shards > 1 {
		return node, errors.New("standalone mode has only one shard")
	}
	return node, nil
}

// isAutomatic reports whether a setting is "auto", which CONFIG GET shows as a number.
func isAutomatic(server *config.Config, name string) bool {
	return name == "cluster-replacement-delay" && !server.Settings.ReplacementDelayGiven
}

// valueOf returns a setting as CONFIG GET shows it.
func valueOf(server *config.Config, name string) string {
	for _, p := range append(server.Settings.Parameters(), server.Parameters(0, 0)...) {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

// applySettings sets the clusterSettings, and the options that embernode always turns on.
func applySettings(c *cluster.Config, server *config.Config) {
	s, replication := &server.Settings, server.Replication()
	c.AppendFsync = cluster.FsyncOff
	if s.AppendOnly {
		c.AppendFsync = s.AppendFsync
	}
	c.RewriteMinSize = s.RewriteMinSize
	c.RewritePercentage = s.RewritePercentage
	if s.RewritePercentage == 0 { // it turns rewrites off, but in a Config it means the default
		c.RewriteMinSize = 1 << 60
	}
	c.FullCoverage = s.FullCoverage
	c.AllowReadsWhenDown = s.ReadsWhenDown
	c.Network.Tunnels = !s.BusUDP
	c.NodeTimeout = time.Duration(s.NodeTimeout) * time.Millisecond
	c.Gossip = c.Gossip.Scaled(s.NodeTimeout, membership.DefaultNodeTimeout)
	if s.ReplacementDelayGiven {
		c.VoterReplacement = s.ReplacementDelay
	}
	c.Placement = server.Placement()
	c.Databases = server.Databases()
	c.Lease = replication.Lease
	c.Grace = replication.Grace
	c.MaxMemory = s.MaxMemory
	if policy := s.PolicyName(); policy != "noeviction" {
		c.Eviction = policy
	}
	c.MinInSync = s.MinInSync
	c.QuorumReads = s.ReadConsistency == "quorum"
	c.Async = s.ReplicationAck == "async"
	c.Backlog = s.BacklogSize
	c.ShutdownTimeout = s.ShutdownTimeout
	c.ShareOffsets = true
	c.ShareClocks = true
}
