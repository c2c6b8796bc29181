package resp

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

func TestPiecesHoldWhatOneBufferWould(t *testing.T) {
	for seed := range uint64(100) {
		source := random.New(seed)
		w, want := Writer{PieceSize: 1 + source.IntN(2000)}, []byte(nil)
		for range 100 {
			switch at := source.IntN(len(want) + 1); source.IntN(20) {
			case 0:
				w.Truncate(at)
				want = want[:at]
			case 1, 2:
				w.Insert(at, func() { w.Array(100) })
				want = slices.Insert(want, at, []byte("*100\r\n")...)
			default:
				value := make([]byte, source.IntN(300))
				source.Fill(value)
				w.Array(1)
				w.Bulk(value)
				want = AppendCommand(want, value)
			}
		}
		var got []byte
		for len(got) < w.Len() {
			got = append(got, w.From(len(got))...)
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %q, want %q", seed, got, want)
		}
	}
}

func TestWriterStopsGrowingAtItsLimit(t *testing.T) {
	w := Writer{Limit: 10_000}
	for i := range 100 {
		w.Bulk(make([]byte, 1000))
		if w.Overflowed != (i >= 9) || cap(w.Buf) > w.Limit+margin {
			t.Fatalf("%d strings take %d bytes, overflowed: %t", i+1, cap(w.Buf), w.Overflowed)
		}
	}
}
