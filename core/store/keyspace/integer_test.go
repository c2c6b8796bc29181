package keyspace

import (
	"encoding/binary"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

func TestParseDigitsMatchesParseInteger(t *testing.T) {
	draws := random.New(1)
	for range 50_000 {
		var text [10]byte
		for i := range text {
			if text[i] = '0' + byte(draws.IntN(10)); draws.IntN(10) == 0 {
				text[i] = byte(draws.IntN(256))
			}
		}
		length := draws.IntN(len(text))
		want, isInteger := ParseInteger(text[:length])
		got, ok := parseDigits(binary.LittleEndian.Uint64(text[:]), uint(length))
		if ok != (isInteger && want >= 0 && length <= 8) || ok && int64(got) != want {
			t.Fatalf("%q is parsed as %d, %t", text[:length], got, ok)
		}
	}
}
