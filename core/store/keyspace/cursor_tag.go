package keyspace

// A cursor is a position in an order that depends on the Space's hash secret, so it means nothing
// to another Space. Sharing the secret would take a rehash of all data on each node that joins.
// Instead, a scan stops only between keys or elements whose cursors differ in the leading stopBits,
// which leaves room in a cursor for a tag that names the order.
const (
	// CursorTagBits is the width of CursorTag.
	CursorTagBits = 24
	stopBits      = CursorBits - CursorTagBits
	// stopShift is the number of low hash bits that do not affect where a scan stops.
	stopShift = hashWidth - stopBits
)

// CursorTag returns a number that identifies the order of scans. It is never 0, and does not reveal
// the hash secret.
func (s *Space) CursorTag() uint64 {
	// No key has this hash, because the secret's halves are swapped.
	secret := hashKey{first: s.store.secret.second, second: s.store.secret.first}
	return 1 + secret.sum(nil)%(1<<CursorTagBits-1)
}

// separator returns the key of a leaf whose lowest hash is first, if the previous leaf ends with
// last. It has as few bits as possible, so that a scan can stop there.
func separator(last, first uint64) uint64 {
	if last>>stopShift != first>>stopShift {
		return first >> stopShift << stopShift
	}
	return first >> cursorShift << cursorShift
}
