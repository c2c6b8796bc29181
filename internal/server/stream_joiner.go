package server

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core"
)

// streamJoiner joins the small messages that one step sends on a stream, such as those of many
// PUBLISH commands. Each would otherwise cost a system call, and often wake the peer.
type streamJoiner struct {
	// order and joined are scratch space.
	order  []int
	joined []byte
}

// maxJoined limits the bytes that are copied for one write.
const maxJoined = 32 << 10

// sendLeading executes the SendStream effects with which effects begins, and returns the others.
// Each stream keeps the order of its bytes.
func (j *streamJoiner) sendLeading(effects []core.Effect, send func(core.StreamID, []byte)) (rest []core.Effect) {
	j.order = j.order[:0]
	for i := 0; i < len(effects) && effects[i].Kind == core.SendStream; i++ {
		j.order = append(j.order, i)
	}
	slices.SortFunc(j.order, func(a, b int) int {
		return cmp.Or(cmp.Compare(effects[a].Stream, effects[b].Stream), a-b)
	})
	for k, i := range j.order {
		stream, data := effects[i].Stream, effects[i].Bytes
		joinsNext := false
		if k+1 < len(j.order) {
			next := &effects[j.order[k+1]]
			joinsNext = next.Stream == stream && len(j.joined)+len(data)+len(next.Bytes) <= maxJoined
		}
		if joinsNext || len(j.joined) > 0 {
			j.joined = append(j.joined, data...)
			data = j.joined
		}
		if !joinsNext {
			send(stream, data)
			j.joined = j.joined[:0]
		}
	}
	return effects[len(j.order):]
}
