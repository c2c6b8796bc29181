package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestPlantedBugIsFound(t *testing.T) {
	sweep := exec.Command(os.Args[0], "-test.run=^TestService$")
	sweep.Dir, sweep.Env = t.TempDir(), append(os.Environ(), "SYNC=off", "SIM_SEEDS=1..100")
	output, err := sweep.CombinedOutput()
	if err == nil || !strings.Contains(string(output), "violation: linearizability") {
		t.Errorf("%v\n%s", err, output)
	}
}
