package checker

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// config is one possible configuration at an instant: the state of the keys, and which of the calls
// in flight have already taken effect.
type config[V any] struct {
	// done holds the sorted indexes of those calls.
	done  []int
	state *state[V]
}

// frontier is the set of configurations possible at an instant. It has at most one for each set of
// done calls.
type frontier[V any] struct {
	configs []config[V]
	index   map[string]int // index into configs, by configKey
	key     []byte         // scratch buffer for configKey
	search  *search[V]     // compares states
}

func newFrontier[V any](x *search[V]) *frontier[V] {
	return &frontier[V]{index: map[string]int{}, search: x}
}

// configKey appends the map key for a set of calls to buf.
func configKey(buf []byte, done []int) []byte {
	for _, i := range done {
		buf = binary.AppendUvarint(buf, uint64(i))
	}
	return buf
}

// add adds a configuration, merging it with any that has the same done calls.
func (f *frontier[V]) add(done []int, s *state[V]) {
	f.key = configKey(f.key[:0], done)
	i, ok := f.index[string(f.key)]
	if !ok {
		f.index[string(f.key)] = len(f.configs)
		f.configs = append(f.configs, config[V]{done, s})
		return
	}
	f.configs[i].state = f.search.join(f.configs[i].state, s)
}

// equal reports whether two frontiers have the same configurations, in any order.
func (f *frontier[V]) equal(other *frontier[V]) bool {
	if len(f.configs) != len(other.configs) {
		return false
	}
	for _, c := range f.configs {
		i, ok := other.index[string(configKey(nil, c.done))]
		if !ok || !f.search.equal(c.state, other.configs[i].state) {
			return false
		}
	}
	return true
}

// hash returns a hash that is the same for equal frontiers.
func (f *frontier[V]) hash() uint64 {
	hash := uint64(0)
	for _, c := range f.configs {
		configHash := f.search.hash(c.state)
		for _, i := range c.done {
			configHash = mix(configHash + uint64(i))
		}
		hash ^= mix(configHash)
	}
	return hash
}

// mentions reports whether call is done in any configuration.
func (f *frontier[V]) mentions(call int) bool {
	return slices.ContainsFunc(f.configs, func(c config[V]) bool { return slices.Contains(c.done, call) })
}

// shownConfigs is the number of alternatives that describe prints.
const shownConfigs = 6

// describe formats the possible values of the keys at the given positions, each with the calls that
// are done in that case.
func (f *frontier[V]) describe(keys []string, positions []int, calls []*call) string {
	var texts []string
	count := 0
	for _, c := range f.configs {
		for _, world := range c.state.worlds {
			if count++; count > shownConfigs {
				continue
			}
			var words []string
			for _, pos := range positions {
				words = append(words, f.search.object.DescribeValue(keys[pos], world[pos]))
			}
			for _, i := range c.done {
				words = append(words, fmt.Sprintf("after #%d", calls[i].operation.ID))
			}
			texts = append(texts, strings.Join(words, " "))
		}
	}
	if count > shownConfigs {
		texts = append(texts, fmt.Sprintf("one of %d other states", count-shownConfigs))
	}
	return strings.Join(texts, ", or ")
}

// withIndex returns a copy of the sorted list done with i inserted.
func withIndex(done []int, i int) []int {
	at, _ := slices.BinarySearch(done, i)
	return slices.Insert(slices.Clone(done), at, i)
}

// withoutIndex returns a copy of done with i removed.
func withoutIndex(done []int, i int) []int {
	return slices.DeleteFunc(slices.Clone(done), func(j int) bool { return i == j })
}
