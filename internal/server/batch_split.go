package server

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/clientio"
)

// batchSplitter divides the clients' input into several steps while replies are large. The node
// collects the replies of a step in one buffer, which should stay in the processor's cache until
// it is written. The splitter predicts their size from the previous batch, and likewise chooses the
// size of the next reads.
type batchSplitter struct {
	// perInput is the average size of the replies to one input of the previous batch.
	perInput uint64
	// largeRequests is set if the previous batch had largeRequest bytes for each command.
	largeRequests bool
	// input is the size of the previous batch in bytes, and took the loop's time for it.
	input uint64
	took  time.Duration
	part  core.ClientBatch
}

// stepReplyBytes is the size of the replies that one step should produce.
const stepReplyBytes = 256 << 10

// largeRequest is the size from which the driver should read more at once.
const largeRequest = 8 << 10

// longestRead is how long the commands of one read should take at most.
const longestRead = 2 * time.Millisecond

// readSize returns how much the driver should read from a connection at once.
func (s *batchSplitter) readSize() clientio.ReadSize {
	switch {
	case s.largeRequests:
		return clientio.LongRead
	case s.took > longestRead*time.Duration(s.input)/time.Duration(clientio.UsualRead):
		return clientio.ShortRead
	}
	return clientio.UsualRead
}

// step passes a batch, which is not empty, to the node.
func (s *batchSplitter) step(l *loop, batch *core.ClientBatch) {
	counters := l.node.Counters()
	output, input, commands := counters.OutputBytes, counters.InputBytes, counters.Commands
	for s.part.Inputs = range slices.Chunk(batch.Inputs, int(stepReplyBytes/(s.perInput+1))+1) {
		l.stepClients(&s.part)
	}
	s.perInput = (counters.OutputBytes - output) / uint64(len(batch.Inputs))
	s.input = counters.InputBytes - input
	if counters.Commands > commands { // otherwise the batch had only parts of requests
		s.largeRequests = s.input/(counters.Commands-commands) >= largeRequest
	}
}
