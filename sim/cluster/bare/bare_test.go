package bare

import (
	"testing"

	"github.com/ember-cluster/ember/sim"
)

func TestStartRefusesAnImpossibleShape(t *testing.T) {
	for _, config := range []Config{{Nodes: 1}, {Nodes: 1, Shards: 2}, {Nodes: 1001, Shards: 1}} {
		if _, _, err := Start(sim.New(sim.Config{}), config); err == nil {
			t.Errorf("%d nodes in %d shards are accepted", config.Nodes, config.Shards)
		}
	}
}
