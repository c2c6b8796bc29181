package keyspace

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// access tracks how keys are used, for eviction and for OBJECT IDLETIME and OBJECT FREQ. Each
// entry's header has a 24-bit access record, in one of two formats:
//
//	LRU                                          LFU
//	23                                   0       23               8 7          0
//	┌────────────────────────────────────┐       ┌──────────────────┬───────────┐
//	│ second of the last access          │       │ minute of access │ counter   │
//	└────────────────────────────────────┘       └──────────────────┴───────────┘
//
// Times are Unix times, truncated to their field. The counter is a Morris counter: the higher it
// is, the less likely an access increments it, so that 255 represents about a million accesses. It
// decays over time. Both formats are Redis's; see "Key eviction" in its manual, and Morris,
// "Counting large numbers of events in small registers" (1978).
//
// Access records are local to the node. They are not part of any mutation, and they affect only
// which keys are evicted.
type access struct {
	// byFrequency selects the LFU format.
	byFrequency bool
	// ignoresReads is set under an LRM policy, which uses the LRU format for the last modification.
	ignoresReads bool
	// logFactor slows the counter's growth (lfu-log-factor). The counter of an unused key drops by
	// one every decayMinutes, or never if that is 0 (lfu-decay-time).
	logFactor, decayMinutes int64
	// fresh is the record for a key created now.
	fresh uint32
	// second and minute are the current time.
	second, minute uint32
	// random decides whether an access increments the counter.
	random *random.Stream
}

const (
	accessMask    = 1<<24 - 1
	counterBits   = 8
	counterMask   = 1<<counterBits - 1
	minuteMask    = 1<<16 - 1
	newKeyCounter = 5 // so that a new key is not the first to be evicted
)

// SetTime sets the wall time, in Unix milliseconds, that is recorded for subsequent accesses.
func (s *Space) SetTime(wall int64) {
	if second := uint32(wall/1000) & accessMask; second != s.access.second {
		s.access.setTime(wall)
	}
}

func (a *access) setTime(wall int64) {
	a.second, a.minute = uint32(wall/1000)&accessMask, uint32(wall/60_000)&minuteMask
	a.refresh()
}

// refresh recomputes the record for new keys.
func (a *access) refresh() {
	a.fresh = a.second
	if a.byFrequency {
		a.fresh = a.minute<<counterBits | newKeyCounter
	}
}

// used returns h updated for an access now.
func (a *access) used(h header) header {
	if !a.byFrequency {
		return h.withAccess(a.second)
	}
	return a.usedLFU(h)
}

// usedLFU implements used for the LFU format.
func (a *access) usedLFU(h header) header {
	counter := a.frequency(h.access())
	if counter < counterMask && a.random.Uint64N(uint64(max(counter-newKeyCounter, 0)*a.logFactor+1)) == 0 {
		counter++
	}
	return h.withAccess(a.minute<<counterBits | uint32(counter))
}

// frequency returns a record's counter after decay.
func (a *access) frequency(record uint32) int64 {
	counter := int64(record & counterMask)
	if a.decayMinutes == 0 {
		return counter
	}
	unused := int64((a.minute - record>>counterBits) & minuteMask)
	return max(counter-unused/a.decayMinutes, 0)
}

// idle returns the seconds since a record's last access.
func (a *access) idle(record uint32) int64 { return int64((a.second - record) & accessMask) }

// Use is like Peek, but records an access to the key, unless only modifications count.
func (s *Space) Use(slot slots.Slot, key []byte) (Value, bool) {
	_, p, found := s.find(slot, key)
	if !found {
		return Value{}, false
	}
	ref := *p.reference()
	h := s.store.arena.header(ref)
	if to := s.access.used(h); to != h && !s.access.ignoresReads {
		s.store.arena.at(ref).setHeader(to)
		h = to
	}
	return Value{store: &s.store, header: h, ref: ref}, true
}

// recordUse records an access to an entry and returns its updated header.
func (s *Space) recordUse(ref reference) header {
	h := s.store.arena.header(ref)
	to := s.access.used(h)
	if to != h {
		s.store.arena.at(ref).setHeader(to)
	}
	return to
}

// Idle returns the seconds since v's key was last accessed. It is meaningless under an LFU policy.
func (s *Space) Idle(v Value) int64 { return s.access.idle(v.header.access()) }

// ByFrequency reports whether the keys have LFU counters.
func (s *Space) ByFrequency() bool { return s.access.byFrequency }

// Frequency returns the LFU counter of v's key, 0 to 255. It is meaningful only under an LFU
// policy.
func (s *Space) Frequency(v Value) int64 { return s.access.frequency(v.header.access()) }

// CopyAccess gives key the access record of from's key, unless only modifications count.
func (s *Space) CopyAccess(slot slots.Slot, key []byte, from Value) {
	if !s.access.ignoresReads {
		s.setAccess(slot, key, from.header.access())
	}
}

// SetIdle records that key was last accessed the given number of seconds ago.
func (s *Space) SetIdle(slot slots.Slot, key []byte, seconds int64) {
	s.setAccess(slot, key, (s.access.second-uint32(seconds))&accessMask)
}

// SetFrequency sets key's LFU counter, 0 to 255.
func (s *Space) SetFrequency(slot slots.Slot, key []byte, counter int64) {
	s.setAccess(slot, key, s.access.minute<<counterBits|uint32(counter)&counterMask)
}

func (s *Space) setAccess(slot slots.Slot, key []byte, record uint32) {
	if _, p, found := s.find(slot, key); found {
		b := s.store.arena.at(*p.reference())
		b.setHeader(b.header().withAccess(record))
	}
}

// AccessRecord returns the raw access record of v's key, for debugging.
func (v Value) AccessRecord() uint32 { return v.header.access() }
