package bubble

import (
	"os"
	"testing"

	"github.com/ember-cluster/ember/embertest"
)

func TestCanary(t *testing.T) {
	embertest.Sweep(t, 2, embertest.Options{}, func(t *testing.T, _ *embertest.Sim) {
		if os.Getenv("CANARY") == "fails" {
			t.Error("the canary is silent")
		}
	})
}
