package library

import (
	"bytes"
	"strings"
	"testing"
)

func TestChangeOfOneLibraryKeepsTheOthers(t *testing.T) {
	encode := func(codes ...string) (encoded []byte) {
		for _, code := range codes {
			encoded = Append(encoded, code)
		}
		return encoded
	}
	for _, length := range []int{20, 1<<6 - 1, 1 << 6, 1<<14 - 1, 1 << 14} {
		code := func(name, filler string) string {
			return ("#!lua name=" + name + "\n" + strings.Repeat(filler, length))[:length]
		}
		s := NewSet(encode(code("d", "1"), code("b", "1"), code("c", "1")))
		expect := func(codes ...string) {
			t.Helper()
			if want := encode(codes...); s.Size() != len(want) || !bytes.Equal(s.Encoded(), want) {
				t.Errorf("length %d: %d bytes %.200q, want %d bytes %.200q", length, s.Size(), s.Encoded(), len(want), want)
			}
		}
		s.Put(code(`"b"`, "2"))
		expect(code(`"b"`, "2"), code("c", "1"), code("d", "1"))
		s.Delete("b")
		s.Delete("missing")
		s.Put(code("a", "2"))
		expect(code("a", "2"), code("c", "1"), code("d", "1"))
	}
}
