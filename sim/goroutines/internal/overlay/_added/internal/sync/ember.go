package sync

import (
	"internal/abi"
	"internal/runtime/maps"
)

// The order of a sync.Map whose keys contain pointers depends on their addresses, which differ
// between runs. A simulated Range over such a map visits the entries in the order of their stores,
// from a random start.

//go:norace
func (ht *HashTrieMap[K, V]) emberStores(key K) {
	if maps.EmberHooks == nil || ht.hashesAddress {
		return
	}
	if typ := abi.TypeOf(any(key)); typ != nil && maps.EmberHashesAddress(typ) {
		ht.hashesAddress = true
	}
}

//go:norace
func (ht *HashTrieMap[K, V]) emberOrders() bool { return ht.hashesAddress && maps.EmberHooks.Orders() }

func (ht *HashTrieMap[K, V]) emberRange(yield func(K, V) bool) {
	keys := ht.emberKeys(ht.root.Load(), nil)
	maps.EmberSort(keys)
	if len(keys) > 1 {
		start := maps.EmberStart(len(keys))
		keys = append(keys[start:], keys[:start]...)
	}
	for _, key := range keys {
		if value, present := ht.Load(key.Value); present && !yield(key.Value, value) {
			return
		}
	}
}

func (ht *HashTrieMap[K, V]) emberKeys(i *indirect[K, V], keys []maps.EmberRanked[K]) []maps.EmberRanked[K] {
	for j := range i.children {
		switch n := i.children[j].Load(); {
		case n == nil:
		case !n.isEntry:
			keys = ht.emberKeys(n.indirect(), keys)
		default:
			for e := n.entry(); e != nil; e = e.overflow.Load() {
				keys = append(keys, maps.EmberRanked[K]{Value: e.key, Rank: e.serial})
			}
		}
	}
	return keys
}
