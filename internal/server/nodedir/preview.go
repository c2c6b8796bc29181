package nodedir

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// This file reads a node log for the decisions that the server makes before the node starts.

// anyPort is the port of a node that is never started.
const anyPort = 1

// LastRecord returns the last node record, which is zero if there is none.
func LastRecord(recovered core.Recovered) membership.Record {
	for _, data := range slices.Backward(recovered.Records) {
		if record, err := core.DecodeRecord(data); err == nil {
			return record
		}
	}
	return membership.Record{}
}

// lastConfiguration returns the configuration in the last node record, or nil if there is none.
func lastConfiguration(recovered core.Recovered) *topology.State { return LastRecord(recovered).State }

// hasHadDataLog is core.Node.HasHadDataLog. It is true for an unusable log, which the real start
// reports.
func hasHadDataLog(recovered core.Recovered) bool {
	state := lastConfiguration(recovered)
	if state == nil {
		return false
	}
	node, err := PreviewNode(recovered, state.Databases(), nil)
	return err != nil || node.HasHadDataLog()
}

// PreviewNode starts a node without a driver, to see what its log contains. observer may be nil.
func PreviewNode(recovered core.Recovered, databases int, observer core.Observer) (*core.Node, error) {
	options := core.DefaultOptions()
	options.Announce = core.Announce{ClientPort: anyPort, BusPort: anyPort}
	options.Random = random.New(1) // nothing that the node draws is used
	options.Databases = databases
	options.Observer = observer
	node, err := core.New(options, recovered)
	if err != nil {
		return nil, err
	}
	node.Step(core.Clock{}, &core.Start{})
	return node, nil
}

// NewestConfiguration is lastConfiguration with all raft entries applied, because the log need not
// say which have committed. hasPeers is set if the node has other members or is joining some. The
// state is nil if the log is new or unusable, which the real start reports.
func NewestConfiguration(recovered core.Recovered) (state *topology.State, hasPeers bool) {
	recorded := lastConfiguration(recovered)
	if recorded == nil {
		return nil, false
	}
	var last lastDecision
	node, err := PreviewNode(recovered, recorded.Databases(), &last)
	if err != nil {
		return nil, false
	}
	node.Consensus().ApplyUncommitted()
	state = node.State()
	if last.state != nil && last.state.Version > state.Version {
		state = last.state
	}
	return state, len(state.Nodes()) > 1 || node.Joining()
}

// lastDecision is a core.Observer that keeps the result of the last change of the configuration.
type lastDecision struct{ state *topology.State }

func (*lastDecision) Executed(core.ClientID, uint64)                    {}
func (*lastDecision) Applied(core.ClientID, uint64, *keyspace.Mutation) {}

func (d *lastDecision) Decided(_ topology.Command, _, after *topology.State) { d.state = after }
