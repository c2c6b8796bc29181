package config

import (
	"fmt"
	"os"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

// Placement returns the counts that the flags ask for.
func (c *Config) Placement() topology.Policy {
	return topology.Policy{Shards: c.Shards.policy.Shards, Members: c.Replicas.policy.Members, Voters: c.Voters.policy.Voters}
}

// policyCount is one count of a policy, and the text that gave it.
type policyCount struct {
	policy topology.Policy
	text   string
}

func (v *policyCount) set(name string, text []byte) error {
	v.text = strings.ToLower(string(text))
	return v.policy.Set(name, v.text)
}

// String returns the value for CONFIG GET.
func (v policyCount) String() string { return v.text }

type (
	shardCount   struct{ policyCount }
	replicaCount struct{ policyCount }
	voterCount   struct{ policyCount }
)

// UnmarshalText parses the value of cluster-shards.
func (v *shardCount) UnmarshalText(text []byte) error { return v.set("cluster-shards", text) }

// UnmarshalText parses the value of cluster-replicas.
func (v *replicaCount) UnmarshalText(text []byte) error { return v.set("cluster-replicas", text) }

// UnmarshalText parses the value of cluster-voters.
func (v *voterCount) UnmarshalText(text []byte) error { return v.set("cluster-voters", text) }

// applyEnvironment reads the settings that differ between nodes with identical command lines, and
// the secrets, which other users could see on a command line. The drop-in image sets protected-mode
// this way, so that flags do not replace it. No other setting has a variable, because Kubernetes
// defines EMBER_PORT and the like for a service named ember.
func (c *Config) applyEnvironment() error {
	names := []string{
		"availability-zone", "cluster-announce-hostname", "requirepass", "sentinel-requirepass", "cluster-secret", "protected-mode",
	}
	for _, name := range names {
		variable := "EMBER_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if value := os.Getenv(variable); value != "" {
			if err := c.apply(name, []string{value}); err != nil {
				return fmt.Errorf("%s: %w", variable, err)
			}
		}
	}
	return nil
}
