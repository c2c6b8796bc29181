package replication

import (
	"fmt"
	"slices"
	"sort"

	"github.com/ember-cluster/ember/core/step/marks"
)

// Position is a point in a shard's history, like raft's term and index. Number is that of the last
// mutation before it, and Epoch the epoch in which that mutation was made. An epoch belongs to one
// boot of one node, so members at the same position have the same data. Epoch 0 marks mutations
// that were not replicated, and such a position matches no other member's.
type Position struct{ Epoch, Number uint64 }

// String returns the position as epoch/number.
func (p Position) String() string { return fmt.Sprintf("%d/%d", p.Epoch, p.Number) }

// before reports whether a log that ends at p is less up to date than one that ends at other.
// Epochs are compared first, because each epoch begins with everything committed in earlier ones.
func (p Position) before(other Position) bool {
	return p.Epoch < other.Epoch || (p.Epoch == other.Epoch && p.Number < other.Number)
}

// Entry holds the mutations of one step of the primary. A Machine treats them as opaque bytes.
type Entry struct {
	// Position is the position after the entry.
	Position
	Data []byte
}

// history is the suffix of the shard's log that is held in memory. Invariant: the numbers of base
// and entries ascend.
type history struct {
	// base is the position before the first entry.
	base    Position
	entries []logEntry
	// baseEnd is the cumulative size of all entries up to base.
	baseEnd uint64
	// blocks hold the data of the entries.
	blocks blocks
	// large lists the entries of more than largeBytes, in order.
	large []largeEntry
	// owns is set while append may keep the data of a large entry instead of copying them.
	owns bool
	// pieces, if not nil, are the data of the entry that append is about to be given.
	pieces [][]byte
	// scale is Options.Scale.
	scale marks.Scale
}

// largeEntry holds the data of an entry of more than largeBytes. If this node made the entry as the
// primary, they are here only and Entry.Data is nil: the node has applied them already.
type largeEntry struct {
	number uint64
	pieces [][]byte
	size   uint64
}

type logEntry struct {
	Entry
	// end is the cumulative size of all entries up to and including this one.
	end uint64
}

// entryCost is the memory that an entry takes besides its data.
const entryCost = 64

// last returns the position at the end of the log.
func (h *history) last() Position {
	if len(h.entries) == 0 {
		return h.base
	}
	return h.entries[len(h.entries)-1].Position
}

// endsWithData reports whether the last entry is in memory, and is not the empty one of a new epoch.
func (h *history) endsWithData() bool {
	last := len(h.entries) - 1
	return last >= 0 && (len(h.entries[last].Data) > 0 || h.largeAt(h.entries[last].Number) != nil)
}

// end returns the cumulative size of all entries ever appended.
func (h *history) end() uint64 {
	if len(h.entries) == 0 {
		return h.baseEnd
	}
	return h.entries[len(h.entries)-1].end
}

// bytes returns the size of the entries in memory.
func (h *history) bytes() uint64 { return h.end() - h.baseEnd }

// reset drops all entries and continues the history after base.
func (h *history) reset(base Position) {
	h.baseEnd = h.end()
	h.base = base
	h.entries = nil
	h.blocks = blocks{}
	h.large = nil
}

func (h *history) largeBytes() int { return h.scale.Of(largeBytes) }

// append adds a copy of an entry.
func (h *history) append(e Entry) Entry {
	if e.Number <= h.last().Number {
		panic(fmt.Sprintf("replication: entry %v cannot follow %v", e.Position, h.last()))
	}
	if h.pieces != nil || len(e.Data) > h.largeBytes() {
		return h.appendLarge(e)
	}
	e.Data = h.blocks.keep(e, h.scale)
	h.entries = append(h.entries, logEntry{e, h.end() + uint64(len(e.Data)) + entryCost})
	return e
}

func (h *history) appendLarge(e Entry) Entry {
	large := largeEntry{number: e.Number, pieces: h.pieces}
	if large.pieces == nil {
		if !h.owns {
			e.Data = slices.Clone(e.Data)
		}
		large.pieces = [][]byte{e.Data}
	}
	large.size = uint64(totalBytes(large.pieces))
	h.large = append(h.large, large)
	h.entries = append(h.entries, logEntry{e, h.end() + large.size + entryCost})
	return e
}

// largeAt returns the large entry with a number, or nil if that entry is not large.
func (h *history) largeAt(number uint64) *largeEntry {
	for i := range h.large {
		if h.large[i].number == number {
			return &h.large[i]
		}
	}
	return nil
}

// lag returns the lag in bytes of a replica that has the entries up to a number. A large entry
// counts as largeBytes, because even a replica that keeps up lacks all of it for a while.
func (h *history) lag(number uint64) uint64 {
	lag := h.since(number)
	for _, large := range h.large {
		if large.number > number {
			lag -= large.size - uint64(h.largeBytes())
		}
	}
	return lag
}

// largest returns the size of the largest large entry, or 0 if there is none.
func (h *history) largest() (size uint64) {
	for _, large := range h.large {
		size = max(size, large.size)
	}
	return size
}

// indexAfter returns the index of the first entry after a number.
func (h *history) indexAfter(number uint64) int {
	// Most numbers are near the end, and a search of the whole backlog would miss the cache.
	from := max(len(h.entries)-4, 0)
	if from > 0 && h.entries[from-1].Number > number {
		from = 0
	}
	return from + sort.Search(len(h.entries)-from, func(i int) bool { return h.entries[from+i].Number > number })
}

// at returns the position with this number. It reports false if the number is inside an entry or
// outside the log.
func (h *history) at(number uint64) (Position, bool) {
	if number == h.base.Number {
		return h.base, true
	}
	if i := h.indexAfter(number); i > 0 && h.entries[i-1].Number == number {
		return h.entries[i-1].Position, true
	}
	return Position{}, false
}

// has reports whether the history contains a position. If so, it is identical up to there with
// every other history that does.
func (h *history) has(p Position) bool {
	known, ok := h.at(p.Number)
	return ok && known == p && p.Epoch != 0
}

// truncate removes the entries after a number.
func (h *history) truncate(number uint64) {
	h.entries = slices.Delete(h.entries, h.indexAfter(number), len(h.entries))
	h.large = slices.DeleteFunc(h.large, func(large largeEntry) bool { return large.number > number })
}

// since returns the size of the entries after a number.
func (h *history) since(number uint64) uint64 {
	if i := h.indexAfter(number); i > 0 {
		return h.end() - h.entries[i-1].end
	}
	return h.end() - h.baseEnd
}

// trim drops the oldest entries, up to a number, while the log is larger than bytes.
func (h *history) trim(number, bytes uint64) {
	first := 0
	for first < len(h.entries) && h.entries[first].Number <= number && h.end()-h.baseEnd > bytes {
		h.base = h.entries[first].Position
		h.baseEnd = h.entries[first].end
		h.entries[first] = logEntry{}
		first++
	}
	h.entries = h.entries[first:]
	h.blocks.release(h.base.Number, h.scale)
	for len(h.large) > 0 && h.large[0].number <= h.base.Number {
		h.large = slices.Delete(h.large, 0, 1)
	}
}

func (h *history) check() error {
	before, end := h.base, h.baseEnd
	for _, e := range h.entries {
		size := uint64(len(e.Data))
		if large := h.largeAt(e.Number); large != nil {
			size = large.size
		}
		if e.Number <= before.Number || e.end != end+size+entryCost {
			return fmt.Errorf("replication: entry %v cannot follow %v", e.Position, before)
		}
		before = e.Position
		end = e.end
	}
	return nil
}
