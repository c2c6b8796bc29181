package cluster

import (
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
)

func TestAnEntrySurvivesIfTheNewestPrimaryHasIt(t *testing.T) {
	shard, other := topology.ShardID{1}, topology.ShardID{2}
	position := func(epoch, number uint64) replication.Position {
		return replication.Position{Epoch: epoch, Number: number}
	}
	var r reigns
	for _, begun := range []reign{
		// 6 is known last, and nobody has followed it
		{shard, 5, replication.Position{}}, {shard, 7, position(5, 101)}, {shard, 6, position(5, 100)},
		{other, 8, position(5, 1)}, {shard, 9, position(7, 103)},
	} {
		r.add(begun)
	}
	for _, example := range []struct {
		at       replication.Position
		expected fate
	}{
		{position(5, 100), survived}, {position(5, 101), survived}, {position(5, 102), forgotten},
		{position(6, 101), forgotten},
		{position(7, 103), survived}, {position(7, 104), forgotten},
		{position(9, 104), survived},
		{position(4, 1), 0}, // nobody knows from where epoch 5 went on
	} {
		if is := r.fate(shard, example.at); is != example.expected {
			t.Errorf("%v has fate %d, expected is %d", example.at, is, example.expected)
		}
	}
}
