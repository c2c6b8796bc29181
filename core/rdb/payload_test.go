package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/keyspace"
)

// The check value that catalogues of checksums give for this polynomial.
func TestPayloadChecksum(t *testing.T) {
	if got := addChecksum(0, []byte("123456789")); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("%#x", got)
	}
}

// compressible draws strings with near and distant repetitions.
func compressible(t *rapid.T) []byte {
	parts := rapid.SliceOfN(rapid.SliceOfN(rapid.ByteRange('a', 'd'), 1, 40), 1, 6).Draw(t, "parts")
	var text []byte
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(parts)-1), 1, 60).Draw(t, "order") {
		text = append(text, parts[i]...)
		if rapid.IntRange(0, 30).Draw(t, "far") == 0 {
			text = append(text, make([]byte, rapid.IntRange(0, 9000).Draw(t, "distance"))...)
		}
	}
	return text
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
			fresh, _ := (&lzfCompressor{}).compress(text, 2*len(text)+8)
			if !bytes.Equal(compressed, fresh) {
				t.Fatalf("a used compressor makes %q, a fresh one %q", compressed, fresh)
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

// ParsePayloadFor rejects the same duplicates as ParsePayload, and keeps each value with its field.
func TestPayloadsForASpace(t *testing.T) {
	space := keyspace.New(1)
	for _, count := range []int{2, 100, 3000} {
		for _, last := range []string{"0", "new"} {
			var e Encoder
			payload := appendLength([]byte{typeHash}, count)
			for i := range count {
				field := strconv.Itoa(i) + strings.Repeat("x", i%50)
				if i == count-1 {
					field = last
				}
				payload = e.appendText(e.appendText(payload, []byte(field)), []byte("of "+field))
			}
			payload = AppendFooter(payload)
			plain, want := ParsePayload(payload)
			value, err := ParsePayloadFor(space, payload)
			if err != want || (err == ErrMalformed) != (last == "0") {
				t.Fatalf("%d fields that end with %q: got %v and %v", count, last, err, want)
			}
			for i := 0; i < len(value.Elements); i += 2 {
				if string(value.Elements[i+1]) != "of "+string(value.Elements[i]) {
					t.Fatalf("field %q has the value %q", value.Elements[i], value.Elements[i+1])
				}
			}
			if count > partElements {
				slices.SortFunc(plain.Elements, bytes.Compare)
				slices.SortFunc(value.Elements, bytes.Compare)
			}
			if !slices.EqualFunc(plain.Elements, value.Elements, bytes.Equal) {
				t.Errorf("%d fields: the elements differ", count)
			}
		}
	}
}
