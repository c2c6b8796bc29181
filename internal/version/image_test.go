package version

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// patterns returns the patterns of an ignore file, without the parts that git and Docker spell
// differently.
func patterns(t *testing.T, path string) (list []string) {
	t.Helper()
	for line := range strings.Lines(readFile(t, path)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			list = append(list, strings.Trim(strings.TrimPrefix(line, "**/"), "/"))
		}
	}
	return list
}

// The image's binary reports its commit only if the build sees .git and every tracked file.
func TestImageIsBuiltFromTheWholeCheckout(t *testing.T) {
	if !strings.Contains(readFile(t, "deploy/Dockerfile"), " -buildvcs=true ") {
		t.Error("the Dockerfile does not ask the go command for the commit")
	}
	ignoredByGit := patterns(t, ".gitignore")
	for _, pattern := range patterns(t, "deploy/Dockerfile.dockerignore") {
		if !slices.Contains(ignoredByGit, pattern) {
			t.Errorf("the image is built without %s, which git does not ignore", pattern)
		}
	}
}
