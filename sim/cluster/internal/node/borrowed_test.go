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

func TestAChangeOfAnUnsentReplyIsNoticed(t *testing.T) {
	for _, changed := range []bool{false, true} {
		var u unsentReplies
		value := []byte("value")
		intact := u.step([]core.Effect{{Kind: core.Reply, Bytes: value, Kept: true}})
		if changed {
			value[0] = 'V'
		}
		for range unsentSteps {
			intact = u.step(nil) && intact
		}
		if intact == changed {
			t.Errorf("a reply that has changed (%t) counts as intact (%t)", changed, intact)
		}
	}
}
