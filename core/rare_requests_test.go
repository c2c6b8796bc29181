package core

import "testing"

func TestDumpThatNoSaveAwaitsChangesNothing(t *testing.T) {
	g := newTestGroupOf(t, 1, everySecondSync)
	before := g.do(0, "LASTSAVE")
	g.pass(2)
	g.nodes[0].step(&DumpSaved{})
	g.expect(0, "LASTSAVE", before)
}
