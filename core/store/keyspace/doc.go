// Package keyspace stores one node's keys, values and expiry times, in one hash table per slot. It
// is an implementation package and no API: its names can change in any release.
//
// # Mutations
//
// Data changes only through [Space.Apply]. A [Mutation] is deterministic: it carries absolute times
// and results, never a relative time, a random choice or "increment by". A primary that executes a
// command, a replica that applies the primary's log, and a restarted node that replays its own log
// therefore all reach the same state:
//
//	command ─► Mutation ─► Space.Apply                       on the primary, immediately
//	              │
//	              └─► Append ─► log ─► DecodeMutation ─► Space.Apply
//	                                                         on a replica, after a restart,
//	                                                         or on a migration's target
//
// # Databases
//
// In standalone mode each database keeps its keys in the table of one slot (databases.go).
//
// # Memory layout
//
// A slot's table is an array of buckets of one cache line each. A bucket holds twelve one-byte hash
// tags and twelve 32-bit references into an arena of 1 MiB chunks, enough to address 64 GiB. The
// arena holds the entries: header, key and value. A lookup reads one cache line of the table and
// then the entry. Neither buckets nor chunks contain pointers, so the garbage collector never scans
// them. A key or value that is too long for an arena block is external: it has its own allocation
// (external.go).
//
//	slot ──► table ──► bucket   tags ▒▒▒▒▒▒▒▒▒▒▒▒  overflow  references ▪▪▪▪▪▪▪▪▪▪▪▪
//	                                    └ matches the hash's tag? ───────┘
//	                                                                     │
//	arena    chunk │ entry │ free │ header, key, value │ entry │ …  ◄────┘
//
// The keys of a batch of commands are prefetched together (window.go).
//
// # Collections
//
// Hashes, sets, lists and sorted sets are packed. Each element is a one-byte code followed by a
// string or a variable-width integer (element.go). A row is one element, or a pair such as a field
// and its value. A run is a packed sequence of rows, like a Redis listpack (run.go). A small
// collection is a single run inside its key's entry. A large one is a counted B+ tree whose leaves
// are runs (tree.go), ordered by position, by score, or by the hash of the field or member, so that
// a lookup by element or by rank takes O(log n). A large sorted set has a second tree, the member
// index, which maps members to scores.
//
//	entry   header │ key │ run                               up to 2 KiB
//	entry   header │ key │ meta ──► inner node ──► leaf      larger
//
// Most mutations change a single element and take a fast path that edits it in place (in_place.go,
// in_place_move.go, list_end.go). The others use an editor, which can split and merge leaves, and
// adds many rows in sorted batches (collection_batch.go) or as whole leaves (tree_append.go). Tree
// nodes are arena blocks, like entries, but are referred to by ID (node.go). Short rows are
// translated without decoding them: from mutations (stream_batch.go), and to
// Redis's formats (rdb_rows.go, rdb_entries.go).
//
// A mutation reuses its command's search for the element (last_lookup.go). A command that stores a
// large sorted set writes the member index once, after all its mutations (new_members.go). A
// [Finder] looks up the rows of one set in another.
//
// A field's expiry time is in its row, and a large hash also indexes its fields by that time
// (field_expiry.go). COPY shares leaves, or a long string, between the keys until one of them
// changes (clone.go). A stream consists of several trees: its entries, its consumer groups, and
// their consumers and pending entries (stream.go).
//
// # Bounded work
//
// No operation takes time proportional to the whole dataset. A large table is split into small
// segments, and a mutation rebuilds at most one (table.go). The arena is compacted a few blocks at
// a time (compaction.go). Long slices grow by pages (pages.go). Flushed slots and deleted large
// collections are freed lazily (lazy_free.go).
//
// # Key order
//
// The keys of a slot are ordered by their keyed hash (SipHash-1-3), and by their bytes if the
// hashes are equal. A key's home is bucket ⌊hash·homes/2⁶⁴⌋, which is monotonic in the hash for any
// number of home buckets. A key is stored in its home or, if that is full, in the next bucket with
// room. Each bucket counts the keys that overflowed past it.
//
//	bucket 0, full          bucket 1              bucket 2
//	c a … b  overflow: 1    e d f  overflow: 0    h g  overflow: 0     a < b < c < … < h
//	                          └ its home is bucket 0
//
// To iterate in order, it is enough to sort the keys of each group of buckets that ends with an
// overflow count of 0. The order depends only on the keys and the seed, not on history, and
// survives resizing. If a slot has too many keys for one segment, or they cluster in a part of the
// hash range (as they do after deleting in SCAN order), the table becomes a trie of segments
// indexed by the leading bits of the hash, which preserves the order.
//
// A cursor (SCAN's, or a [CopyCursor]) is therefore just a hash. It visits every key that exists
// throughout the iteration exactly once, whatever is inserted, deleted or resized meanwhile.
// Clients cannot craft collisions, because the hash is keyed. Even if all keys collide, the table
// is only slower.
//
// # Copying
//
// A [CopyCursor] serializes the keys as pages of mutations while they keep changing. It serves log
// rewrites, full syncs and slot migrations. Apply notifies open cursors only of renames, copies,
// list changes and flushes.
//
// A migration builds a large value outside the slots, and publishes it when it is whole
// (staging.go).
//
// # Expiry
//
// A Space has no clock. [Space.Lookup] takes the wall time and reports an expired key as absent,
// but the key remains until the slot's owner applies a Delete. An index ordered by (time, slot,
// key) yields the next key to expire, in the same order on every node.
//
// # Eviction
//
// [Space.Victim] chooses a key according to the eviction policy, and the caller deletes it with a
// mutation. LRU and LFU data live in spare bits of the entry's header (access.go). Victims are
// chosen from a bounded sample (candidates.go).
//
// # Borrowed data
//
// The keys and values that a Space returns are borrowed: they alias its memory and are valid only
// until the next Apply or Compact.
//
// # Where to look
//
//	How large may a value, a mutation or a record be?  limits.go
//	How does a rewrite go on after a restart?          copy_resume.go
//	How does a large key arrive in pieces?             staging.go
//	How does a copy cursor follow MOVE?                copy_revisit.go
//	How does a database map to a slot?                 databases.go
//
// # References
//
//   - Bronson and Shi, "Open-sourcing F14 for faster, more memory-efficient hash tables" (2019):
//     tags and overflow counts.
//   - Aumasson and Bernstein, "SipHash: a fast short-input PRF" (2012).
//   - Wilson, Johnstone, Neely and Boles, "Dynamic storage allocation: a survey and critical
//     review" (1995): segregated free lists.
//   - The Redis manual: SCAN, "Scan guarantees", and EXPIRE, "How Redis expires keys".
package keyspace
