package replication

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A history behaves like a plain list of positions under append, truncate and trim.
func TestAHistoryIsAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := history{}
		h.reset(Position{1, 10})
		all := []Position{{1, 10}} // the first is the base
		sizes := []uint64{0}
		sum := func(from int) (bytes uint64) {
			for _, size := range sizes[from:] {
				bytes += size
			}
			return bytes
		}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			last := all[len(all)-1]
			switch rapid.IntRange(0, 5).Draw(t, "step") {
			case 0:
				i := rapid.IntRange(0, len(all)-1).Draw(t, "truncate after")
				all, sizes = all[:i+1], sizes[:i+1]
				h.truncate(all[i].Number)
			case 1:
				number, bytes := rapid.Uint64Range(0, last.Number+1).Draw(t, "trim to"), rapid.Uint64Range(0, 600).Draw(t, "bytes")
				h.trim(number, bytes)
				for len(all) > 1 && all[1].Number <= number && sum(1) > bytes {
					all, sizes = all[1:], sizes[1:]
				}
			default:
				next := Position{last.Epoch + rapid.Uint64Range(0, 1).Draw(t, "epoch"), last.Number + rapid.Uint64Range(1, 3).Draw(t, "effects")}
				data := make([]byte, rapid.SampledFrom([]int{0, 1, 100, firstBlock + 1}).Draw(t, "size"))
				h.append(Entry{next, data})
				all, sizes = append(all, next), append(sizes, uint64(len(data))+entryCost)
			}
			if err := h.check(); err != nil {
				t.Fatal(err)
			}
			if h.last() != all[len(all)-1] || h.base != all[0] || h.bytes() != sum(1) {
				t.Fatalf("from %v to %v with %d bytes, want %v with %d", h.base, h.last(), h.bytes(), all, sum(1))
			}
			known := map[uint64]Position{}
			for i, p := range all {
				known[p.Number] = p
				if got := h.since(p.Number); got != sum(i+1) {
					t.Fatalf("%d bytes since %v, want %d", got, p, sum(i+1))
				}
			}
			for number := all[0].Number - 1; number <= all[len(all)-1].Number+1; number++ {
				want, isKnown := known[number]
				if got, ok := h.at(number); ok != isKnown || got != want {
					t.Fatalf("at %d: %v, %t, want %v, %t", number, got, ok, want, isKnown)
				}
				if h.has(Position{want.Epoch + 1, number}) || h.has(want) != isKnown {
					t.Fatalf("it has %v, or not %v", Position{want.Epoch + 1, number}, want)
				}
			}
		}
	})
}

// The data of an entry stay intact while blocks are reused, also after a truncation.
func TestEntriesSurviveTheReuseOfBlocks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := history{scale: 25} // blocks of 32 bytes
		want := map[uint64]string{}
		for step := range 200 {
			last := h.last().Number
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				h.truncate(rapid.Uint64Range(h.base.Number, last).Draw(t, "truncate after"))
			case 1:
				h.trim(rapid.Uint64Range(0, last).Draw(t, "trim to"), 0)
			default:
				want[last+1] = strings.Repeat(string(rune('A'+step%60)), rapid.IntRange(0, 20).Draw(t, "size"))
				h.append(Entry{Position{1, last + 1}, []byte(want[last+1])})
			}
			for _, e := range h.entries {
				if string(e.Data) != want[e.Number] {
					t.Fatalf("entry %d has %q, want %q", e.Number, e.Data, want[e.Number])
				}
			}
		}
	})
}
