package tidy

import (
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

const repository = "../../.."

func TestModule(t *testing.T) {
	longtest.StartsPrograms(t)
	findings, err := Check(repository, longtest.Enabled())
	failOnFindings(t, findings, err)
}

func TestReadability(t *testing.T) {
	findings, err := CheckReadability(repository)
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
		t.Logf("%d findings; internal/checks/tidy/doc.go explains the rules", len(findings))
	}
}
