//go:build external

package program_test

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/browsertest"
	"github.com/ember-cluster/ember/sim"
)

// The page that a user's program serves runs that program in the browser, with the same hash as a
// native run.
func TestLivePage(t *testing.T) {
	page := browsertest.Start(t, 1600, 1000)
	program := filepath.Join(t.TempDir(), "register")
	if output, err := exec.Command("go", "build", "-C", "../../examples/register", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	serve := exec.Command(program, "serve", "--addr", "127.0.0.1:0")
	out, err := serve.StdoutPipe()
	if err == nil {
		err = serve.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = serve.Process.Signal(os.Interrupt)
		if err := serve.Wait(); err != nil {
			t.Error(err)
		}
	})
	address, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	page.Open(strings.TrimSpace(address), "live !== null && live.ready")
	message := browsertest.Evaluate[string](page, `(async () => {
		live.controls.seed.value = 6;
		live.controls.scenario.value = "hasty";
		await live.start();
		return live.controls.error.textContent;
	})()`)
	if message != "" {
		t.Fatal(message)
	}
	browsertest.Evaluate[bool](page, "live.toEnd(), true")
	page.Await("live.ended && !page.timeline.requested")
	page.Screenshot("register")
	var native sim.Report
	// the exit code is the verdict
	text, _ := exec.Command(program, "run", "--seed", "6", "--scenario", "hasty", "--json").Output()
	if err := json.Unmarshal(text, &native); err != nil {
		t.Fatal(err)
	}
	look := browsertest.Evaluate[string](page, `[page.run.hash, byID("verdict").textContent, document.querySelector("#live").textContent.includes("Nodes")].join()`)
	if look != native.Hash+",violation,false" {
		t.Errorf("the page shows %s, want the hash %s", look, native.Hash)
	}
	if errors := page.Errors(); len(errors) > 0 {
		t.Errorf("the console shows %q", errors)
	}
}
