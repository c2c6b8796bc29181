package node

import (
	"hash/crc32"

	"github.com/ember-cluster/ember/core"
)

// Invariant: neither the node nor the driver keeps a borrowed buffer after a step. The driver
// overwrites those buffers, so that a violation makes some other check fail.

// reclaimBuffers overwrites the buffers of a step's event and effects, after the effects have been
// carried out. It spares data log records and buffers that the node gave away.
func (d *driver) reclaimBuffers(event core.Event, effects []core.Effect) {
	if d.env.Facts.Unchecked {
		return
	}
	switch e := event.(type) {
	case *core.ClientBatch:
		for i := range e.Inputs {
			poison(e.Inputs[i].Bytes)
		}
	case *core.Datagram:
		poison(e.Bytes)
	case *core.StreamData:
		poison(e.Bytes)
	case *core.DataRecords:
		for _, record := range e.Records {
			poison(record)
		}
	}
	if !d.unsent.step(effects) {
		d.env.Facts.Failf("reply", "%s changed the memory of a reply that it had given to its driver", d.host.Name())
	}
	poisonEffects(effects)
}

// poisonEffects spares the bytes that any effect gives away. The subscribers of a channel share one
// message, which the node may lend to the first and give to the next, if its arena grows meanwhile.
func poisonEffects(effects []core.Effect) {
	given := map[*byte]bool{}
	for i := range effects {
		if e := &effects[i]; e.Kept && len(e.Bytes) > 0 {
			given[&e.Bytes[0]] = true
		}
	}
	for i := range effects {
		e := &effects[i]
		isRecord := e.Kind == core.Append && e.Log == core.DataLog
		if len(e.Bytes) > 0 && !isRecord && !given[&e.Bytes[0]] {
			poison(e.Bytes)
		}
	}
}

// poison fills a buffer with invalid bytes.
func poison(bytes []byte) {
	for len(bytes) > 0 {
		bytes = bytes[copy(bytes, poisonBytes[:]):]
	}
}

var poisonBytes = func() (n [4 << 10]byte) {
	for i := range n {
		n[i] = 0xEE
	}
	return n
}()

// unsentSteps is the number of steps for which a slow client might leave a reply unsent.
const unsentSteps = 32

// unsentReplies has the recent replies whose memory the node has given away. A real driver sends
// such a reply without a copy, while the node goes on changing the value that it shows. The
// simulated network copies it at once, so no client would notice if the node changed that memory.
type unsentReplies struct {
	steps   int
	replies []unsentReply
}

type unsentReply struct {
	bytes []byte
	sum   uint32
	// due is the step after which the reply counts as sent.
	due int
}

// step adds the replies of a step, and reports whether those that are due have stayed the same.
func (u *unsentReplies) step(effects []core.Effect) (intact bool) {
	u.steps++
	for i := range effects {
		if e := &effects[i]; e.Kept && (e.Kind == core.Reply || e.Kind == core.ReplyAndDrain) {
			u.replies = append(u.replies, unsentReply{e.Bytes, crc32.ChecksumIEEE(e.Bytes), u.steps + unsentSteps})
		}
	}
	for len(u.replies) > 0 && u.replies[0].due <= u.steps {
		reply := u.replies[0]
		u.replies = u.replies[1:]
		if crc32.ChecksumIEEE(reply.bytes) != reply.sum {
			return false
		}
	}
	return true
}
