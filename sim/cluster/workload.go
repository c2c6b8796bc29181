package cluster

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Workload describes the operations that clients send. Its Draw method generates them before the
// run, as the inputs of a plan.
type Workload = workload.Workload

// Extras has the weights of the command families that Workload.Weights does not list.
type Extras = workload.Extras

// Family is a group of commands that a Workload draws with a common weight.
type Family = workload.Family

// The command families, which index Workload.Weights. FamilyCount is their number.
const (
	FamilyGet          = workload.FamilyGet
	FamilySet          = workload.FamilySet
	FamilySetOptions   = workload.FamilySetOptions
	FamilyDelete       = workload.FamilyDelete
	FamilyAppend       = workload.FamilyAppend
	FamilyCounter      = workload.FamilyCounter
	FamilyMulti        = workload.FamilyMulti
	FamilyExpiry       = workload.FamilyExpiry
	FamilyInspect      = workload.FamilyInspect
	FamilyRename       = workload.FamilyRename
	FamilyBits         = workload.FamilyBits
	FamilyTransaction  = workload.FamilyTransaction
	FamilyWatch        = workload.FamilyWatch
	FamilyCrossSlot    = workload.FamilyCrossSlot
	FamilyHalf         = workload.FamilyHalf
	FamilyScan         = workload.FamilyScan
	FamilyCrowd        = workload.FamilyCrowd
	FamilyLarge        = workload.FamilyLarge
	FamilySeveralSlots = workload.FamilySeveralSlots
	FamilyPurge        = workload.FamilyPurge
	FamilyCache        = workload.FamilyCache
	FamilyChannels     = workload.FamilyChannels
	FamilyPause        = workload.FamilyPause
	FamilyProposal     = workload.FamilyProposal
	FamilyQuit         = workload.FamilyQuit
	FamilyFlush        = workload.FamilyFlush
	FamilyCollections  = workload.FamilyCollections
	FamilyWaiting      = workload.FamilyWaiting
	FamilyStreams      = workload.FamilyStreams
	FamilySettings     = workload.FamilySettings
	FamilyCount        = workload.FamilyCount
)

// DefaultWorkload returns a mix of nearly all families.
func DefaultWorkload() Workload { return workload.Default() }

// DrawWorkload returns a workload with random families, weights and numbers of keys.
func DrawWorkload(source *random.Stream) Workload { return workload.Random(source) }
