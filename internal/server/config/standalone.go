package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
)

// defaultDatabases is Redis's default.
const defaultDatabases = 16

// Databases returns the number of databases in standalone mode, and 0 in cluster mode, which
// ignores the directive.
func (c *Config) Databases() int {
	if !c.Standalone {
		return 0
	}
	return cmp.Or(c.databases, defaultDatabases)
}

// completeStandalone checks the settings that depend on the mode.
func (c *Config) completeStandalone() error {
	switch {
	case c.SentinelPort != 0 && !bool(c.Standalone):
		return errors.New("sentinel-port needs standalone yes")
	case c.SentinelPort != 0 && slices.Contains([]PortNumber{c.Port, c.TLSPort, c.ClusterPort}, c.SentinelPort):
		return fmt.Errorf("sentinel-port %d is also port, tls-port or cluster-port", c.SentinelPort)
	case c.Databases() > keyspace.MaxDatabases:
		return fmt.Errorf("databases must be at most %d", keyspace.MaxDatabases)
	case bool(c.Standalone):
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
