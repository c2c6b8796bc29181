//go:build long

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
	held := 0
	for _, share := range chunk.Shares {
		for i := 0; i < len(share.Ranges); i += 2 {
			held += share.Ranges[i+1] - share.Ranges[i] + 1
		}
	}
	if held != 16384 {
		t.Errorf("the nodes hold %d slots", held)
	}
}
