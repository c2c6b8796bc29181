package keyspace

import "github.com/ember-cluster/ember/core/slots"

// EvictionPolicy selects the keys to evict when memory is short (maxmemory-policy).
type EvictionPolicy uint8

const (
	// NoEviction evicts nothing.
	NoEviction EvictionPolicy = iota
	// AllKeysLRU and VolatileLRU evict the least recently used key. Volatile policies consider only
	// keys with an expiry time.
	AllKeysLRU
	VolatileLRU
	// AllKeysLFU and VolatileLFU evict the least frequently used key.
	AllKeysLFU
	VolatileLFU
	// AllKeysRandom and VolatileRandom evict a random key.
	AllKeysRandom
	VolatileRandom
	// VolatileTTL evicts the key that expires soonest.
	VolatileTTL
	// AllKeysLRM and VolatileLRM evict the least recently modified key.
	AllKeysLRM
	VolatileLRM
)

// ByFrequency reports whether p is an LFU policy.
func (p EvictionPolicy) ByFrequency() bool { return p == AllKeysLFU || p == VolatileLFU }

// ByUse reports whether p is an LRU or LFU policy.
func (p EvictionPolicy) ByUse() bool {
	return p == AllKeysLRU || p == VolatileLRU || p.ByFrequency()
}

// EvictsAnyKey reports whether p is one of the allkeys policies, under which no key is sure to stay.
func (p EvictionPolicy) EvictsAnyKey() bool { return p != NoEviction && !p.volatile() }

// volatile reports whether p evicts only keys with an expiry time.
func (p EvictionPolicy) volatile() bool {
	return p == VolatileLRU || p == VolatileLFU || p == VolatileRandom || p == VolatileTTL || p == VolatileLRM
}

// Eviction holds the eviction settings.
type Eviction struct {
	Policy EvictionPolicy
	// Samples is the number of keys sampled per eviction (maxmemory-samples).
	Samples int64
	// LogFactor and DecayMinutes tune the LFU counter (lfu-log-factor, lfu-decay-time).
	LogFactor, DecayMinutes int64
}

// SetEviction changes the eviction settings. After a switch between LRU and LFU, a key's existing
// access record is read in the new format until the key is accessed again.
func (s *Space) SetEviction(e Eviction) {
	e.Samples = max(e.Samples, 1)
	if s.eviction == e {
		return
	}
	s.eviction = e
	s.candidates.clear()
	a := &s.access
	a.byFrequency, a.logFactor, a.decayMinutes = e.Policy.ByFrequency(), e.LogFactor, e.DecayMinutes
	a.ignoresReads = e.Policy == AllKeysLRM || e.Policy == VolatileLRM
	a.refresh()
}

// Victim returns the next key to evict, or false if the policy finds none. The caller deletes the
// key with a mutation. The key is valid until the next Apply. Working must be false.
//
// LRU and LFU are approximate, because an exact order would cost memory and time on every access.
// Victim samples a few keys and picks the coldest among them and earlier samples; see candidates.
func (s *Space) Victim() (slots.Slot, []byte, bool) {
	policy := s.eviction.Policy
	switch {
	case policy == NoEviction, s.Len() == 0, policy.volatile() && s.expiry.size() == 0:
		return 0, nil, false
	case policy == VolatileTTL:
		return s.soonestToExpire()
	case policy == VolatileRandom:
		return s.randomVolatileKey()
	case policy == AllKeysRandom:
		slot, key := s.RandomKey(s.access.random)
		return slot, key, true
	}
	for range triesPerVictim {
		// A fresh candidate is always valid, so this loop ends quickly unless the expiry index
		// mostly holds hashes in which only fields expire.
		if policy.volatile() {
			s.sampleVolatile()
		} else {
			s.sample()
		}
		if slot, key, ok := s.bestCandidate(); ok {
			return slot, key, true
		}
	}
	return 0, nil, false
}

// triesPerVictim limits the attempts to sample a volatile key. An attempt can fail, because the
// expiry index also holds hashes in which only fields expire.
const triesPerVictim = 100

// refreshesPerVictim limits the stale expiry items that are refreshed per eviction, to about 100 µs
// of work.
const refreshesPerVictim = 64

// soonestToExpire returns the key that expires soonest. If many expiry times were extended, it may
// go by a key's earlier time.
func (s *Space) soonestToExpire() (slots.Slot, []byte, bool) {
	for range refreshesPerVictim {
		if !s.expiry.refreshFront() {
			break
		}
	}
	for i := range min(triesPerVictim, s.expiry.size()) {
		if item := s.expiry.items.at(i); s.isVolatile(item) && !s.Hides(item.slot) {
			return item.slot, s.store.key(item.ref), true
		}
	}
	return s.randomVolatileKey()
}

// randomVolatileKey returns a random key that has an expiry time.
func (s *Space) randomVolatileKey() (slots.Slot, []byte, bool) {
	for range triesPerVictim {
		if item := s.expiry.items.at(s.access.random.IntN(s.expiry.size())); s.isVolatile(item) {
			return item.slot, s.store.key(item.ref), true
		}
	}
	return 0, nil, false
}

// keyExpires reports whether the key itself has an expiry time, rather than only its fields.
func (s *Space) keyExpires(ref reference) bool { return s.store.value(ref).ExpireAt() != 0 }

// isVolatile reports whether an item of the expiry index is such a key, and not a staged value.
func (s *Space) isVolatile(item *expiryItem) bool {
	return item.slot != stagingSlot && s.keyExpires(item.ref)
}

// sample adds random keys to the candidates, a bucket at a time.
func (s *Space) sample() {
	for left := s.eviction.Samples; left > 0; {
		slot := s.drawSlot(s.access.random)
		b := s.tables[slot].drawSegment(s.access.random).drawBucket(s.access.random)
		s.store.prefetchEntries(b)
		first := s.access.random.IntN(lanesPerBucket) // so that all lanes are equally likely
		for i := 0; i < lanesPerBucket && left > 0; i++ {
			if ref := b.references[(first+i)%lanesPerBucket]; ref != noReference {
				s.addCandidate(slot, ref)
				left--
			}
		}
	}
}

// sampleVolatile adds random volatile keys to the candidates.
func (s *Space) sampleVolatile() {
	for range s.eviction.Samples {
		if item := s.expiry.items.at(s.access.random.IntN(s.expiry.size())); s.isVolatile(item) {
			s.addCandidate(item.slot, item.ref)
		}
	}
}

// coldness rates an entry for eviction. Colder entries are evicted first.
func (s *Space) coldness(ref reference) int64 {
	record := s.store.arena.at(ref).header().access()
	if s.access.byFrequency {
		return counterMask - s.access.frequency(record)
	}
	return s.access.idle(record)
}

func (s *Space) addCandidate(slot slots.Slot, ref reference) {
	coldness := s.coldness(ref)
	// The keys of an import have never been read here, so they would go first, and fail the import.
	if s.Hides(slot) {
		coldness = -1
	}
	s.candidates.add(candidate{coldness: coldness, hash: s.store.hashAt(ref), slot: slot})
}

// bestCandidate removes and returns the coldest candidate that still exists, is evictable, and has
// not been accessed since it was sampled.
func (s *Space) bestCandidate() (slots.Slot, []byte, bool) {
	for {
		c, ok := s.candidates.take()
		if !ok {
			return 0, nil, false
		}
		accept := func(ref reference) bool {
			return s.store.hashAt(ref) == c.hash && s.coldness(ref) >= c.coldness && s.evictable(ref)
		}
		if p, found := s.tables[c.slot].search(c.hash, accept); found {
			return c.slot, s.store.key(*p.reference()), true
		}
	}
}

// evictable reports whether the policy allows evicting an entry.
func (s *Space) evictable(ref reference) bool {
	return !s.eviction.Policy.volatile() || s.keyExpires(ref)
}
