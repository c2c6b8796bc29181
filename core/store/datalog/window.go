package datalog

import "github.com/ember-cluster/ember/core/store/keyspace"

// mutationsAtOnce is the number of mutations that are decoded before the first is applied.
const mutationsAtOnce = 32

// Window applies logged mutations in batches and prefetches their keys, as a primary does with
// pipelined commands.
type Window struct {
	mutations [mutationsAtOnce]keyspace.Mutation
}

// Apply is EachMutation with prefetching, for a function that applies the mutations to space. It
// ends any prefetch window that space has open.
func (w *Window) Apply(space *keyspace.Space, body []byte, apply func(*keyspace.Mutation)) (count uint64, err error) {
	space.EndWindow()
	for len(body) > 0 {
		together := w.mutations[:0]
		for len(body) > 0 && len(together) < mutationsAtOnce {
			e, size, err := keyspace.DecodeMutation(body)
			if err != nil {
				space.EndWindow()
				return count, err
			}
			space.Expect(e.Slot, e.Key)
			together = append(together, e)
			body = body[size:]
		}
		space.Prefetch()
		for i := range together {
			apply(&together[i])
		}
		space.EndWindow()
		clear(together) // they would keep the body alive
		count += uint64(len(together))
	}
	return count, nil
}
