package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/settings"
)

func loggedOptions() Options { return dataOptions(settings.FsyncEverySecond) }

func TestDumpThatNoSaveAwaitsChangesNothing(t *testing.T) {
	g := newTestGroupOf(t, 1, loggedOptions)
	before := g.do(0, "LASTSAVE")
	g.pass(2)
	g.nodes[0].step(&DumpSaved{})
	g.expect(0, "LASTSAVE", before)
}

func TestNodeRemembersThatItHadADataLog(t *testing.T) {
	for keepsLog, options := range map[bool]func() Options{true: loggedOptions, false: testOptions} {
		g := newTestGroupOf(t, 1, options)
		g.pass(1)
		if had := g.restart(0).node.HasHadDataLog(); had != keepsLog {
			t.Errorf("a node that kept a log (%t) has had one: %t", keepsLog, had)
		}
	}
}
