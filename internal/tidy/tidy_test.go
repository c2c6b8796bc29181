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
	if *only == "" {
		findings, err := CheckReadability(repository, pending)
		failOnFindings(t, findings, err)
		return
	}
	patterns := strings.Split(*only, ",")
	for _, pattern := range patterns {
		if _, err := os.Stat(path.Join(repository, strings.TrimSuffix(pattern, "/**"))); err != nil {
			t.Fatal(err)
		}
	}
	findings, err := CheckReadability(repository, nil)
	failOnFindings(t, slices.DeleteFunc(findings, func(f Finding) bool {
		return !matchesAny(patterns, f.File) && !matchesAny(patterns, path.Dir(f.File))
	}), err)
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
