package scenarios

import (
	"strings"
	"testing"
)

// A scenario draws a valid run at each small size, or says which sizes it needs.
func TestSmallSizesAreDrawnOrRefused(t *testing.T) {
	for _, scenario := range All() {
		for nodes := 1; nodes <= 3 && scenario.Draw != nil; nodes++ {
			_, err := scenario.Draw(Options{Seed: 1, Nodes: nodes})
			if err != nil && !strings.HasPrefix(err.Error(), "this scenario ") {
				t.Errorf("%s with %d nodes: %v", scenario.Name, nodes, err)
			}
		}
	}
}
