package core

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// settings returns the initial settings.
func (o *Options) settings() settings.Settings {
	s := settings.Default()
	if o.Settings != nil {
		s = *o.Settings
	}
	s.FullCoverage = o.RequireFullCoverage
	s.ReadsWhenDown = o.AllowReadsWhenDown
	s.QueryBuffer = int64(o.Limits.QueryBuffer)
	if backlog := o.Replication.Backlog; backlog != replication.DefaultOptions().Backlog || s.BacklogSize == 0 {
		s.BacklogSize = int64(min(backlog, math.MaxInt64))
	}
	return s
}

// Reconfigure implements command.Server.
func (n commandHost) Reconfigure(changed *settings.Settings) error {
	if n.options.Reconfigure == nil {
		return nil
	}
	return n.options.Reconfigure(changed)
}

// SettingsChanged implements command.Server.
func (n commandHost) SettingsChanged() {
	for _, c := range n.clients.ByID {
		if c != nil {
			c.Parser.Limits.MaxBulk = n.clients.MaxBulk()
		}
	}
	n.view.FullCoverage = n.settings.FullCoverage
	n.view.Endpoint = n.settings.EndpointType()
	n.context.MaxStringLength = n.clients.MaxBulk()
	n.sessions.SetMaxTrackedKeys(int(min(n.settings.TrackedKeys, 1<<30)))
	eviction := n.settings.Eviction
	eviction.Samples = min(eviction.Samples, settings.MaxSamples)
	n.space.SetEviction(eviction)
	n.context.Listen(n.settings.KeyspaceEvents)
	metrics := n.settings.SlotMetrics
	n.load.Switch((metrics.CPU || metrics.Network) && n.options.Databases == 0)
	n.memory.SettingsChanged()
	n.updateObserved()
	n.store.SettingsChanged()
	n.onAccessSettingsChanged()
	n.saves.SettingsChanged()
	n.cluster.Reconfigure()
	n.updateServing()
	if n.started {
		n.shared.Apply() // ignore-shared-settings may have changed
	}
}

// RewriteParameters implements command.Server.
func (n commandHost) RewriteParameters() error {
	if n.options.Rewrite == nil {
		return command.NoConfigFile()
	}
	current := n.settings
	if n.access.users.Default().AnyPassword() {
		current.RequirePass = "" // ACL SETUSER has removed the password
	}
	if err := n.options.Rewrite(slices.Concat(current.Parameters(), n.settings.Foreign.Given(), n.access.userLines())); err != nil {
		return command.RewriteFailed(err)
	}
	return nil
}

// ResetCounters implements command.Server. It resets only what commands show; Counters keep rising.
func (n commandHost) ResetCounters() {
	n.info.ResetCounters()
	n.load.Reset(slots.All())
}

// SetActiveExpiry implements command.Server. Turning it on runs a cycle at once, because the wall
// clock may have jumped since the next one was scheduled.
func (n commandHost) SetActiveExpiry(on bool) {
	n.expiry.off = !on
	n.expiry.next = n.at.Now
}

// RestoreOwnSettings replaces the shared values in s and in Options.Users with this node's own. A
// driver calls it after the last step if it passes both on to the next boot, which would otherwise
// take the shared values for its own.
func (n *Node) RestoreOwnSettings(s *settings.Settings) { n.shared.RestoreOwn(s, n.access.users) }
