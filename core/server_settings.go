package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
)

// settings returns the initial settings.
func (o *Options) settings() settings.Settings {
	s := settings.Default()
	if o.Settings != nil {
		s = *o.Settings
	}
	s.FullCoverage, s.ReadsWhenDown = o.RequireFullCoverage, o.AllowReadsWhenDown
	s.QueryBuffer = int64(o.Limits.QueryBuffer)
	return s
}

// Reconfigure implements command.Server.
func (n *Node) Reconfigure(changed *settings.Settings) error {
	if n.options.Reconfigure == nil {
		return nil
	}
	return n.options.Reconfigure(changed)
}

// SettingsChanged implements command.Server.
func (n *Node) SettingsChanged() {
	for _, c := range n.clients.byID {
		if c != nil {
			c.parser.Limits.MaxBulk = n.clients.maxBulk()
		}
	}
	n.view.FullCoverage = n.settings.FullCoverage
	n.view.Endpoint = n.settings.EndpointType()
	n.context.MaxStringLength = n.clients.maxBulk()
	n.sessions.SetMaxTrackedKeys(int(min(n.settings.TrackedKeys, 1<<30)))
	eviction := n.settings.Eviction
	eviction.Samples = min(eviction.Samples, settings.MaxSamples)
	n.space.SetEviction(eviction)
	n.context.Listen(n.settings.KeyspaceEvents)
	n.updateObserved()
	n.updateMemoryLimit()
	n.store.SettingsChanged()
	n.onAccessSettingsChanged()
	n.onSavePointsChanged()
	n.cluster.Reconfigure()
	n.updateServing()
}

// RewriteParameters implements command.Server.
func (n *Node) RewriteParameters() error {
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

// ResetCounters implements command.Server. It resets only what INFO shows; Counters keep rising.
func (n *Node) ResetCounters() { n.baseline = n.counters }

// SetActiveExpiry implements command.Server.
func (n *Node) SetActiveExpiry(on bool) { n.expiry.off = !on }

// Stop implements command.Server. It refuses while the data log has failed or is outdated, because
// some data then exist only in memory.
func (n *Node) Stop(options command.StopOptions) error {
	switch {
	case options.Force, options.NoSave:
	case n.store.Log().Failure() != "" && n.store.Log().Kept() > 0:
		return command.ErrShutdown
	case n.Outdated():
		n.at.Log(LogEvent{Event: DataOutdated})
		return command.ErrShutdown
	}
	if n.saves.neededBeforeStop(&options) {
		n.saveAndStop(options, n.answerLater())
		return nil
	}
	n.at.Emit(Effect{Kind: Stop, Stop: options})
	return nil
}
