package config

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Replication returns the options of the replication protocol.
func (c *Config) Replication() replication.Options {
	options := replication.DefaultOptions()
	options.Lease, options.Grace = time.Duration(c.Lease)*time.Millisecond, time.Duration(c.Grace)*time.Millisecond
	options.Drift = int64(c.ClockDrift)
	return options
}

// Announce returns the address that the node advertises, before the cluster-announce settings
// override it. The host is the first bind address. If that is a wildcard, it is the local address
// that routes to the seed peers, or else empty.
func (c *Config) Announce(clientPort, busPort uint16) core.Announce {
	a := core.Announce{
		Zone: string(c.AvailabilityZone), ClientPort: clientPort, BusPort: busPort, TLSPort: uint16(c.TLSPort),
	}
	if first := c.Bind[0].Address; !first.IsUnspecified() {
		a.Host = first.WithZone("").String()
	}
	if a.Host == "" {
		a.Host = LocalAddress(c.SeedPeers)
	}
	return a
}

// Parameters returns the startup-only settings for CONFIG GET, sorted by name. The arguments are
// the ports that the node actually listens on.
func (c *Config) Parameters(clientPort, busPort uint16) []settings.Parameter {
	flags := c.Flags
	flags.Port, flags.ClusterPort = PortNumber(clientPort), PortNumber(busPort)
	flags.Dir = cmp.Or(c.sharedDir, c.Dir)
	all := c.standaloneParameters()
	for _, d := range settings.Definitions() {
		if !d.Changeable() {
			all = append(all, settings.Parameter{Name: d.Name, Value: flags.get(d.Name)})
		}
	}
	slices.SortFunc(all, func(a, b settings.Parameter) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// UsesFile reports whether the configuration names an existing file for anything but the dump.
func (c *Config) UsesFile(path string) bool {
	file, err := os.Stat(path)
	if err != nil {
		return false
	}
	s := &c.Settings
	used := []string{c.ConfigFile, c.PidFile, s.LogFile, s.ClusterSecretFile, s.CertFile, s.KeyFile, s.CACertFile}
	if users := c.UserFile(nil); users != nil {
		used = append(used, users.path)
	}
	return slices.ContainsFunc(used, func(name string) bool {
		other, err := os.Stat(name)
		return err == nil && os.SameFile(file, other)
	})
}
