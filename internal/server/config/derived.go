package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
)

// Replication is how the copies of a shard are kept the same.
func (c *Config) Replication() replication.Options {
	options := replication.DefaultOptions()
	options.Lease, options.Grace = time.Duration(c.Lease)*time.Millisecond, time.Duration(c.Grace)*time.Millisecond
	options.Drift = int64(c.ClockDrift)
	return options
}

// Announce is what others are told, unless the settings say otherwise. A node that listens on one address is found there; one that listens on all of them
// cannot know which of them the others see, unless by the peers that it is to join.
func (c *Config) Announce(clientPort, busPort uint16) core.Announce {
	a := core.Announce{
		Zone: string(c.AvailabilityZone), ClientPort: clientPort, BusPort: busPort, TLSPort: uint16(c.TLSPort),
	}
	if first := c.Bind[0].Address; !first.IsUnspecified() {
		a.Host = first.WithZone("").String()
	}
	if a.Host == "" {
		a.Host = c.SeedPeers.seenFrom()
	}
	return a
}

// Parameters is what CONFIG GET shows of our own parameters.
func (c *Config) Parameters(clientPort, busPort uint16) []settings.Parameter {
	var all []settings.Parameter
	for _, p := range c.parameters {
		value := p.value()
		switch p.name {
		case "port":
			value = fmt.Sprint(clientPort)
		case "cluster-port":
			value = fmt.Sprint(busPort)
		}
		all = append(all, settings.Parameter{Name: p.name, Value: value})
	}
	slices.SortFunc(all, func(a, b settings.Parameter) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// LocalOnly reports whether protected mode refuses clients of other hosts, given the current
// settings and whether the default user needs no password. An explicit bind address turns it off.
func (c *Config) LocalOnly(current *settings.Settings, passwordless bool) bool {
	return current.ProtectedMode && c.boundByDefault && passwordless
}
