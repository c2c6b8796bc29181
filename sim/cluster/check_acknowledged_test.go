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
	var r primaryTerms
	for _, begun := range []primaryTerm{
		// epoch 6 is reported last, and had no followers
		{shard, 5, replication.Position{}}, {shard, 7, position(5, 101)}, {shard, 6, position(5, 100)},
		{other, 8, position(5, 1)}, {shard, 9, position(7, 103)},
	} {
		r.add(begun)
	}
	for _, example := range []struct {
		at       replication.Position
		expected fate
	}{
		{position(5, 100), survived}, {position(5, 101), survived}, {position(5, 102), discarded},
		{position(6, 101), discarded},
		{position(7, 103), survived}, {position(7, 104), discarded},
		{position(9, 104), survived},
		{position(4, 1), 0}, // the origin of epoch 5 is unknown
	} {
		if is := r.fate(shard, example.at); is != example.expected {
			t.Errorf("%v has fate %d, expected is %d", example.at, is, example.expected)
		}
	}
}
