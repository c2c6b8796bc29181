package topology

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// scatteredView returns a view of 24 shards of two nodes, whose slots form that many ranges.
func scatteredView(t testing.TB, ranges int) *View {
	specs := make([]ShardSpec, 24)
	for i := range specs {
		specs[i].ID = ShardID{byte(i + 1)}
		for member := range 2 {
			specs[i].Nodes = append(specs[i].Nodes, Node{
				ID: NodeID{byte(i + 1), byte(member)}, Host: fmt.Sprintf("10.0.%d.%d", member, i), ClientPort: 7000, BusPort: 17000,
			})
		}
	}
	for slot := range slots.Count {
		specs[slot*ranges/slots.Count%len(specs)].Slots.Add(slots.Slot(slot))
	}
	state, err := Build(testCluster, specs...)
	if err != nil {
		t.Fatal(err)
	}
	return &View{State: state, Self: specs[0].Nodes[0].ID, CachesSlots: true, Offset: func(NodeID) int64 { return 1 }}
}

// A long reply to CLUSTER SLOTS continues in new pieces, and overflows the writer's limit.
func TestLongSlotsReplyObeysTheWriter(t *testing.T) {
	const size = 16 << 10
	v := scatteredView(t, 1000)
	whole, pieces, limited := &resp.Writer{}, &resp.Writer{PieceSize: size}, &resp.Writer{Limit: 2 * size}
	for _, w := range []*resp.Writer{whole, pieces, limited} {
		v.WriteSlots(w)
	}
	var joined []byte
	for len(joined) < pieces.Len() {
		piece := pieces.From(len(joined))
		if len(piece) > 2*size {
			t.Fatalf("a piece has %d bytes", len(piece))
		}
		joined = append(joined, piece...)
	}
	if !bytes.Equal(joined, whole.Buf) {
		t.Error("the pieces differ from the whole reply")
	}
	if !limited.Overflowed {
		t.Error("the limited writer has not overflowed")
	}
}

// A view that keeps its last reply gives the same replies as a new one, whatever has changed.
func TestLongSlotsReplyIsNeverOutdated(t *testing.T) {
	v, protocol := scatteredView(t, 1000), 2
	var previous []byte
	for _, c := range []struct {
		name   string
		change func()
	}{
		{"first", func() {}},
		{"protocol", func() { protocol = 3 }},
		{"endpoint", func() { v.Endpoint = EndpointUnknown }},
		{"health", func() { v.Health = func(NodeID) Health { return Failed } }},
		{"owners", func() { v.State = scatteredView(t, 1001).State }},
	} {
		c.change()
		reply, want := v.newSlotsReply(protocol), &resp.Writer{Protocol: protocol}
		reply.write(want)
		for range 2 {
			got := &resp.Writer{Protocol: protocol}
			v.WriteSlots(got)
			if !bytes.Equal(got.Buf, want.Buf) || bytes.Equal(got.Buf, previous) {
				t.Errorf("%s: the reply is outdated", c.name)
			}
		}
		previous = want.Buf
	}
}

func BenchmarkWriteSlots(b *testing.B) {
	for _, ranges := range []int{24, 12000} {
		b.Run(fmt.Sprint(ranges, " ranges"), func(b *testing.B) {
			v, w := scatteredView(b, ranges), &resp.Writer{}
			b.ReportAllocs()
			for b.Loop() {
				w.Reset()
				v.WriteSlots(w)
			}
		})
	}
}
