//go:build linux && (amd64 || arm64)

package gotest

import (
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestEachRunHasItsOwnDatabase(t *testing.T) {
	longtest.External(t)
	output := execute(t, sample, exitPassed, "-postgres-setup=database/schema.sql", "-seeds=2", "./database")
	expect(t, output, `ok .*\[1 test, [2-9] runs`)
}
