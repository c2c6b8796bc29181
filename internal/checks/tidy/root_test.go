package tidy

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// rootEntries lists what the root of the repository may contain. Everything in it ships in the
// module's zip file, and it is the first thing that a reader sees.
var rootEntries = []string{
	".ci", ".github", ".gitignore", ".golangci.yml", "go.mod", "go.sum",
	"ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "README.md", "SECURITY.md",

	// Package ember.
	"config.go", "doc.go", "node.go", "redirect.go", "topology.go",
	"example_client_test.go", "example_test.go", "node_test.go", "topology_test.go",

	"bench", "cmd", "core", "deploy", "docs", "embertest", "examples", "integration", "internal", "linearizability",
	"member", "process", "sim", "storage", "transport",
}

// The test asks git, because a working copy may also hold the data directories and pages that the
// README's commands write.
func TestRootHasOnlyListedEntries(t *testing.T) {
	longtest.StartsPrograms(t)
	// Reading the directory makes the go command run the test again when it changes.
	if _, err := os.ReadDir(repository); err != nil {
		t.Fatal(err)
	}
	output, err := exec.Command("git", "-C", repository, "ls-files", "-z").Output()
	if err != nil || len(output) == 0 {
		longtest.Skip(t, "this is not a git clone, or git is missing: %v", err)
	}
	var entries []string
	for name := range strings.SplitSeq(strings.TrimSuffix(string(output), "\x00"), "\x00") {
		entry, _, _ := strings.Cut(name, "/")
		entries = append(entries, entry)
	}
	for _, entry := range slices.Compact(entries) {
		if !slices.Contains(rootEntries, entry) {
			t.Errorf("%q is in the root: remove it, or add it to rootEntries", entry)
		}
	}
}
