package factstest

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Node is a facts.View and a facts.Driver that answers from its fields. Where it has no field, it
// answers like an idle and healthy node.
type Node struct {
	idle
	Facts *facts.Node
	run   *Run
	// Number is the number of the boot.
	Number uint64
	Config *topology.State
	Data   *keyspace.Space
	// Repl is nil if the node does not replicate.
	Repl      *Replication
	Lease     bool
	Importing slots.Set
	IsJoining bool
	Counted   core.Counters
	// Broken is the result of Check.
	Broken error
	Raft   *consensus.Machine
	// Awaits is the result of AwaitsProposal, and Deadline that of NextDeadline.
	Awaits   bool
	Deadline time.Duration
	// Records has the last record of each log, by core.LogID.
	Records [2]uint64
	Files   facts.DataFiles
	Log     DataLog
	// HasGap is the result of Outdated.
	HasGap bool
	// OwesNothing is set if the node has no reason to delay any reply.
	OwesNothing bool
	// Restored is the result of AwaitsReadmission.
	Restored bool
	// InScript is the result of ScriptRuns.
	InScript bool
	// IsLoading is the result of Loading.
	IsLoading bool
	// Migrating is the result of Migration.
	Migrating migration.Machine
	// InTransit has the keys that the node is sending to another.
	InTransit map[string]bool
}

// Step emits the facts of a step in which the node does nothing but return the given effects.
func (n *Node) Step(event core.Event, effects ...core.Effect) {
	n.StepWith(event, func() {}, effects...)
}

// StepWith is Step for a node that calls work during the step.
func (n *Node) StepWith(event core.Event, work func(), effects ...core.Effect) {
	step := &facts.Step{Event: event}
	n.Facts.SteppedAt = n.Facts.Run.Now()
	n.Facts.StepBegins.Emit(step)
	work()
	step.Effects = effects
	n.Facts.StepReturns.Emit(step)
	for i := range effects {
		n.Facts.Outputs.Emit(&effects[i])
	}
	n.Facts.EndStep(step)
}

// Tick is a Step for a deadline.
func (n *Node) Tick(effects ...core.Effect) { n.Step(&core.DeadlineReached{}, effects...) }

// Set returns the mutation that sets a key.
func Set(key, value string) *keyspace.Mutation {
	return &keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte(value)}
}

// Delete returns the mutation that deletes a key.
func Delete(key string) *keyspace.Mutation {
	return &keyspace.Mutation{Kind: keyspace.Delete, Slot: slots.Of([]byte(key)), Key: []byte(key)}
}

// Apply makes a mutation for the command with an ordinal of client 0, or for the node itself.
func (n *Node) Apply(ordinal uint64, mutation *keyspace.Mutation) {
	if mutation.Kind.IsMetadata() {
		n.Facts.ApplyMetadata(mutation)
	} else {
		n.Facts.Apply(0, ordinal, nil, mutation)
	}
	n.Data.Apply(*mutation)
}

// Import gives an open slot the label of its incoming copy, as a target does before it takes keys.
func (n *Node) Import(slot slots.Slot) {
	var change keyspace.LabelChange
	change.Set(slots.Range{First: slot, Last: slot}, keyspace.Label{Epoch: n.Config.Placement(slot).Incoming.Epoch})
	n.Data.Apply(change.Mutation())
}

// Replication is a facts.Replication that answers from its fields.
type Replication struct {
	facts.Replication
	// Term is 0 for a replica.
	Term, InEpoch uint64
	// Inherited is Status.Origin.
	Commit, Inherited replication.Position
	// Tail is the number of entries after Commit.
	Tail    uint64
	Serving bool
	// Needs is Status.Minimum.
	Needs      int
	InFullSync bool
	node       *Node
}

// DataLog is a facts.DataLog that answers from its fields.
type DataLog struct {
	facts.DataLog
	// Appended and Synced are the last records that the node takes for such.
	Appended, Synced uint64
	// Pending is the record for which a read of any key would wait, or 0.
	Pending uint64
	Open    bool
}

// Load emits the step that ends the loading of an empty data log.
func (n *Node) Load() {
	n.Files.Open = true
	n.Log.Open = true
	n.Step(&core.DataRecords{First: 1, End: true})
}

// Record returns the effect that appends a mutation to the data log as its next record.
func (n *Node) Record(mutation *keyspace.Mutation) core.Effect {
	n.Log.Appended++
	n.Files.Asked = n.Log.Appended
	record := datalog.Record{Kind: datalog.KindMutations, First: n.Log.Appended, Body: mutation.Append(nil)}
	return core.Effect{Kind: core.Append, Log: core.DataLog, Position: n.Log.Appended, Bytes: record.Append(nil)}
}

// Write emits a step in which the node makes a mutation and logs it.
func (n *Node) Write(mutation *keyspace.Mutation) {
	n.StepWith(&core.DeadlineReached{}, func() { n.Apply(0, mutation) }, n.Record(mutation))
}

// Sync emits the step in which the node learns that its data log is synced.
func (n *Node) Sync(effects ...core.Effect) {
	n.Log.Synced = n.Log.Appended
	n.Files.Persisted = n.Log.Appended
	n.Step(&core.Persisted{Log: core.DataLog, Position: n.Log.Appended}, effects...)
}
