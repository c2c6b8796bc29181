package routing

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file checks the push SMIGRATED. Only a client that has asked for it may get one. Its target
// must have been the primary of its slots in a configuration that the node has held since then, and
// its source in an earlier one. For go-redis, the source may also be the node itself.

// notices is what a connection has asked for.
type notices struct {
	asked, isGoRedis bool
	// first is the index in boot.held of the node's configuration when the client asked.
	first int
}

// recordHandshake notes a command that concerns notices.
func (b *boot) recordHandshake(conn *connection, args [][]byte) {
	switch {
	case len(args) < 3 || !bytes.EqualFold(args[0], []byte("client")):
	case bytes.EqualFold(args[1], []byte("maint_notifications")) && bytes.EqualFold(args[2], []byte("on")):
		b.recordState()
		conn.notices.asked = true
		conn.notices.first = len(b.held) - 1
	case bytes.EqualFold(args[1], []byte("setinfo")):
		conn.notices.isGoRedis = bytes.HasPrefix(args[len(args)-1], []byte("go-redis"))
	}
}

// recordState adds the node's configuration to held, if it has changed.
func (b *boot) recordState() {
	if state := b.State(); len(b.held) == 0 || b.held[len(b.held)-1] != state {
		b.held = append(b.held, state)
	}
}

// checkNotices judges the notices among the bytes that an effect sends to a client.
func (b *boot) checkNotices(effect *core.Effect) {
	if effect.Kind != core.Reply && effect.Kind != core.ReplyAndDrain {
		return
	}
	conn := b.connections[effect.Client]
	start := []byte(">3\r\n$9\r\nSMIGRATED\r\n")
	for rest := effect.Bytes; conn != nil; rest = rest[len(start):] {
		at := bytes.Index(rest, start)
		if at < 0 {
			return
		}
		rest = rest[at:]
		var parser resp.ValueParser
		notice, size, err := parser.Next(rest)
		switch {
		case !conn.notices.asked:
			b.Failf(check, "sends SMIGRATED to a client that has not asked for it")
		case err != nil || size == 0 || notice.Array[1].Kind != resp.KindInteger || notice.Array[2].Kind != resp.KindArray:
			b.Failf(check, "sends the malformed notice %q", rest)
		default:
			b.recordState()
			for _, entry := range notice.Array[2].Array {
				b.checkEntry(conn, entry.Array)
			}
		}
	}
}

// checkEntry judges one [source, target, slots] of a notice.
func (b *boot) checkEntry(conn *connection, entry []resp.Value) {
	if len(entry) != 3 {
		b.Failf(check, "sends a notice with an entry of %d elements", len(entry))
		return
	}
	source, target, list := string(entry[0].Str), string(entry[1].Str), string(entry[2].Str)
	var moved slots.Set
	for text := range strings.SplitSeq(list, ",") {
		r, err := slots.ParseRange(text)
		if err != nil {
			b.Failf(check, "sends a notice with the slots %q", list)
			return
		}
		moved.AddRange(r)
	}
	held := b.held[conn.notices.first:]
	if !slices.ContainsFunc(held, func(state *topology.State) bool { return isPrimaryOf(state, target, &moved) }) {
		b.Failf(check, "reports that the slots %s have moved to %s, which has not been their primary", list, target)
	}
	isSelf := func(state *topology.State) bool { return isAt(state, b.ID(), source) }
	if conn.notices.isGoRedis && slices.ContainsFunc(b.held, isSelf) {
		return
	}
	// The node may have passed through a committed configuration within a step.
	owned := func(state *topology.State) bool { return isPrimaryOf(state, source, &moved) }
	if source == target || !(slices.ContainsFunc(b.held, owned) || slices.ContainsFunc(*b.committed, owned)) {
		b.Failf(check, "reports that the slots %s have left %s, which has not lost them", list, source)
	}
}

// isPrimaryOf reports whether the node at an address is the primary of all the slots.
func isPrimaryOf(state *topology.State, address string, all *slots.Set) bool {
	first, _ := all.Next(0)
	shard, assigned := state.Owner(first)
	return assigned && isAt(state, shard.Primary, address) && all.Subtract(state.SlotsOf(shard.ID)).Empty()
}

// isAt reports whether an address has a member's client port, and its IP address or hostname.
func isAt(state *topology.State, id topology.NodeID, address string) bool {
	node, _ := state.Node(id)
	port := ":" + strconv.Itoa(int(node.ClientPort))
	return address == node.Host+port || address == cmp.Or(node.Hostname, node.Host)+port
}
