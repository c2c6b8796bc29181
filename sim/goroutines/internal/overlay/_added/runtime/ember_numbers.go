package runtime

import "unsafe"

// Addresses differ between runs, so simulated code gets numbers in their place.

// An emberTable is a hash table of positive numbers. A Go map would call back into this file.
type emberTable struct {
	mu    mutex       // for the setup, whose goroutines run in parallel
	slots []emberSlot // the length is a power of two, and at least half are free
	used  int
	last  uintptr // the highest number
}

type emberSlot struct {
	key    uintptr
	number uintptr // 0 in a free slot
}

func (t *emberTable) slot(key uintptr) *emberSlot {
	for i := emberMix(uint64(key)); ; i++ {
		if slot := &t.slots[i&uint64(len(t.slots)-1)]; slot.number == 0 || slot.key == key {
			return slot
		}
	}
}

// number returns the number of a key, or 0.
func (t *emberTable) number(key uintptr) uintptr {
	if t.used == 0 {
		return 0
	}
	return t.slot(key).number
}

// renumber gives a key the next number.
func (t *emberTable) renumber(key uintptr) {
	lock(&t.mu)
	if old := t.slots; 2*(t.used+1) > len(old) {
		t.slots = make([]emberSlot, max(2*len(old), 1024))
		for _, slot := range old {
			if slot.number != 0 {
				*t.slot(slot.key) = slot
			}
		}
	}
	slot := t.slot(key)
	if slot.number == 0 {
		t.used++
	}
	t.last++
	*slot = emberSlot{key, t.last}
	unlock(&t.mu)
}

// emberRanks numbers the hashes of map keys by their latest assignment. See
// internal/runtime/maps/ember.go.
var emberRanks emberTable

// emberPrinted numbers the pointers that package fmt has printed. emberKept keeps their objects
// alive, so that no other gets the same address.
var (
	emberPrinted emberTable
	emberKept    []unsafe.Pointer
)

// EmberPrintedAddress returns what package fmt prints for a pointer.
func EmberPrintedAddress(pointer unsafe.Pointer) uintptr {
	address := uintptr(pointer)
	if !EmberSimulated() || spanOf(address) == nil {
		return address
	}
	if emberPrinted.number(address) == 0 {
		emberPrinted.renumber(address)
		emberKept = append(emberKept, pointer)
	}
	return 0xc000000000 + 0x100*emberPrinted.number(address)
}

// EmberSerial returns a number that is higher than all before. The race detector does not see it.
func EmberSerial() uintptr { return emberSerials.Add(1) }
