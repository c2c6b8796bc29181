package keyspace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

func TestExpectedKeysAreHashedOnce(t *testing.T) {
	s := filled()
	key := []byte("key7")
	slot := slots.Of(key)
	s.Expect(slot, key)
	s.window.keys[0].hash ^= 1 << 31 // hashing again would hide this change
	if _, ok := s.Peek(slot, key); ok {
		t.Error("the hash was computed again")
	}
	if _, ok := s.Peek(slot, []byte("key7")); !ok {
		t.Error("the same key elsewhere in memory was taken for the expected one")
	}
	if _, ok := s.Peek(slots.Of(key[:3]), key[:3]); ok || s.window.numberOfOther(slot, key[:3]) != 0 {
		t.Error("a part of the expected key was taken for it")
	}
	s.EndWindow()
	if _, ok := s.Peek(slot, key); !ok {
		t.Error("the window was not forgotten")
	}
}

// The keys expected, and the order in which they are used, affect only timing.
func TestWindowsDoNotChangeResults(t *testing.T) {
	plain, windowed := New(1), New(1)
	plain.SetScale(35) // a few keys then count as manyKeys
	windowed.SetScale(35)
	for round := range 100 {
		var mutations []Mutation
		for i := range 90 { // more than windowKeys
			e := set(fmt.Sprintf("{%c}%d", 'a'+i%3, (i*7+round)%50), fmt.Sprint(round, i), 0)
			if i%4 == 0 {
				e = remove(e.Key)
			}
			if i%5 != 0 {
				windowed.Expect(e.Slot, e.Key)
			}
			mutations = append(mutations, e)
		}
		windowed.Expect(0, nil)
		mutations = append(mutations, set("", "empty", 0))
		if round%10 == 9 {
			mutations = append(mutations, Mutation{Kind: FlushAll}, mutations[1])
		}
		windowed.Prefetch()
		for i := range mutations {
			e := mutations[i*31%len(mutations)]
			plain.Apply(e)
			windowed.Apply(e)
		}
		windowed.EndWindow()
		if plain.Digest() != windowed.Digest() || plain.Len() != windowed.Len() || windowed.Check() != nil {
			t.Fatalf("round %d: %d keys, want %d; %v", round, windowed.Len(), plain.Len(), windowed.Check())
		}
	}
}

// Cached positions must not be used after the tables change, because they may point into old
// buckets that still hold stale references.
func TestExpectedKeysSurviveTableChanges(t *testing.T) {
	key := func(i int) []byte { return fmt.Appendf(nil, "{a}%d", i) }
	value := func(round, i int) string { return strings.Repeat("v", (round*37+i*11)%90) }
	for name, change := range map[string]func(s *Space, round int){
		"grown": func(s *Space, round int) {
			for i := range 40 {
				s.Apply(set(string(key(1000+40*round+i)), "new", 0))
			}
		},
		"shrunk": func(s *Space, round int) {
			for i := range 40 {
				s.Apply(remove(key(1000 + 40*(round-4) + i)))
			}
		},
		"flushed": func(s *Space, round int) {
			s.Apply(Mutation{Kind: FlushAll})
			for i := range 30 {
				s.Apply(set(string(key(i)), value(round+1, i), 0))
			}
		},
		"dropped": func(s *Space, round int) {
			s.Apply(set("another slot", "stays", 0))
			s.flushSlot(slots.Of(key(0)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			plain, windowed := New(1), New(1)
			for round := range 60 {
				mutations := make([]Mutation, 30)
				for i := range mutations {
					mutations[i] = set(string(key(i)), value(round, i), 0)
					windowed.Expect(mutations[i].Slot, mutations[i].Key)
				}
				windowed.Prefetch()
				change(windowed, round)
				change(plain, round)
				for i := range mutations {
					_, want := plain.Peek(mutations[i].Slot, mutations[i].Key)
					if _, ok := windowed.Peek(mutations[i].Slot, mutations[i].Key); ok != want {
						t.Fatalf("round %d: key %d is there: %v, want %v", round, i, ok, want)
					}
					windowed.Apply(mutations[i])
					plain.Apply(mutations[i])
				}
				windowed.EndWindow()
				if err := windowed.Check(); err != nil || plain.Digest() != windowed.Digest() {
					t.Fatalf("round %d: %d keys, want %d; %v", round, windowed.Len(), plain.Len(), err)
				}
			}
		})
	}
}

// A key that overflowed into the next bucket is prefetched too.
func TestOverflowedKeysArePrefetched(t *testing.T) {
	s := New(1)
	key := func(i int) []byte { return fmt.Appendf(nil, "{a}%d", i) }
	const keys = 3000
	for i := range keys {
		s.Apply(set(string(key(i)), "v", 0))
	}
	s.EndWindow()
	slot := slots.Of(key(0))
	table := s.tables[slot]
	next := 0
	for first := 0; first < keys; first += windowKeys {
		for i := range windowKeys {
			s.Expect(slot, key(first+i))
		}
		s.Prefetch()
		for i := range s.window.keys {
			k := &s.window.keys[i]
			want, found := table.find(&s.store, k.hash, key(first+i))
			if !found || want.bucket != table.homeBucket(k.hash) && want.bucket != table.secondBucket(k.hash) {
				continue
			}
			if want.bucket == table.secondBucket(k.hash) {
				next++
				if table.homeBucket(k.hash).match(tagOf(k.hash)) != 0 {
					continue // a false match in the home bucket takes precedence
				}
			}
			among := false
			for rest := k.candidates; rest != 0; rest = rest.rest() {
				among = among || want == place{bucket: k.home, lane: rest.first()}
			}
			if !among {
				t.Errorf("key %d of the window is at %+v, which is not where it was expected", i, want)
			}
		}
		s.EndWindow()
	}
	if next < keys/100 {
		t.Errorf("only %d keys are in the bucket after their homes: overflow was not exercised", next)
	}
}
