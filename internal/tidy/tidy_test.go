package tidy

import (
	"flag"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/longtest"
)

const repository = "../.."

var only = flag.String("only", "", "TestReadability: check only these comma-separated package "+
	"directories and Markdown files, even if they are pending; dir/** includes subdirectories")

func TestModule(t *testing.T) {
	findings, err := Check(repository, longtest.Enabled())
	failOnFindings(t, findings, err)
}

func TestReadability(t *testing.T) {
	selected := func(name string) bool { return !slices.Contains(pending, name) }
	if *only != "" {
		patterns := strings.Split(*only, ",")
		for _, pattern := range patterns {
			dir := strings.TrimSuffix(pattern, "/**")
			if _, err := os.Stat(path.Join(repository, dir)); err != nil {
				t.Fatal(err)
			}
		}
		selected = func(name string) bool { return matchesAny(patterns, name) }
	}
	findings, err := CheckReadability(repository, selected)
	failOnFindings(t, findings, err)
}

func failOnFindings(t *testing.T, findings []Finding, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, finding := range findings {
		t.Error(finding)
	}
	if len(findings) > 0 {
		t.Logf("%d findings; internal/tidy/doc.go explains the rules", len(findings))
	}
}
