package clientio

// loopOutput is the pending output of a client to which only the loop writes.
type loopOutput struct {
	// dirty is set while the connection is in the driver's dirty list.
	dirty bool
	// borrowed is the output since the last Flush, if it came in one piece. It is the node's
	// memory.
	borrowed []byte
	// kept is set if the node will not reuse borrowed.
	kept bool
	// queue holds all other unwritten output. Either borrowed or queue is empty.
	queue outputQueue
	// blocked is set while the connection accepts no more.
	blocked bool
	// slowed is set while reading is paused for backpressure.
	slowed bool
	// broken is set once nothing more can be sent.
	broken bool
	// reportDrained is set if the node waits for the output to drain.
	reportDrained bool
	outputLimiter
}

// add queues bytes. See Driver.Send for kept.
func (o *loopOutput) add(bytes []byte, kept bool) {
	if o.borrowed == nil && o.queue.size == 0 {
		o.borrowed, o.kept = bytes, kept
		return
	}
	o.retain()
	o.queue.add(bytes, kept)
}

// retain moves the borrowed bytes into the queue.
func (o *loopOutput) retain() {
	if o.borrowed != nil {
		o.queue.add(o.borrowed, o.kept)
		o.borrowed = nil
	}
}

// queued returns the number of unwritten bytes.
func (o *loopOutput) queued() int { return len(o.borrowed) + o.queue.size }

// drop discards the unwritten output.
func (o *loopOutput) drop() {
	o.borrowed = nil
	o.queue.clear()
}
