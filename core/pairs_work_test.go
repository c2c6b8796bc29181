package core

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// maxStepWork bounds the work of a step. The nodes have a few hundred keys, so a step may visit
// each several times, but cannot search among them by trial and error.
const maxStepWork = 5000

// workMeter counts the work of a step: the keys that it visits or changes, the random numbers that
// it draws, and the questions that its commands ask the node. It stands between the commands and
// the node, so that it can also interrupt a command that would never return.
type workMeter struct {
	commandHost
	h         *harness
	questions uint64
	// work and source are those of the node when the step began.
	work   uint64
	source random.Stream
}

func attachMeter(h *harness) *workMeter {
	m := &workMeter{commandHost: commandHost{h.node}, h: h, work: h.work(), source: *h.node.options.Random}
	h.node.context.Server = m
	return m
}

func (m *workMeter) Random() *random.Stream {
	m.countQuestion()
	return m.commandHost.Random()
}

func (m *workMeter) MustHideExpired() bool {
	m.countQuestion()
	return m.commandHost.MustHideExpired()
}

func (m *workMeter) Apply(mutation *keyspace.Mutation) {
	m.countQuestion()
	m.commandHost.Apply(mutation)
}

func (m *workMeter) countQuestion() {
	m.questions++
	m.limit(m.questions)
}

func (m *workMeter) limit(work uint64) {
	if work > maxStepWork {
		m.h.t.Fatalf("a step does more than %d units of work", maxStepWork)
	}
}

// endStep checks the work of a step. It counts the random numbers by drawing them again.
func (m *workMeter) endStep() {
	work := m.questions + m.h.work() - m.work
	for m.limit(work); m.source != *m.h.node.options.Random; m.limit(work) {
		m.source.Uint64()
		work++
	}
	m.questions, m.work = 0, m.h.work()
}
