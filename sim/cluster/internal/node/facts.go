package node

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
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
		Open: l.log != nil, Rejected: l.rejected, FailureReported: l.failureReported,
	}
}

func (v driverView) AfterPowerLoss() (*keyspace.Space, error) {
	disk, data := v.d.host.SimulatedDisk().Clone(), keyspace.New(1)
	disk.CrashAt(0)
	replay := shard.NewReplay(data)
	var failure error
	log, err := openDataLog(disk, v.d.group.settings.LogSegment, 1, func(position uint64, record []byte) {
		if failure == nil {
			failure = replay.Read(position, record)
		}
	})
	if err != nil || failure != nil {
		return nil, nil // the copy has the disk's current faults
	}
	recovered, err := replay.End(log.Last())
	if err != nil {
		return nil, err
	}
	for _, entry := range recovered.Past.Tail { // a replica applies these once they are committed
		for rest := entry.Data; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				return nil, err
			}
			data.Apply(mutation)
			rest = rest[size:]
		}
	}
	return data, nil
}
