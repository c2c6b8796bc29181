package shard

import "github.com/ember-cluster/ember/core/keyspace"

// effectsAtOnce is how many effects are read before the first of them is applied.
const effectsAtOnce = 32

// Window applies the effects of a log as a primary executes commands: some at a time, so that the memory which they need is on its way.
type Window struct {
	effects [effectsAtOnce]keyspace.Effect
}

// Apply is EachEffect for a function that applies them to a space, which forgets what it has expected before.
func (w *Window) Apply(space *keyspace.Space, body []byte, apply func(*keyspace.Effect)) (count uint64, err error) {
	space.EndWindow()
	for len(body) > 0 {
		together := w.effects[:0]
		for len(body) > 0 && len(together) < effectsAtOnce {
			e, size, err := keyspace.DecodeEffect(body)
			if err != nil {
				space.EndWindow()
				return count, err
			}
			space.Expect(e.Slot, e.Key)
			together, body = append(together, e), body[size:]
		}
		space.Prefetch()
		for i := range together {
			apply(&together[i])
		}
		space.EndWindow()
		clear(together) // they would keep the body in memory
		count += uint64(len(together))
	}
	return count, nil
}
