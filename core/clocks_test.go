package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

func TestClocksAreNotSentToEarlierReleases(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := heldOptions()
		options.ShareClocks = true
		return options
	})
	h := g.nodes[0]
	for range 20 {
		h.clock.Now += 100 * time.Millisecond
		h.step(&DeadlineReached{})
		for _, datagram := range h.datagrams {
			if wire.KindOf(datagram.Bytes) == wire.KindClock {
				t.Fatal("the node has sent its time below format level 7")
			}
		}
	}
}
