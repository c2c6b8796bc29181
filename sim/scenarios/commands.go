package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawExtras draws the workload's further command families, and how clients call scripts.
func (s *builder) drawExtras() {
	source, extras := random.Derive(s.options.Seed, "extras"), &s.workload.Extras
	for _, weight := range []*int{&extras.Rearrange, &extras.FieldExpiry, &extras.ReplicaReads, &extras.Keyless} {
		if source.Chance(500_000) {
			*weight = 2 + source.IntN(15)
		}
	}
	// A copy in parts takes milliseconds, so only frequent changes to a collection hit one.
	if s.config.Scale > 0 && source.Chance(400_000) {
		extras.Rearrange, s.workload.Tags, s.config.Scale = 100+source.IntN(300), 1, min(s.config.Scale, 35+source.IntN(5))
		s.config.RecordBytes = min(s.config.RecordBytes, 100)
	}
	if source.Chance(300_000) {
		extras.LargeMessages = 1 + source.IntN(5)
	}
	for _, share := range []*int{&s.config.Functions, &s.config.UndeclaredKeys} {
		if source.Chance(300_000) {
			*share = 10_000 + source.IntN(300_000)
		}
	}
}

// drawComposed gives most runs, and all in standalone mode, operations from the command table's
// grammar. They are at least a fifth of such a run's operations, and some have observers.
func (s *builder) drawComposed() {
	source, w := random.Derive(s.options.Seed, "composed"), &s.workload
	if source.Chance(300_000) && s.config.Databases == 0 {
		return
	}
	others := w.Extras.Rearrange + w.Extras.Conditional + w.Extras.References
	for _, weight := range w.Weights {
		others += weight
	}
	w.Extras.Composed = 1 + others/(1+source.IntN(4))
	w.Extras.Observers = oneOf(source, 100_000, 300_000, 900_000)
	w.Extras.Notifications = source.Chance(300_000)
	// These runs are few, and spend little on the cluster, so they get many more such operations.
	if s.config.Databases > 0 || s.focus == onQuiet {
		w.Extras.Composed *= 3
		w.Extras.Databases *= 3
		w.Weights[cluster.FamilyChannels] += 10
		w.Pause /= 2
	}
	// Time passes, and the node's state changes, between the commands of a slow operation.
	if s.config.ScriptPause == 0 && s.focus != onQuiet && source.Chance(500_000) {
		s.config.ScriptPause = source.Duration(time.Millisecond, 5*time.Millisecond)
	}
}

// drawMemoryChanges makes clients remove and restore maxmemory in some runs that have one. Nodes
// then have much to evict at once, and a tenacity of 0 makes writes wait for that.
func (s *builder) drawMemoryChanges() {
	source := random.Derive(s.options.Seed, "memory changes")
	if s.config.MaxMemory == 0 || !source.Chance(600_000) {
		return
	}
	s.drawHotInputs(source, 30, func(string, int) []string {
		if source.Chance(250_000) {
			return []string{"CONFIG", "SET", "maxmemory-eviction-tenacity", "0"}
		}
		return []string{"CONFIG", "SET", "maxmemory", fmt.Sprint(oneOf(source, 0, s.config.MaxMemory))}
	})
}
