package node

import (
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

func TestBorrowedBuffersAreOverwritten(t *testing.T) {
	d := &driver{env: &env.Env{Facts: &facts.Run{}}}
	input, reply, kept := []byte("PING\r\n"), []byte("+PONG\r\n"), []byte("+PONG\r\n")
	event := &core.ClientBatch{Inputs: []core.ClientInput{{Bytes: input}}}
	d.reclaimBuffers(event, []core.Effect{{Kind: core.Reply, Bytes: reply}, {Kind: core.Reply, Bytes: kept, Kept: true}})
	for _, b := range append(input, reply...) {
		if b != 0xEE {
			t.Fatalf("%q and %q were not overwritten", input, reply)
		}
	}
	if string(kept) != "+PONG\r\n" {
		t.Errorf("a buffer that the node gave away was overwritten: %q", kept)
	}
}
