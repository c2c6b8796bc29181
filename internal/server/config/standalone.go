package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// defaultDatabases is Redis's default.
const defaultDatabases = 16

// Databases returns the number of databases in standalone mode, and 0 in cluster mode, which
// ignores the directive.
func (c *Config) Databases() int {
	if !c.Standalone {
		return 0
	}
	return min(cmp.Or(c.databases, defaultDatabases), keyspace.MaxDatabases)
}

// StartsAlone reports whether the node is a single standalone server, as far as its settings show.
// It can then do without a cluster bus.
func (c *Config) StartsAlone() bool {
	return bool(c.Standalone) && len(c.SeedPeers) == 0 && !c.given["cluster-port"] && !c.HasPrimaryPort()
}

// IsRedisName reports whether a program of this name has Redis's default for cluster-enabled.
func IsRedisName(name string) bool { return name == "redis-server" || name == "valkey-server" }

// HasRedisName reports whether the program runs under such a name.
func (c *Config) HasRedisName() bool { return c.namedRedis }

// chooseMode derives standalone from cluster-enabled, unless it is given. Redis's default does not
// apply to a node that is told to create or join a cluster. Several shards need cluster mode,
// whatever cluster-enabled says.
func (c *Config) chooseMode() {
	if c.given["standalone"] || c.Placement().Shards > 1 {
		return
	}
	hasRedisDefault := c.namedRedis && c.clusterEnabled == "" && !bool(c.ClusterInit) && len(c.SeedPeers) == 0
	c.Standalone = toggle(c.clusterEnabled == "no" || hasRedisDefault)
}

// ForClusterDirectory returns the configuration for a directory that is in cluster mode. That is c
// itself if it has the setting standalone. cluster-enabled applies only to a new directory, because
// earlier releases ignored it.
func (c *Config) ForClusterDirectory() (*Config, error) {
	if c.given["standalone"] {
		return c, nil
	}
	kept := *c
	kept.Standalone = false
	return &kept, cmp.Or(kept.completeReplicaOf(), kept.completeStandalone())
}

// completeStandalone checks the settings that depend on the mode.
func (c *Config) completeStandalone() error {
	taken := map[PortNumber]string{c.Port: "port", c.TLSPort: "tls-port", c.ClusterPort: "cluster-port"}
	for _, name := range []string{"primary-port", "tls-primary-port", "sentinel-port", "tls-sentinel-port"} {
		switch port := PortNumber(c.field(name).Uint()); {
		case port == 0:
		case !bool(c.Standalone):
			return errors.New(name + " needs standalone yes")
		case taken[port] != "":
			return fmt.Errorf("%s and %s are both %d", taken[port], name, port)
		default:
			taken[port] = name
		}
	}
	if c.Standalone && c.databases > keyspace.MaxDatabases {
		c.warnings = append(c.warnings, warning{"databases", fmt.Sprintf("only the first %d can be selected", keyspace.MaxDatabases)})
	}
	if c.Standalone {
		c.warnings = slices.DeleteFunc(c.warnings, func(w warning) bool { return w.directive == "cluster-enabled" })
	}
	return nil
}

// standaloneParameters returns the parameters that CONFIG GET shows differently in standalone mode.
func (c *Config) standaloneParameters() []settings.Parameter {
	if !c.Standalone {
		return nil
	}
	return []settings.Parameter{{Name: "cluster-enabled", Value: "no"}, {Name: "databases", Value: strconv.Itoa(c.Databases())}}
}

// UsesTLSForClients reports whether any port is for clients that use TLS.
func (f *Flags) UsesTLSForClients() bool {
	return f.TLSPort != 0 || f.TLSPrimaryPort != 0 || f.TLSSentinelPort != 0
}

// HasPrimaryPort reports whether the node leads clients to the primary.
func (f *Flags) HasPrimaryPort() bool { return f.PrimaryPort != 0 || f.TLSPrimaryPort != 0 }
