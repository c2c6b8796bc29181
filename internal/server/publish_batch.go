package server

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
)

// publishBatch collects the published messages for other nodes, because a write to a stream and the
// wake-up of the peer cost more than the PUBLISH itself.
//
// The messages of a step usually leave at its end, before its replies. If they were many, the next
// ones wait for up to publishDelay. A single client without pipelining therefore never causes a
// wait. Any other message takes the waiting ones along, so it is neither delayed nor overtakes them.
type publishBatch struct {
	joiner streamJoiner
	// waiting are effects of kind SendStream, whose bytes are copies in buffer.
	waiting []core.Effect
	buffer  []byte
	// sendAt is the earliest time for the next batch.
	sendAt time.Duration
}

const (
	publishDelay = 250 * time.Microsecond
	// manyPublished is the number of messages to one node after which the next batch waits.
	manyPublished = 4
	// maxPublishBatch limits the bytes that wait, for all nodes together.
	maxPublishBatch = 256 << 10
)

// sendLeading executes or queues the SendStream effects with which effects begins, and returns the
// others.
func (b *publishBatch) sendLeading(effects []core.Effect, send func(core.StreamID, []byte)) (rest []core.Effect) {
	n, size, mayWait := 0, len(b.buffer), true
	for ; n < len(effects) && effects[n].Kind == core.SendStream; n++ {
		message := effects[n].Bytes
		size += len(message)
		mayWait = mayWait && wire.KindOf(message) == wire.KindPublish && len(message) <= maxJoined/2
	}
	switch {
	case mayWait && size <= maxPublishBatch:
		for i := range n {
			start := len(b.buffer)
			b.buffer = append(b.buffer, effects[i].Bytes...)
			b.waiting = append(b.waiting, core.Effect{Kind: core.SendStream, Stream: effects[i].Stream, Bytes: b.buffer[start:]})
		}
	case len(b.waiting) > 0:
		b.waiting = append(b.waiting, effects[:n]...)
		b.flush(send)
	default:
		b.joiner.sendLeading(effects, send)
	}
	return effects[n:]
}

// deadline returns when sendDue has something to send, or core.Never.
func (b *publishBatch) deadline() time.Duration {
	if len(b.waiting) == 0 {
		return core.Never
	}
	return b.sendAt
}

// sendDue sends the waiting messages if their time has come.
func (b *publishBatch) sendDue(now time.Duration, send func(core.StreamID, []byte)) {
	if now < b.deadline() {
		return
	}
	toOneNode := 0
	for i := range b.waiting {
		if b.waiting[i].Stream == b.waiting[0].Stream {
			toOneNode++
		}
	}
	if toOneNode >= manyPublished {
		b.sendAt = now + publishDelay
	}
	b.flush(send)
}

// flush sends the waiting messages now.
func (b *publishBatch) flush(send func(core.StreamID, []byte)) {
	b.joiner.sendLeading(b.waiting, send)
	clear(b.waiting)
	b.waiting = b.waiting[:0]
	b.buffer = b.buffer[:0]
}
