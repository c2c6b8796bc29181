//go:build external

package browser

import (
	"encoding/json"
	"os/exec"
	"testing"

	"github.com/ember-cluster/ember/sim"
)

// The page that a user's program serves runs that program in the browser, with the same hash as a
// native run.
func TestLivePageOfAnotherProgram(t *testing.T) {
	page, program := serveLive(t, "../../examples/register")
	message := Evaluate[string](page, start("6", "hasty"))
	if message != "" {
		t.Fatal(message)
	}
	Evaluate[bool](page, "live.toEnd(), true")
	page.Await("live.ended && !page.timeline.requested")
	page.Screenshot("register")
	var native sim.Report
	// the exit code is the verdict
	text, _ := exec.Command(program, "run", "--seed", "6", "--scenario", "hasty", "--json").Output()
	if err := json.Unmarshal(text, &native); err != nil {
		t.Fatal(err)
	}
	look := Evaluate[string](page, `[page.run.hash, byID("verdict").textContent,
		document.querySelector("#live").textContent.includes("Nodes")].join()`)
	if look != native.Hash+",violation,false" {
		t.Errorf("the page shows %s, want the hash %s", look, native.Hash)
	}
}
