package core

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/keyspace"
)

// shownKeys is how many keys String writes out.
const shownKeys = 32

// String summarizes the node's state on one page, for traces and debugging. It shortens IDs and
// long values.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "node %v boot %d at %v, wall %d\n", n.ID(), n.Boot(), n.at.Now, n.at.Wall)
	fmt.Fprintf(&b, "serving %v, slots %v; started %v\n", n.serving, n.slots.owned, n.started)
	b.WriteString(n.cluster.String())
	n.clients.describe(&b)
	n.writeKeys(&b)
	fmt.Fprintf(&b, "counters %+v\n", n.counters)
	return b.String()
}

func (ct *clientTable) describe(b *strings.Builder) {
	fmt.Fprintf(b, "%d clients, %d bytes of input not executed, %d bytes queued\n", ct.connected, ct.unexecuted, ct.queued)
	for _, c := range ct.byID {
		if c != nil {
			fmt.Fprintf(b, "client %d %q: %d commands, %d bytes pending, %d replies parked, held %05b, proposals %d\n",
				c.id, c.session.Name, c.ordinal, len(c.pending), c.out.Len(), c.held, len(c.changes))
		}
	}
}

func (n *Node) writeKeys(b *strings.Builder) {
	fmt.Fprintf(b, "%d keys, %d with an expiry, digest %016x\n", n.space.Len(), n.space.Expiring(), n.space.Digest())
	shown := 0
	for cursor := uint64(0); ; {
		cursor = n.space.Scan(cursor, shownKeys, func(key []byte, value keyspace.Value) {
			if shown++; shown <= shownKeys {
				fmt.Fprintf(b, "key %.60q = %s, expires at %d\n", key, value.Describe(), value.ExpireAt())
			}
		})
		if cursor == 0 || shown >= shownKeys {
			return
		}
	}
}
