package cluster

import (
	"cmp"
	"time"
)

// Upgrade has the settings of nodes with an odd release number (sim.FaultUpgrade). Even releases,
// including the first, use the Config's own. Zero fields are unchanged.
type Upgrade struct {
	ReplyBurst, QueryBuffer int
	StreamIdle              time.Duration
	LogSegment              int64
	// ProbeInterval is the failure detector's probe interval. The probe timeout becomes half of it.
	ProbeInterval time.Duration
	// MaxPayload limits a gossip datagram, in bytes.
	MaxPayload int
}

// configOf returns the Config for a node, with its release's and its own settings.
func (c *Cluster) configOf(index int) Config {
	config := c.Config.ofRelease(c.env.Hosts[index].Release())
	if config.AppendFsync != "" {
		config.AppendFsync = cmp.Or(c.Config.Nodes[index].AppendFsync, config.AppendFsync)
	}
	return config
}

func (c *Config) ofRelease(release int) Config {
	config, upgrade := *c, &c.Upgrade
	if release%2 == 0 {
		return config
	}
	change(&config.ReplyBurst, upgrade.ReplyBurst)
	change(&config.QueryBuffer, upgrade.QueryBuffer)
	change(&config.StreamIdle, upgrade.StreamIdle)
	change(&config.LogSegment, upgrade.LogSegment)
	change(&config.Gossip.ProbeInterval, upgrade.ProbeInterval)
	change(&config.Gossip.ProbeTimeout, upgrade.ProbeInterval/2)
	change(&config.Gossip.MaxPayload, upgrade.MaxPayload)
	return config
}

// change sets *value to to, unless to is 0.
func change[T int | int64 | time.Duration](value *T, to T) {
	if to != 0 {
		*value = to
	}
}
