package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
)

// NodeSettings returns the names that NodeConfig.Settings may have. The core alone acts on these
// settings, so the simulated driver need not know them.
func NodeSettings() []string {
	return []string{
		"cluster-replacement-delay", "cluster-slot-migration-max-bandwidth", "cluster-allow-replica-migration",
		"cluster-migration-barrier", "cluster-replica-no-failover", "replica-priority", "min-replicas-to-write",
		"longest-log-timeout", "maxmemory-samples", "maxmemory-eviction-tenacity", "lfu-log-factor", "lfu-decay-time",
		"cluster-spread-primaries", "cluster-slot-stats-enabled", "replica-lag-timeout",
	}
}

func (n *NodeConfig) applySettings(to *settings.Settings) error {
	for _, setting := range n.Settings {
		name, value, _ := strings.Cut(setting, "=")
		if name == "cluster-failover-hints" { // in runs that 0.8.0 has saved; it has no effect
			continue
		}
		if !slices.Contains(NodeSettings(), name) {
			return fmt.Errorf("cluster: a node's settings cannot include %q", name)
		}
		if err := to.Set(name, value); err != nil {
			return fmt.Errorf("cluster: %s: %w", name, err)
		}
	}
	return nil
}

func (c *Config) validateNodeSettings() error {
	scratch := settings.Default()
	for i := range c.Nodes {
		if err := c.Nodes[i].applySettings(&scratch); err != nil {
			return err
		}
	}
	return nil
}
