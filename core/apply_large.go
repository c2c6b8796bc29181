package core

import "github.com/ember-cluster/ember/core/keyspace"

// mayKeepValue reports whether the keyspace may keep the memory of a mutation's large Value, which
// saves a copy. The Value must fill most of a buffer that nobody writes to afterwards.
func (n *Node) mayKeepValue(m *keyspace.Mutation) bool {
	switch m.Kind {
	case keyspace.Set:
		return fills(m.Value, n.argumentBuffer(m.Value))
	case keyspace.Add, keyspace.Insert:
		// The second case is a page of a full sync that arrived in parts.
		return n.context.DropsValue(m) || n.repl.applyingEntry && len(n.repl.page) > 0 && fills(m.Value, len(n.links.joined))
	}
	return false
}

// fills reports whether a value is most of a buffer of that size.
func fills(value []byte, buffer int) bool {
	return buffer >= len(value) && buffer-len(value) <= len(value)/8
}

// argumentBuffer returns the size of the buffer that holds value, if value is an argument of the
// current command and the buffer is dropped after it: a large input buffer, or a command queued by
// MULTI. Otherwise it returns 0.
func (n *Node) argumentBuffer(value []byte) (size int) {
	c, isArgument := n.current, false
	if c == nil || n.scripts.running != nil {
		return 0
	}
	for _, arg := range n.context.Args {
		isArgument = isArgument || len(arg) == len(value) && &arg[0] == &value[0]
		size += len(arg)
	}
	switch {
	case isArgument && n.context.InTransaction:
		return size
	case isArgument && cap(c.pending) >= largeInput && c.input >= 0 && len(c.pending) > 0 && &n.batch.inputs[c.input].buf[0] == &c.pending[0]:
		return cap(c.pending)
	}
	return 0
}
