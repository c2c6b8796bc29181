package topology

import "iter"

// pairNodes iterates over the nodes of two states in the order of their IDs. A node that only one
// of them has is paired with nil. It yields nothing if the states share their nodes.
func pairNodes(a, b *State) iter.Seq2[*Node, *Node] {
	return pairs(a.nodes, b.nodes, func(n *Node) *[20]byte { return (*[20]byte)(&n.ID) })
}

// pairShards is like pairNodes.
func pairShards(a, b *State) iter.Seq2[*Shard, *Shard] {
	return pairs(a.shards, b.shards, func(s *Shard) *[20]byte { return (*[20]byte)(&s.ID) })
}

func pairs[T any](a, b []T, id func(*T) *[20]byte) iter.Seq2[*T, *T] {
	return func(yield func(*T, *T) bool) {
		if len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] {
			return
		}
		for i, j := 0, 0; i < len(a) || j < len(b); {
			hasA, hasB := i < len(a), j < len(b)
			if hasA && hasB {
				x, y := firstDifference(id(&a[i]), id(&b[j]))
				hasA = x <= y
				hasB = y <= x
			}
			var first, second *T
			if hasA {
				first = &a[i]
				i++
			}
			if hasB {
				second = &b[j]
				j++
			}
			if !yield(first, second) {
				return
			}
		}
	}
}
