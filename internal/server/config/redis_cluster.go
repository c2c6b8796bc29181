package config

import (
	"path/filepath"
	"slices"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// This file has the settings of a node that runs in the place of a node of a Redis Cluster.

// nodesFile returns the path of cluster-config-file. Redis takes it as relative to dir.
func (c *Config) nodesFile() string {
	parameters := c.Settings.ForeignParameters()
	at := slices.IndexFunc(parameters, func(p settings.Parameter) bool { return p.Name == "cluster-config-file" })
	if name := parameters[at].Value; !filepath.IsAbs(name) {
		return filepath.Join(c.Dir, name)
	}
	return parameters[at].Value
}

// MayTakeOverCluster reports whether a new node takes its cluster from NodesFile: it runs under
// Redis's name in cluster mode, and is not told how to get a cluster.
func (c *Config) MayTakeOverCluster() bool {
	return c.HasRedisCommandLine() && !bool(c.Standalone)
}

// HasRedisCommandLine reports whether the node runs under Redis's name, and without the settings by
// which Ember's own nodes form a cluster.
func (c *Config) HasRedisCommandLine() bool {
	hasSeedPeers := len(c.SeedPeers) > 0 && !c.IsStandby()
	return c.namedRedis && !bool(c.ClusterInit) && !hasSeedPeers && c.Placement() == topology.Policy{}
}

// SubdirectorySuffix follows the name of cluster-config-file in that of a node's subdirectory.
const SubdirectorySuffix = ".ember"

// SharedDir returns the value of dir if Dir is a subdirectory of it, and otherwise "".
func (c *Config) SharedDir() string { return c.sharedDir }

// InSubdirectory returns the configuration of a node that shares its directory with others, as the
// nodes of a Redis Cluster can if each has its own cluster-config-file. It returns nil if the node
// cannot, because it would look for its keys among the files of the others.
func (c *Config) InSubdirectory() *Config {
	storesKeys := c.Settings.AppendOnly || c.Settings.Save != ""
	if !c.namedRedis || bool(c.Standalone) || !c.given["cluster-config-file"] || storesKeys || c.sharedDir != "" {
		return nil
	}
	moved := *c
	moved.sharedDir = c.Dir
	moved.Dir = filepath.Join(c.Dir, filepath.Base(c.NodesFile)+SubdirectorySuffix)
	return &moved
}
