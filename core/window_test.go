package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// twoNodes returns node 1's record of a cluster in which it owns the lower half of the slots and
// node 2 the upper half. Slot 0 is unassigned.
func twoNodes(t testing.TB) Record {
	t.Helper()
	return twoNodesAt(t, 1)
}

// twoNodesAt is twoNodes with the given boot of node 1 in the configuration. Its next boot is 1.
func twoNodesAt(t testing.TB, boot uint64) Record {
	t.Helper()
	spec := func(n byte, ranges slots.Range) topology.ShardSpec {
		spec := topology.ShardSpec{ID: topology.ShardID{n}, Epoch: 1, Nodes: []topology.Node{{
			ID: wire.NodeID{n}, Host: "127.0.0.1", ClientPort: 7000 + uint16(n), BusPort: 17000 + uint16(n),
		}}}
		spec.Slots.AddRange(ranges)
		return spec
	}
	state, err := topology.Build(wire.ClusterID{9}, spec(1, slots.Range{First: 1, Last: 8191}), spec(2, slots.Range{First: 8192, Last: 16383}))
	if err != nil {
		t.Fatal(err)
	}
	state, _ = state.Apply(topology.SetBoot{Node: wire.NodeID{1}, Epoch: 1, Boot: boot})
	return Record{Node: wire.NodeID{1}, State: state.WithFormat(topology.NewestFormat())}
}

func bootTwoNodes(t *testing.T, options Options) *harness {
	t.Helper()
	record := twoNodes(t)
	h := bootHarness(t, options, Recovered{Position: 7, Records: [][]byte{record.Append(nil)}})
	h.persist()
	h.open(0)
	return h
}

// keyOfSlot0 is in the slot that twoNodes leaves unassigned. "foo" is in slot 12182, and "bar" in
// 5061.
const keyOfSlot0 = "{3560}"

func TestRedirectedCommandsHaveNoEffect(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	for _, words := range []string{"SET foo 1", "MSET bar 1 foo 1", "APPEND " + keyOfSlot0 + " 1", "SET bar"} {
		h.do(0, words)
	}
	if got := h.node.Space().Len(); got != 0 {
		t.Errorf("%d keys", got)
	}
	if got := *h.node.Counters(); got.Redirects != 1 || got.Unserved != 1 {
		t.Errorf("counted %d redirects and %d refusals", got.Redirects, got.Unserved)
	}
}

// A command on existing keys allocates nothing, because replies, effects and arguments reuse their
// memory.
func TestHotPathDoesNotAllocate(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "SET key value", "+OK\r\n")
	h.expect(0, "SET number 1", "+OK\r\n")
	batch := &ClientBatch{Inputs: []ClientInput{{Client: 0}}}
	for _, c := range []struct {
		words []string
		limit float64
	}{
		{[]string{"GET", "key"}, 0},
		{[]string{"EXISTS", "key"}, 0},
		{[]string{"SET", "key", "other"}, 1}, // the stored value
		{[]string{"INCR", "number"}, 0},
	} {
		batch.Inputs[0].Bytes = []byte(request(c.words...))
		if got := testing.AllocsPerRun(200, func() { h.node.Step(h.clock, batch) }); got > c.limit {
			t.Errorf("%v allocates %v times", c.words, got)
		}
	}
}
