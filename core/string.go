package core

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// shownKeys is how many keys String writes out.
const shownKeys = 32

// String summarizes the node's state on one page, for traces and debugging. It shortens IDs and
// long values.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "node %v boot %d at %v, wall %d\n", n.ID(), n.Boot(), n.at.Now, n.at.Wall)
	fmt.Fprintf(&b, "serving %v, slots %v; started %v\n", n.serving, n.slots.Owned, n.started)
	b.WriteString(n.cluster.String())
	b.WriteString(n.clients.String())
	n.writeKeys(&b)
	fmt.Fprintf(&b, "counters %+v\n", n.counters)
	return b.String()
}

func (n *Node) writeKeys(b *strings.Builder) {
	fmt.Fprintf(b, "%d keys, %d with an expiry, digest %016x\n", n.space.Len(), n.space.Expiring(), n.space.Digest())
	shown := 0
	for cursor := uint64(0); ; {
		cursor = n.space.Scan(cursor, shownKeys, func(key []byte, value keyspace.Value) {
			shown++
			if shown <= shownKeys {
				fmt.Fprintf(b, "key %.60q = %s, expires at %d\n", key, value.Describe(), value.ExpireAt())
			}
		})
		if cursor == 0 || shown >= shownKeys {
			return
		}
	}
}
