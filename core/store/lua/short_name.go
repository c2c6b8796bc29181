package lua

// shortName is a string of up to eight bytes, in a form that can be looked up without reading any
// String. Strings are not interned, so finding redis.call would otherwise compare bytes twice.
type shortName struct {
	// packed is the result of pack.
	packed uint64
	hash   uint32
}

func shortNameOf(text string) shortName { return shortName{pack(text), hashOf(text)} }

// pack returns a number that no other string has, or 0 if there is none.
func pack(text string) (packed uint64) {
	if text == "" || len(text) > 8 || text[0] == 0 {
		return 0
	}
	for i := range len(text) {
		packed = packed<<8 | uint64(text[i])
	}
	return packed
}

// named is field for a short name. It returns nil for a string that could not be packed.
func (t *Table) named(name shortName) *Value {
	for at := int(name.hash) & (len(t.nodes) - 1); name.packed != 0 && uint(at) < uint(len(t.nodes)); {
		n := &t.nodes[at]
		if n.packed == name.packed {
			return &n.value
		}
		at = int(n.next) - 1
	}
	return nil
}
