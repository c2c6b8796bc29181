package replication

// dataPhase says whether a member's data can be used. It outlasts epochs and roles. doc.go draws the
// phases.
type dataPhase uint8

const (
	dataWhole        dataPhase = iota
	dataAwaitingDisk           // whole, but the node may not yet acknowledge the last page of their full sync
	dataVoid                   // unusable until a full sync begins
	dataLoading                // a full sync of this epoch has begun
	dataReverting              // unusable, and the machine has stopped for the old copy (old_copy.go)
)

var dataPhaseNames = [...]string{
	dataWhole: "whole", dataAwaitingDisk: "awaiting the disk", dataVoid: "void", dataLoading: "loading", dataReverting: "reverting",
}

func (p dataPhase) String() string { return dataPhaseNames[p] }

// Incomplete reports whether the data are unusable, because a full sync is running or needed.
func (m *Machine) Incomplete() bool { return m.data >= dataVoid }
