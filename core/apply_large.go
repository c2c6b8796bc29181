package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A large Value is not copied into the keyspace if it fills most of a buffer that the keyspace may
// keep. Two rules make that safe:
//
//   - The keyspace changes strings in place, so it keeps one only in a buffer that is not used
//     afterwards: a client's dropped input, or a buffer that the command has dropped.
//   - Elements and stream entries are immutable, so the keyspace may share one with the data log
//     and the replication log. Those never reuse the memory that they share.

// dropsString reports whether the command gives up the buffer of a string. Keeping it saves a copy
// at any size.
func (n *Node) dropsString(m *keyspace.Mutation) bool {
	return n.context.DroppedBuffer(m) != nil && !m.Kind.StoresElements()
}

// applyLarge logs, observes and applies a mutation whose Value is large or is a dropped string.
func (n *Node) applyLarge(m *keyspace.Mutation) {
	dropped, shares, owned := n.context.DroppedBuffer(m), m.Kind.StoresElements(), false
	switch {
	case m.Kind == keyspace.Set || m.Kind == keyspace.Append || m.Kind == keyspace.Overwrite:
		owned = dropped != nil || clients.Fills(len(m.Value), n.argumentBuffer(m.Value))
	case shares:
		owned = dropped != nil || clients.Fills(len(m.Value), n.store.ReplicatedBuffer())
		if len(m.Value) >= n.at.Scale.Of(clients.LargeInput) {
			n.store.Rewriter.SkipStep()
		}
	}
	var logged []byte
	waits := false
	switch {
	case !n.store.Logs():
	case shares:
		logged, waits = n.store.WriteShared(m, dropped)
	default:
		waits = n.store.Write(m)
	}
	if waits {
		n.waitForWrite()
	}
	if n.observed {
		n.observe(m)
	}
	switch {
	case logged != nil:
		kept := *m
		kept.Value = logged
		n.space.ApplyOwned(&kept)
	case owned:
		n.space.ApplyOwned(m)
	default:
		n.space.ApplyBorrowed(m)
	}
}

// maxPayloadHeader is the most bytes that precede a string in a payload of RESTORE.
const maxPayloadHeader = 10

// argumentBuffer returns the size of the buffer that holds value, if value is in an argument of the
// current command and the buffer is dropped after it: a large input buffer, or a command queued by
// MULTI. Otherwise it returns 0.
func (n *Node) argumentBuffer(value []byte) (size int) {
	c, isArgument := n.clients.Current, false
	if c == nil || n.scripts.Running != nil {
		return 0
	}
	for _, arg := range n.context.Args {
		for at := range min(len(arg)-len(value), maxPayloadHeader) + 1 {
			isArgument = isArgument || &arg[at] == &value[0]
		}
		size += len(arg)
	}
	switch {
	case !isArgument:
		return 0
	case n.context.InTransaction:
		return size
	}
	return n.batch.DroppedInput(c)
}
