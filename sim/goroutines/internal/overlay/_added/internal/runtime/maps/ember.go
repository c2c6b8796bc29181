package maps

import (
	"internal/abi"
	"unsafe"
)

// The order of a map whose keys contain pointers depends on their addresses, which differ between
// runs. A simulated iteration over such a map therefore visits the keys in the order in which they
// were last assigned to any map, from a random start.

// EmberHooks is nil unless the program performs a simulated run.
var EmberHooks *EmberHookSet

// EmberHookSet has the functions of the runtime.
type EmberHookSet struct {
	Records, Orders func() bool // whether they apply to the calling goroutine
	Assigned        func(hash uintptr)
	Rank            func(hash uintptr) uintptr
}

// EmberHashesAddress reports whether the hash of a type's values may depend on an address.
func EmberHashesAddress(t *abi.Type) bool {
	switch t.Kind() {
	case abi.Pointer, abi.UnsafePointer, abi.Chan, abi.Interface:
		return true
	case abi.Array:
		return EmberHashesAddress(t.Elem())
	case abi.Struct:
		for _, field := range t.StructType().Fields {
			if field.Typ.Pointers() && EmberHashesAddress(field.Typ) {
				return true
			}
		}
	}
	return false
}

func emberAssigned(typ *abi.MapType, key unsafe.Pointer) {
	if EmberHooks != nil && typ.Key.Pointers() && EmberHooks.Records() && EmberHashesAddress(typ.Key) {
		EmberHooks.Assigned(typ.Hasher(abi.NoEscape(key), 0))
	}
}

// An emberLoop is an iteration over a copy of the keys. The compiler fixes the size of an Iter, so
// Iter.tab points to it, and Iter.dirIdx is emberOrdered.
type emberLoop struct {
	keys        []EmberRanked[unsafe.Pointer]
	next, count int
}

const emberOrdered = -2

// EmberRanked is a value with its place in an order.
type EmberRanked[T any] struct {
	Value T
	Rank  uintptr
}

// EmberSort is Shell's sort, because this package cannot import slices.
func EmberSort[T any](list []EmberRanked[T]) {
	for gap := len(list); gap > 1; {
		gap = max(gap*5/11, 1)
		for i := gap; i < len(list); i++ {
			for j := i; j >= gap && list[j].Rank < list[j-gap].Rank; j -= gap {
				list[j], list[j-gap] = list[j-gap], list[j]
			}
		}
	}
}

// EmberStart returns the index of the first of n keys.
func EmberStart(n int) int { return int(rand() % uint64(n)) }

// Init replaces the method that is now emberInit.
func (it *Iter) Init(typ *abi.MapType, m *Map) {
	it.emberInit(typ, m)
	if EmberHooks == nil || m == nil || m.used < 2 || !EmberHooks.Orders() || !EmberHashesAddress(typ.Key) {
		return
	}
	copies := newarray(typ.Key, int(m.used))
	keys := make([]EmberRanked[unsafe.Pointer], 0, m.used)
	for it.Next(); it.key != nil && len(keys) < cap(keys); it.Next() {
		key := unsafe.Add(copies, uintptr(len(keys))*typ.Key.Size_)
		typedmemmove(typ.Key, key, it.key)
		keys = append(keys, EmberRanked[unsafe.Pointer]{key, EmberHooks.Rank(typ.Hasher(key, 0))})
	}
	EmberSort(keys)
	loop := &emberLoop{keys: keys, next: EmberStart(len(keys))}
	it.tab, it.dirIdx = (*table)(unsafe.Pointer(loop)), emberOrdered
}

// emberNext is Next for an emberLoop. It skips the keys that were deleted meanwhile.
func (it *Iter) emberNext() {
	loop := (*emberLoop)(unsafe.Pointer(it.tab))
	for loop.count < len(loop.keys) {
		key := loop.keys[(loop.next+loop.count)%len(loop.keys)].Value
		loop.count++
		if elem, present := it.m.Get(it.typ, key); present {
			it.key, it.elem = key, elem
			return
		}
	}
	it.key, it.elem = nil, nil
}
