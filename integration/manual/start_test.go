package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// fileBlock matches a block of Go that names its file.
var fileBlock = regexp.MustCompile("(?ms)^```go (\\S+)\n(.*?)^```$")

// A reader of the simulator's start page finds the bug that it shows, and its fix passes.
func TestTheSimulatorsStartPage(t *testing.T) {
	if err := goroutines.Supported(); err != nil {
		longtest.Skip(t, "%v", err)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	buggy, fix, found := strings.Cut(read(t, filepath.Join(root, "docs/simulator/start.md")), "\n## Fix it\n")
	if !found {
		t.Fatal("the page has no fix")
	}
	m := newModule(t, root)
	follow := func(text string) (string, error) {
		for _, block := range fileBlock.FindAllStringSubmatch(text, -1) {
			m.write(block[1], block[2])
		}
		return m.run("env", "SIM_SEEDS=1..8", "go", "test", "-vet=off")
	}
	output, err := follow(buggy)
	phrases := []string{"seed 1 fails", "in main.save (save.go:6)", "the power loss has destroyed", "ticket 1 was given out twice"}
	for _, want := range phrases {
		if err == nil || !strings.Contains(output, want) || !strings.Contains(buggy, want) {
			t.Fatalf("the test must fail with %q, as the page must show, but printed:\n%s", want, output)
		}
	}
	if output, err := follow(fix); err != nil {
		t.Errorf("the fix does not pass: %v\n%s", err, output)
	}
}
