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
	config.ReplyBurst = cmp.Or(upgrade.ReplyBurst, config.ReplyBurst)
	config.QueryBuffer = cmp.Or(upgrade.QueryBuffer, config.QueryBuffer)
	config.StreamIdle = cmp.Or(upgrade.StreamIdle, config.StreamIdle)
	config.LogSegment = cmp.Or(upgrade.LogSegment, config.LogSegment)
	config.Gossip.ProbeInterval = cmp.Or(upgrade.ProbeInterval, config.Gossip.ProbeInterval)
	config.Gossip.ProbeTimeout = cmp.Or(upgrade.ProbeInterval/2, config.Gossip.ProbeTimeout)
	config.Gossip.MaxPayload = cmp.Or(upgrade.MaxPayload, config.Gossip.MaxPayload)
	return config
}
