package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestPlantedBugIsFound(t *testing.T) {
	for test, want := range map[string]string{"TestWritesSurvive": "violation: lost write", "TestService": "violation: linearizability"} {
		sweep := exec.Command(os.Args[0], "-test.run=^"+test+"$")
		sweep.Dir, sweep.Env = t.TempDir(), append(os.Environ(), "SYNC=off", "SIM_SEEDS=1")
		if output, err := sweep.CombinedOutput(); err == nil || !strings.Contains(string(output), want) {
			t.Errorf("%s: %v\n%s", test, err, output)
		}
	}
}
