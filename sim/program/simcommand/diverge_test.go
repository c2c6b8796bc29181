//go:build !wasm

package simcommand

import (
	"strings"
	"testing"
)

func TestCompareTraces(t *testing.T) {
	for _, c := range []struct{ first, second, want string }{
		{"a\nb\nc\n", "a\nb\nd\n", "differ after 2 identical events and effects, ending with:\n  a\n  b\nthen the first run:\n  c\nthen the second run:\n  d\n"},
		{"a\n", "a\nb\n", "differ after 1 identical events and effects, ending with:\n  a\nthen the first run:\n  has ended\nthen the second run:\n  b\n"},
		{"a\n", "", "differ after 0 "},
	} {
		d, err := compareTraces(strings.NewReader(c.first), strings.NewReader(c.second))
		if err != nil || !d.found || !strings.Contains(d.String(), c.want) {
			t.Errorf("%q and %q: %v\n%v", c.first, c.second, err, d)
		}
	}
	if d, err := compareTraces(strings.NewReader("a\nb\n"), strings.NewReader("a\nb\n")); err != nil || d.found || d.line != 2 {
		t.Errorf("equal traces: %v, %v", d, err)
	}
	if _, err := compareTraces(strings.NewReader(""), strings.NewReader("")); err == nil {
		t.Error("two empty traces were accepted")
	}
}
