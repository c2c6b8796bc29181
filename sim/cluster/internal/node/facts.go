package node

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// The methods in this file implement facts.Driver, with MayBeDeparting and KnowsAddress.

func (d *driver) Stopping() bool                     { return d.stopping }
func (d *driver) Loads() bool                        { return d.data.loading }
func (d *driver) Route(to netip.AddrPort) netip.Addr { return layout.Route(to).Addr() }
func (d *driver) Fsync() string                      { return d.data.policy }
func (d *driver) SavesDumps() bool                   { return d.storage.SavesDumps }
func (d *driver) LogFailed(id core.LogID) bool       { return d.syncerOf(id).failure != nil }
func (d *driver) LastRecord(id core.LogID) uint64    { return d.syncerOf(id).log.Last() }
func (d *driver) DataLogSize() int64                 { return d.data.log.Size() }

func (d *driver) Closes(stream core.StreamID) bool {
	return len(d.closing) > 0 && slices.Contains(d.closing, d.streams.ofNode(stream))
}

func (d *driver) DataFiles() facts.DataFiles {
	l := &d.data
	return facts.DataFiles{
		Asked: l.asked, Persisted: l.persisted, PowerLosses: l.powerLosses,
		Open: l.log != nil, Rejected: l.rejected,
	}
}
