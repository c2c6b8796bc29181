package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

func TestAddNewMembersAgreesWithAdds(t *testing.T) {
	key := []byte("key")
	slot := slots.Of(key)
	for seed := range uint64(8) {
		draws, plain, deferred := random.New(seed), New(1), New(1)
		if seed%2 == 0 {
			deferred.SetSmallCollections()
		}
		count := batchRows + 1 + draws.IntN(5000)
		var adds []Mutation
		for i := 0; i < count; {
			e := Mutation{Kind: Add, Slot: slot, Key: key, Value: BeginAdd(nil, SortedSet)}
			for end := i + 1 + draws.IntN(1<<draws.IntN(12)); i < end; i++ {
				member := fmt.Append(nil, []string{"", "member "}[draws.IntN(2)], i)
				if draws.IntN(300) == 0 {
					member = fmt.Appendf(nil, "%0*d", maxElementText+draws.IntN(2), i)
				}
				score := []int{i, -i, 0, draws.IntN(100)}[seed/2]
				e.Value = AppendElement(AppendScore(e.Value, IntegerScore(int32(score))), member)
			}
			plain.Apply(e)
			adds = append(adds, e)
		}
		unindexed := 0
		deferred.AddNewMembers(slot, key, count, func() {
			for _, e := range adds {
				deferred.Apply(e)
			}
			unindexed = len(deferred.store.unindexed.rows)
		})
		if err := deferred.Check(); err != nil || deferred.Digest() != plain.Digest() || unindexed < count/2 {
			t.Errorf("seed %d: %d of %d members are indexed at the end, %v, or the digests differ", seed, unindexed, count, err)
		}
	}
}
