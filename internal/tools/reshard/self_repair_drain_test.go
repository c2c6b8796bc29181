package reshard

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/tools/remote"
)

func TestDrainAsksForForgetAfterARecovery(t *testing.T) {
	for generation, want := range map[string]string{"1": "the cluster forgets it", "2": "CLUSTER FORGET aa"} {
		r := selfRepair{info: "cluster_enabled:1\r\ncluster_config_generation:" + generation + "\r\n"}
		if got := r.removalAdvice(&member{Member: remote.Member{ID: "aa"}}); !strings.Contains(got, want) {
			t.Errorf("generation %s: got %q, want %q", generation, got, want)
		}
	}
}
