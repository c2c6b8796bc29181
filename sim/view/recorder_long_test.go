package view_test

import (
	"slices"
	"strings"
	"testing"
)

func TestFactsShowHostState(t *testing.T) {
	_, chunk := record(t, "pause", 1, 0)
	values := map[string]bool{}
	for i, name := range chunk.Facts.Name {
		values[chunk.Texts[name]+": "+chunk.Texts[chunk.Facts.Value[i]]] = true
	}
	for _, want := range []string{"state: up", "state: paused", "role: primary", "suspects: "} {
		if !values[want] {
			t.Errorf("no host ever reported %q", want)
		}
	}
	suspected := slices.ContainsFunc(chunk.Texts, func(text string) bool { return strings.HasSuffix(text, " suspect") })
	if !suspected {
		t.Error("no node was suspected during the long pauses")
	}
	held, final := 0, map[int][]int{} // a paused node holds nothing
	for _, share := range chunk.Shares {
		final[share.Host] = share.Ranges
	}
	for _, ranges := range final {
		for i := 0; i < len(ranges); i += 2 {
			held += ranges[i+1] - ranges[i] + 1
		}
	}
	if held != 16384 {
		t.Errorf("the nodes hold %d slots", held)
	}
}
