package core

import (
	"strings"
	"testing"
)

// Each case changes an input of a cached value without the update that must follow.
func TestCheckFindsStaleCaches(t *testing.T) {
	for _, c := range []struct {
		cache  string
		change func(n *Node)
	}{
		{"gates", func(n *Node) { n.memory.Limit = 1 << 30 }},
		{"gates", func(n *Node) { n.pause.mode = writesPaused }},
		{"observed", func(n *Node) { n.options.Observer = &effectLog{} }},
		{"serving", func(n *Node) { n.serving = false }},
		{"slots.stable", func(n *Node) { n.slots.Migrating.Add(5) }},
		{"blocking.nextTimeout", func(n *Node) { n.blocking.NextTimeout = 0 }},
	} {
		n := openHarness(t, testOptions()).node
		c.change(n)
		if err := n.Check(); err == nil || !strings.Contains(err.Error(), c.cache+" is cached") {
			t.Errorf("stale %s: Check returned %v", c.cache, err)
		}
	}
}
