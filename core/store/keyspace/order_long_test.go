package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// No order costs much more than another, and the cost per key does not grow with ten times as many
// keys.
func TestNoOrderIsSlow(t *testing.T) {
	cost := func(count int, arrange func(*Space, [][]byte) [][]byte) (touched, displaced int) {
		s := New(1)
		inserted := taggedKeys(count)
		slot := slots.Of(inserted[0])
		for _, key := range inserted {
			s.Apply(set(string(key), "", 0))
		}
		keys := arrange(s, inserted)
		before := s.store.touched
		observe := func(i int) {
			if i%(count/10) == count/20 {
				displaced = max(displaced, displacement(&s.tables[slot].segment)*10/s.Count(slot))
			}
		}
		for i, key := range keys {
			s.Apply(remove(key))
			if i < len(keys)-1 {
				observe(i)
			}
		}
		for i, key := range keys {
			s.Apply(set(string(key), "", 0))
			observe(i)
		}
		return int(s.store.touched-before) * 10 / count, displaced
	}
	for _, order := range orders {
		t.Run(order.name, func(t *testing.T) {
			few, _ := cost(longtest.Pick(3_000, 10_000), order.arrange)
			touched, displaced := cost(longtest.Pick(30_000, 100_000), order.arrange)
			t.Logf("for ten keys %d entries are touched, of ten times as many %d, which lie %d buckets from their homes", few, touched, displaced)
			if touched > 150 || touched > 2*few || displaced > 60 {
				t.Errorf("for ten keys %d entries are touched, with a tenth of them %d, and the keys lie up to %d buckets from their homes",
					touched, few, displaced)
			}
		})
	}
}
