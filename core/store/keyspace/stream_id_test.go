package keyspace

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestIDKeysPreserveOrder(t *testing.T) {
	ids := rapid.Custom(func(t *rapid.T) StreamID {
		number := rapid.Custom(func(t *rapid.T) uint64 {
			return rapid.Uint64().Draw(t, "number")>>rapid.IntRange(0, 63).Draw(t, "shift") + rapid.SampledFrom([]uint64{0, 0, 1, shortTimes - 1, shortSequence, 255}).Draw(t, "near")
		})
		return StreamID{number.Draw(t, "milliseconds"), number.Draw(t, "sequence")}
	})
	rapid.Check(t, func(t *rapid.T) {
		a, b := ids.Draw(t, "a"), ids.Draw(t, "b")
		if rapid.Bool().Draw(t, "same time") {
			b.Milliseconds = a.Milliseconds
		}
		x, y := a.key(), b.key()
		if idOf(x.bytes()) != a || bytes.Compare(x.bytes(), y.bytes()) != a.Compare(b) {
			t.Fatalf("%v is %x, %v is %x", a, x.bytes(), b, y.bytes())
		}
	})
	if key := (StreamID{1_700_000_000_000, 5}).key(); key.size != 7 {
		t.Errorf("%x", key.bytes())
	}
}
