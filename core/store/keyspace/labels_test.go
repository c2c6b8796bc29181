package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Labels survive a flush, and Restore carries them to a Space that had others.
func TestLabelsAreRestored(t *testing.T) {
	staged := Label{Epoch: slots.Epoch{Generation: 2, Number: 300}, State: Staged, Recoveries: 1}
	from, to := New(1), New(2)
	for i, s := range []*Space{from, to} {
		change := LabelChange{Cluster: wire.ClusterID{byte(1 + i)}}
		change.Set(slots.Range{First: slots.Slot(5 + 10*i), Last: slots.Slot(9 + 10*i)}, staged)
		s.Apply(change.Mutation())
		s.Apply(Mutation{Kind: FlushAll})
	}
	restore := from.Labels().Restore()
	encoded := restore.Append(nil)
	decoded, _, err := DecodeMutation(encoded)
	if err != nil {
		t.Fatal(err)
	}
	to.Apply(decoded)
	if l := to.Labels(); l.At(5) != staged || l.At(9) != staged || l.At(15) != (Label{}) || l.Cluster() != (wire.ClusterID{1}) {
		t.Errorf("got %v", l.Restore())
	}
	encoded[len(encoded)-2] = byte(Dropped + 1)
	if _, _, err := DecodeMutation(encoded); err == nil {
		t.Error("an unknown state was accepted")
	}
}
