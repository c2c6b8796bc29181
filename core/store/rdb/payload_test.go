package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The check value that catalogues of checksums give for this polynomial.
func TestPayloadChecksum(t *testing.T) {
	if got := addChecksum(0, []byte("123456789")); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("%#x", got)
	}
}

// compressible draws strings with near and distant repetitions.
func compressible(t *rapid.T) []byte {
	last := rapid.SampledFrom([]byte{'d', 255}).Draw(t, "last")
	parts := rapid.SliceOfN(rapid.SliceOfN(rapid.ByteRange('a', last), 1, 80), 1, 6).Draw(t, "parts")
	var text []byte
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(parts)-1), 1, 60).Draw(t, "order") {
		text = append(text, parts[i]...)
		if rapid.IntRange(0, 30).Draw(t, "far") == 0 {
			text = append(text, make([]byte, rapid.IntRange(0, 9000).Draw(t, "distance"))...)
		}
	}
	return text
}

// plainCompress is compress without a limit, with a map and one slice for each run of literals.
func plainCompress(text []byte) (out []byte) {
	var z lzfCompressor
	seen := map[*uint32]int{}
	record := func(i int) (before int) {
		slot := z.lastSeen(threeBytes(text, i))
		before, seen[slot] = seen[slot], i
		return before
	}
	addLiterals := func(literals []byte) {
		for run := range slices.Chunk(literals, lzfMaxLiterals) {
			out = append(append(out, byte(len(run)-1)), run...)
		}
	}
	start := 0
	for i := 0; i < len(text)-2; {
		before := record(i)
		if before == 0 || i-before > lzfMaxDistance || !bytes.Equal(text[before:before+3], text[i:i+3]) {
			i++
			continue
		}
		addLiterals(text[start:i])
		length, distance := matchLength(text, before, i), i-before-1
		if length < 9 {
			out = append(out, byte((length-2)<<5|distance>>8), byte(distance))
		} else {
			out = append(out, byte(7<<5|distance>>8), byte(length-9), byte(distance))
		}
		i += length
		if start = i; i < len(text)-2 {
			record(i - 2)
			record(i - 1)
		}
	}
	addLiterals(text[start:])
	return out
}

func TestLZFRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		z := &lzfCompressor{}
		z.base = rapid.SampledFrom([]uint32{0, 1, math.MaxUint32 - 100}).Draw(t, "base")
		for range 3 { // state from one input must not affect the next
			text := compressible(t)
			compressed, ok := z.compress(text, 2*len(text)+8)
			if !ok {
				t.Fatalf("%d bytes do not fit into twice the room", len(text))
			}
			if plain := plainCompress(text); !bytes.Equal(compressed, plain) {
				t.Fatalf("got %q, want %q", compressed, plain)
			}
			if again, ok := (&reader{}).decompress(compressed, len(text)); !ok || !bytes.Equal(again, text) {
				t.Fatalf("%q came back as %q, %t", text, again, ok)
			}
			if _, ok := (&reader{}).decompress(compressed, len(text)+1); ok {
				t.Fatal("accepted a length that is too large")
			}
			if _, ok := (&reader{}).decompress(compressed, len(text)-1); ok {
				t.Fatal("accepted a length that is too small")
			}
		}
	})
}

// Servers newer than Redis 7.0 write higher versions but encode strings the same way.
func TestPayloadsOfNewerServersAreAccepted(t *testing.T) {
	for version, want := range map[uint16]error{1: nil, 10: nil, 11: nil, 12: nil, 14: nil, 80: nil, 16: ErrFooter, 79: ErrFooter, 999: ErrFooter} {
		payload := binary.LittleEndian.AppendUint16([]byte("\x00\x03abc"), version)
		payload = binary.LittleEndian.AppendUint64(payload, addChecksum(0, payload))
		if value, err := ParsePayload(payload); err != want || err == nil && string(value.Text) != "abc" {
			t.Errorf("version %d: %q, %v", version, value.Text, err)
		}
	}
}

// A listpack whose entries share a long field name expands out of all proportion, and is rejected.
func TestStreamExpansionIsLimited(t *testing.T) {
	stream := func(nameLength, entries int) []byte {
		var w listpackWriter
		w.integer(int64(entries))
		w.integer(0)
		w.integer(1)
		w.text(bytes.Repeat([]byte("n"), nameLength))
		w.integer(0)
		for i := range entries {
			for _, number := range []int64{streamEntrySameFields, 0, int64(i), 7, 4} {
				w.integer(number)
			}
		}
		packed := w.finish()
		body := append([]byte{typeStream7, 1, rawIDBytes}, make([]byte, 15)...)
		body = append(body, 1)
		body = append(appendLength(body, len(packed)), packed...)
		body = appendLength(body, entries)
		body = append(body, 0)
		body = appendLength(body, entries)
		return AppendFooter(append(body, 0, 1, 0, 0, byte(entries&0x3f), 0))
	}
	if value, err := ParsePayload(stream(4000, 100)); err != nil || len(value.Changes) < 2 {
		t.Errorf("what a server writes by default is refused: %v", err)
	}
	if _, err := ParsePayload(stream(1<<20, 20000)); err != ErrMalformed {
		t.Errorf("one megabyte expands to 20 GB: %v", err)
	}
}

// A few bytes that claim a huge length must not cause a huge allocation.
func TestRestoreReservesNoMoreThanThePayloadCanHold(t *testing.T) {
	// LZF: 3 bytes that claim 512 MiB
	payload := AppendFooter([]byte("\x00\xc3\x03\x80\x20\x00\x00\x00\xe0\xff\x00"))
	allocations := testing.AllocsPerRun(10, func() {
		if _, err := ParsePayload(payload); err != ErrMalformed {
			t.Error(err)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// A count that the payload could just hold reserves only a few times the payload's size.
func TestClaimedCountsReserveLittle(t *testing.T) {
	const size = 1 << 18
	for kind, count := range map[byte]int{typeList: size, typeSet: size, typeHash: size / 2, typeSortedSet: size / 2, typeListpacks: size} {
		payload := AppendFooter(append(appendLength([]byte{kind}, count), bytes.Repeat([]byte{0xff}, size)...))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := ParsePayload(payload)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; err != ErrMalformed || allocated > 10*size {
			t.Errorf("type %d: %v after allocating %d bytes", kind, err, allocated)
		}
	}
}
