package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
)

// The ledger shows which member a node popped, even if the reply was lost.
func TestALostSPOPIsResolvedFromTheLedger(t *testing.T) {
	d := &driver{}
	remove := func(member string) uint32 {
		d.ledger.add(&keyspace.Mutation{Kind: keyspace.Remove, Key: []byte("s"), Value: wire.AppendPrefixed(nil, []byte(member))})
		return uint32(d.ledger.latest)
	}
	remove("a")
	log := &connectionLog{by: d, commands: []commandLog{{executed: time.Second, effective: true, effect: remove("b")}, {executed: time.Second}}}
	remove("c")
	h := newHistory(2)
	for ordinal := range uint64(2) {
		h.begin(&Operation{Args: []string{"SPOP", "s"}, Outcome: Unknown, Attempts: []Attempt{{log: log, Ordinal: ordinal + 1}}}, 0)
	}
	operations := h.model()
	popped := linearizability.Reply{Kind: linearizability.Bulk, Text: "b"}
	if o := operations[0]; o.Outcome != linearizability.OK || !o.Reply.Equal(popped) || o.Return != time.Second {
		t.Errorf("the checker got %v, %+v until %v", o.Outcome, o.Reply, o.Return)
	}
	if o := operations[1]; o.Outcome != linearizability.Unknown {
		t.Errorf("for an SPOP without effect the checker got %v, %+v", o.Outcome, o.Reply)
	}
}
