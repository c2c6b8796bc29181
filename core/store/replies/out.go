package replies

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/internal/tally"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// Gate is the node's decision on when replies may be sent. It is consulted once for each run of
// consecutive replies to a client.
type Gate interface {
	// Withholds reports whether a reply that depends on the log up to position until must wait.
	Withholds(until uint64) bool
	// Doubts reports whether a read made at the given time may be stale, because the node has not
	// yet confirmed that it had not been replaced by then.
	Doubts(read time.Duration) bool
	// Reading returns the time to pass to Doubts for a read made now.
	Reading() time.Duration
}

// Limits bound the output to each client, in bytes.
type Limits struct {
	// Burst is the amount that can be sent to a client before its next commands wait for the output
	// to drain.
	Burst int
	// Waiting is the amount that can be parked before the client's next commands wait. Pushes is
	// the additional amount allowed for pushes.
	Waiting, Pushes int
}

// Counters count the output to clients.
type Counters struct {
	// Outputs is the number of reply effects, and OutputBytes their total size.
	Outputs, OutputBytes uint64
}

// Out collects the output to all clients during a step.
type Out struct {
	// Writer receives replies. Its bytes from offset written on are unsent and belong to the queue
	// to.
	Writer  resp.Writer
	written int
	to      *Queue
	// attachments belong between the unsent bytes, in this order. attached is their size, and
	// everAttached the size of all attachments so far.
	attachments            []attachment
	attached, everAttached int
	// Answered, unless nil, is set to true whenever a promised reply is completed, so that the node
	// releases the reply in the same step.
	Answered *bool
	// Waited, unless nil, is called with the time for which a reply has waited for the Gate, when
	// it is sent.
	Waited func(time.Duration)
	// Sizes repeats two figures of each open client by its ClientID, so that INFO need not visit
	// the clients.
	Sizes struct{ Parked, LargestSent tally.Tally }
	// waiting lists the queues with parked replies, in the order in which they first parked one.
	waiting  []*Queue
	at       *step.Current
	gate     Gate
	limits   Limits
	counters *Counters
	marks    *marks.Set
}

// attachment is a part of a reply that is sent from where it is, instead of from the Writer.
type attachment struct {
	// at is the offset in the Writer before which the bytes belong.
	at    int
	bytes []byte
}

// New returns an Out that emits its effects to at. marks may be nil.
func New(at *step.Current, gate Gate, limits Limits, counters *Counters, marks *marks.Set) Out {
	return Out{Writer: resp.Writer{Protocol: 2}, at: at, gate: gate, limits: limits, counters: counters, marks: marks}
}

// Begin starts a step, and reuses the buffer of the previous one unless that is large.
func (o *Out) Begin() {
	if o.isLarge() {
		o.Writer.Buf = nil
	}
	o.Writer.Reset()
	o.written = 0
	o.to = nil
	o.dropAttachments()
}

// isLarge reports whether the step's output has outgrown step.MaxArena. Its memory is then never
// reused, so neither a parked reply nor the driver needs a copy.
func (o *Out) isLarge() bool {
	return max(cap(o.Writer.Buf), o.Writer.Len()) > o.at.Scale.Of(step.MaxArena)
}

// To directs the writer's next bytes to a client, in that client's protocol version.
func (o *Out) To(q *Queue) {
	if o.to != q {
		o.Flush()
		o.to = q
	}
	o.Writer.Protocol = q.session.Protocol
}

// AttachBulk writes a bulk string without copying it. The text must never change.
func (o *Out) AttachBulk(text []byte) {
	o.marks.Hit(marks.StringAttached)
	header := strconv.AppendInt(append(o.Writer.Buf, '$'), int64(len(text)), 10)
	o.Writer.Buf = append(header, "\r\n"...)
	o.attachments = append(o.attachments, attachment{at: o.Writer.Len(), bytes: text})
	o.attached += len(text)
	o.everAttached += len(text)
	o.Writer.Buf = append(o.Writer.Buf, "\r\n"...)
}

// Attached returns the size of all texts that AttachBulk has been given. Only differences are
// meaningful, because it may wrap around.
func (o *Out) Attached() int { return o.everAttached }

func (o *Out) dropAttachments() {
	if len(o.attachments) > 0 {
		clear(o.attachments)
		o.attachments = o.attachments[:0]
		o.attached = 0
	}
}

// Unsent returns the number of bytes written but not yet sent.
func (o *Out) Unsent() int { return o.Writer.Len() - o.written + o.attached }

// Full reports whether enough has been written that it should be flushed.
func (o *Out) Full() bool { return o.Unsent() >= o.limits.Burst }

// Flush sends the written replies, or parks them if they must wait.
func (o *Out) Flush() {
	if o.Writer.Len() == o.written {
		return
	}
	if q := o.to; o.Waits(q, q.Until) || (q.Read > 0 && o.gate.Doubts(q.Read)) {
		o.parkWritten(q)
	} else {
		o.sendWritten(q)
	}
	o.dropAttachments()
}

func (o *Out) parkWritten(q *Queue) {
	r := &Reply{ready: true, waitPosition: q.Until, read: q.Read}
	r.bytes = r.short[:0]
	if len(q.waiting) == 0 || q.waiting[0].timed { // otherwise it waits for a promised reply or a push
		r.timed = true
		r.parkedAt = o.at.Now
	}
	if unsent, whole := o.contiguous(); whole && !o.isLarge() {
		r.bytes = append(r.bytes, unsent...)
		o.enqueue(q, r)
		o.Writer.Truncate(o.written)
		return
	}
	o.takeParts(func(part []byte, kept, last bool) {
		r.bytes = part
		if !kept {
			r.bytes = slices.Clone(part)
		}
		r.kept = true
		o.enqueue(q, r)
		if !last {
			r = &Reply{ready: true}
		}
	})
}

func (o *Out) sendWritten(q *Queue) {
	drain := o.Full()
	if unsent, whole := o.contiguous(); whole {
		o.written += len(unsent)
		o.Send(q, unsent, drain, o.isLarge())
		return
	}
	o.takeParts(func(part []byte, kept, last bool) { o.Send(q, part, drain && last, kept) })
}

// contiguous returns the unsent bytes if they lie in one buffer, as they usually do.
func (o *Out) contiguous() (unsent []byte, whole bool) {
	buffer := o.Writer.Buf
	start := len(buffer) - o.Unsent()
	if start < 0 || len(o.attachments) > 0 {
		return nil, false
	}
	return slices.Clip(buffer[start:]), true
}

// takeParts passes on the unsent pieces and attachments in order. kept says that the memory of a
// part is never reused.
func (o *Out) takeParts(take func(part []byte, kept, last bool)) {
	attachments, kept := o.attachments, o.isLarge()
	for o.written < o.Writer.Len() {
		part := o.Writer.From(o.written)
		attaches := len(attachments) > 0 && attachments[0].at < o.written+len(part)
		if attaches {
			part = part[:attachments[0].at-o.written]
		}
		o.written += len(part)
		take(slices.Clip(part), kept, o.written == o.Writer.Len())
		if attaches {
			take(attachments[0].bytes, true, false)
			attachments = attachments[1:]
		}
	}
}

// Waits reports whether new output to q that depends on the log up to until must be parked.
func (o *Out) Waits(q *Queue, until uint64) bool {
	return len(q.waiting) > 0 || o.gate.Withholds(until)
}

// Send sends bytes immediately. If drain is set, the client's next commands wait until the output
// has drained. kept means that the memory of bytes will not be reused.
func (o *Out) Send(q *Queue, bytes []byte, drain, kept bool) {
	kind := step.Reply
	if drain {
		kind = step.ReplyAndDrain
		q.held |= draining
	}
	o.emit(q, step.Effect{Kind: kind, Client: q.client, Bytes: bytes, Kept: kept})
}

// Probe makes the client's next commands wait until the output has drained, however little there is, and
// first for a reply if any is parked. The driver then has the chance to find that the client has gone.
func (o *Out) Probe(q *Queue) {
	q.held |= probing
	if len(q.waiting) == 0 {
		o.Send(q, nil, true, false) // even if it is draining, because the driver must learn of the probe
	}
}

// drainProbe asks for the drain that ends a probe, if there is one and it has not asked yet.
func (o *Out) drainProbe(q *Queue) {
	if q.held&(probing|draining) == probing {
		o.Send(q, nil, true, false)
	}
}

func (o *Out) emit(q *Queue, reply step.Effect) {
	if q.dropped {
		return
	}
	size := len(reply.Bytes)
	o.counters.Outputs++
	o.counters.OutputBytes += uint64(size)
	q.session.Sent += uint64(size)
	if size > q.session.LargestSent {
		q.session.LargestSent = size
		o.recordSizes(q)
	}
	o.at.Emit(reply)
}

// recordSizes updates q's figures in Sizes.
func (o *Out) recordSizes(q *Queue) {
	if q.dropped {
		return
	}
	o.Sizes.Parked.Set(int(q.client), q.size)
	o.Sizes.LargestSent.Set(int(q.client), q.session.LargestSent)
}

// Promise parks a placeholder for a reply that is not known yet, after the client's earlier
// replies.
func (o *Out) Promise(q *Queue) *Reply {
	o.Flush()
	r := &Reply{muted: q.session.Muted(), reads: q.Read > 0, answered: o.Answered}
	o.enqueue(q, r)
	return r
}

func (o *Out) enqueue(q *Queue, r *Reply) {
	o.marks.Hit(marks.ReplyParked)
	if len(q.waiting) == 0 {
		o.waiting = append(o.waiting, q)
	}
	q.waiting = append(q.waiting, r)
	q.size += len(r.bytes)
	o.recordSizes(q)
	if q.size > o.limits.Waiting && q.held&full == 0 {
		q.held |= full
		q.fullAt = o.at.Now
	}
}

// Push sends an out-of-band message. The bytes are borrowed from the step, and depend on the log up
// to until. Push reports false if too much output is parked. The caller must then disconnect the
// client, because delaying its commands would not slow down pushes.
func (o *Out) Push(q *Queue, lent []byte, until uint64) (fits bool) {
	if q == o.to {
		o.Flush() // earlier replies come first
	}
	if o.Waits(q, until) {
		o.enqueue(q, &Reply{ready: true, push: true, waitPosition: until, bytes: append([]byte(nil), lent...)})
	} else {
		q.unread += len(lent)
		o.Send(q, lent, q.unread >= o.limits.Burst && !q.Draining(), !o.at.Reuses())
	}
	return q.size <= o.limits.Waiting+o.limits.Pushes
}

// TakePushes removes the pushes that are parked after q's last reply, so that the caller can add to
// that reply. It must then pass them to ReturnPushes.
func (o *Out) TakePushes(q *Queue) []*Reply {
	first := len(q.waiting)
	for first > 0 && q.waiting[first-1].push {
		first--
		q.size -= len(q.waiting[first].bytes)
	}
	pushes := slices.Clone(q.waiting[first:])
	q.waiting = slices.Delete(q.waiting, first, len(q.waiting))
	return pushes
}

// ReturnPushes parks the result of TakePushes after all that has been written since.
func (o *Out) ReturnPushes(q *Queue, pushes []*Reply) {
	o.Flush()
	if q.dropped {
		return
	}
	for _, r := range pushes {
		o.enqueue(q, r)
	}
}

// Waiting returns the queues with parked replies, in the order in which they first parked one. It
// may include queues of disconnected clients.
func (o *Out) Waiting() []*Queue { return o.waiting }

// TakeWaiting returns and clears that list. The caller must call Release and then List for each
// queue.
func (o *Out) TakeWaiting() []*Queue {
	waiting := o.waiting
	o.waiting = nil
	return waiting
}

// List puts q back on the list if it still has parked replies.
func (o *Out) List(q *Queue) {
	if len(q.waiting) > 0 {
		o.waiting = append(o.waiting, q)
	}
}

// Release sends q's parked replies up to the first that must still wait. It reports whether the
// queue is now empty.
func (o *Out) Release(q *Queue) (empty bool) {
	for len(q.waiting) > 0 && o.sendable(q.waiting[0]) {
		o.marks.Hit(marks.ParkedReplySent)
		if r := q.waiting[0]; r.timed && o.Waited != nil {
			o.Waited(o.at.Now - r.parkedAt)
		}
		bytes, kept := q.waiting[0].bytes, q.waiting[0].kept
		q.waiting[0] = nil
		if len(q.waiting) == 1 {
			q.waiting = q.waiting[:0] // the next reply reuses the memory
		} else {
			q.waiting = q.waiting[1:]
		}
		o.emit(q, step.Effect{Kind: step.Reply, Client: q.client, Bytes: bytes, Kept: kept})
		o.drainProbe(q)
	}
	if len(q.waiting) > 0 {
		return false
	}
	q.size = 0
	o.recordSizes(q)
	q.held &^= full
	if cap(q.waiting) > 1 {
		q.waiting = nil
	}
	return true
}

// sendable reports whether a reply is complete and everything that it reveals is committed and
// confirmed.
func (o *Out) sendable(r *Reply) bool {
	if r.ready && r.reads { // a promised reply may have read data at any time until now
		r.reads = false
		r.read = o.gate.Reading()
	}
	return r.ready && !o.gate.Withholds(r.waitPosition) && (r.read == 0 || !o.gate.Doubts(r.read))
}

// Check verifies that q's first parked reply has a reason to wait, and that q is listed as waiting.
func (o *Out) Check(q *Queue) error {
	switch {
	case len(q.waiting) == 0:
		return nil
	case !q.waiting[0].reads && o.sendable(q.waiting[0]):
		return fmt.Errorf("replies: client %d has a sendable reply that is still parked", q.client)
	case !slices.Contains(o.waiting, q):
		return fmt.Errorf("replies: client %d has parked replies but is not listed as waiting", q.client)
	}
	return nil
}
