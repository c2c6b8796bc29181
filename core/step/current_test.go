package step

import (
	"bytes"
	"testing"
)

// Arena bytes stay valid until the next step, however many follow them, and beyond it if Reuses is
// false.
func TestArenaBytesStayValid(t *testing.T) {
	var c Current
	c.Begin(Clock{})
	first := c.CopyToArena([]byte("first"))
	second := c.AppendToArena(func(dst []byte) []byte { return append(dst, "second"...) })
	for range 10 {
		c.CopyToArena(make([]byte, 1000))
	}
	if string(first) != "first" || string(second) != "second" || !c.Reuses() {
		t.Fatalf("%q and %q were returned, reused: %v", first, second, c.Reuses())
	}
	large := c.CopyToArena(bytes.Repeat([]byte{'x'}, MaxArena))
	if c.Reuses() {
		t.Fatal("an arena of that size is reused")
	}
	c.Begin(Clock{})
	c.CopyToArena(make([]byte, 1000))
	if !bytes.Equal(large, bytes.Repeat([]byte{'x'}, MaxArena)) {
		t.Error("bytes that must stay valid were overwritten")
	}
}
