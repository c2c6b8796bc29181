package node

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// newFacts returns the facts of a boot whose node is about to be created with these options.
func (d *driver) newFacts(options *core.Options) *facts.Node {
	return &facts.Node{
		Run: d.env.Facts, Index: d.index, Name: d.host.Name(), Host: d.host, Driver: driverView{d},
		Options: options, Began: d.began, Ledger: &facts.Ledger{},
	}
}

// driverView implements facts.Driver.
type driverView struct{ d *driver }

func (v driverView) Stopping() bool                     { return v.d.stopping }
func (v driverView) Loads() bool                        { return v.d.data.loading }
func (v driverView) Route(to netip.AddrPort) netip.Addr { return layout.Route(to).Addr() }
func (v driverView) Fsync() string                      { return v.d.data.policy }
func (v driverView) SavesDumps() bool                   { return v.d.storage.SavesDumps }
func (v driverView) MayBeDeparting() bool               { return v.d.mayBeDeparting() }
func (v driverView) KnowsAddress(other int) bool        { return v.d.group.knowsAddress(v.d.index, other) }
func (v driverView) LogFailed(id core.LogID) bool       { return v.d.syncerOf(id).failure != nil }
func (v driverView) LastRecord(id core.LogID) uint64    { return v.d.syncerOf(id).log.Last() }

func (v driverView) Closes(stream core.StreamID) bool {
	return len(v.d.closing) > 0 && slices.Contains(v.d.closing, v.d.streams.ofNode(stream))
}

func (v driverView) DataFiles() facts.DataFiles {
	l := &v.d.data
	return facts.DataFiles{
		Asked: l.asked, Persisted: l.persisted, PowerLosses: l.powerLosses,
		Open: l.log != nil, Rejected: l.rejected,
	}
}
