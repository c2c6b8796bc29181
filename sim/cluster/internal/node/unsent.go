package node

import (
	"hash/crc32"

	"github.com/ember-cluster/ember/core"
)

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
