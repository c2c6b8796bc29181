package replication

import "slices"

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

// dataTransitions lists the phases that may follow each phase. A boot begins with dataWhole or
// dataVoid. Data in any phase become void when the node erases them (forget), as a first page does.
var dataTransitions = [...][]dataPhase{
	dataWhole:        {dataVoid},
	dataAwaitingDisk: {dataVoid, dataWhole},
	dataVoid:         {dataVoid, dataLoading, dataReverting, dataWhole},
	dataLoading:      {dataVoid, dataAwaitingDisk, dataReverting},
	dataReverting:    {dataVoid, dataLoading, dataWhole},
}

var dataPhaseNames = [...]string{
	dataWhole: "whole", dataAwaitingDisk: "awaiting the disk", dataVoid: "void", dataLoading: "loading", dataReverting: "reverting",
}

func (p dataPhase) String() string { return dataPhaseNames[p] }

// setDataPhase changes the phase of the data.
func (m *Machine) setDataPhase(to dataPhase) {
	m.assert(slices.Contains(dataTransitions[m.data], to), "the data's phase %d may follow %d", uint64(to), uint64(m.data))
	m.data = to
}

// Incomplete reports whether the data are unusable, because a full sync is running or needed.
func (m *Machine) Incomplete() bool { return m.data >= dataVoid }
