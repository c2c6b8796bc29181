package command

import (
	"cmp"
	"slices"
)

// heavyKeys finds the keys with the greatest total weight in bounded memory. It is the batched form
// of the Space-Saving algorithm: when the table is full, it drops the lighter half.
type heavyKeys struct {
	keys  []heavyKey
	index map[string]int
	// dropped is the greatest estimate of a key that was dropped.
	dropped int64
}

// heavyKey is a key with its weight since it entered the table, and the most that it had before.
type heavyKey struct {
	name           string
	weight, missed int64
}

const (
	maxHeavyKeys = 2048
	// maxHeavyKeyLength is the number of leading bytes by which keys are told apart.
	maxHeavyKeyLength = 1024
)

// add adds weight to a key. h may be nil.
func (h *heavyKeys) add(key []byte, weight int64) {
	if h == nil {
		return
	}
	key = key[:min(len(key), maxHeavyKeyLength)]
	if at, found := h.index[string(key)]; found {
		h.keys[at].weight += weight
		return
	}
	if len(h.keys) == maxHeavyKeys || h.index == nil {
		h.dropLighterHalf()
	}
	name := string(key)
	h.index[name], h.keys = len(h.keys), append(h.keys, heavyKey{name, weight, h.dropped})
}

func (h *heavyKeys) dropLighterHalf() {
	slices.SortStableFunc(h.keys, func(a, b heavyKey) int { return cmp.Compare(b.weight+b.missed, a.weight+a.missed) })
	if half := len(h.keys) / 2; half > 0 {
		h.keys, h.dropped = h.keys[:half], h.keys[half].weight+h.keys[half].missed
	}
	h.index = make(map[string]int, maxHeavyKeys)
	for at, key := range h.keys {
		h.index[key.name] = at
	}
}

// heaviest returns up to count keys, heaviest first.
func (h *heavyKeys) heaviest(count int) []heavyKey {
	keys := slices.Clone(h.keys)
	slices.SortStableFunc(keys, func(a, b heavyKey) int { return cmp.Compare(b.weight, a.weight) })
	return keys[:min(len(keys), count)]
}
