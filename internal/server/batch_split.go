package server

import (
	"slices"

	"github.com/ember-cluster/ember/core"
)

// batchSplitter divides the clients' input into several steps while replies are large. The node
// collects the replies of a step in one buffer, which should stay in the processor's cache until
// it is written. The splitter predicts their size from the previous batch.
type batchSplitter struct {
	// perInput is the average size of the replies to one input of the previous batch.
	perInput uint64
	part     core.ClientBatch
}

// stepReplyBytes is the size of the replies that one step should produce.
const stepReplyBytes = 256 << 10

// step passes a batch, which is not empty, to the node.
func (s *batchSplitter) step(l *loop, batch *core.ClientBatch) {
	before := l.node.Counters().OutputBytes
	for s.part.Inputs = range slices.Chunk(batch.Inputs, int(stepReplyBytes/(s.perInput+1))+1) {
		l.step(&s.part)
	}
	s.perInput = (l.node.Counters().OutputBytes - before) / uint64(len(batch.Inputs))
}
