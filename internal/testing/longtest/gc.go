package longtest

import (
	"os"
	"runtime/debug"
)

// ballast counts as live heap, but is never touched, so it takes no memory.
var ballast []byte //nolint:unused // it only has to be reachable

// CollectRarely makes the garbage collector run less often, unless GOGC is set. Call it from an init
// function of tests that build many nodes or keyspaces and drop them. Their live heap is tiny, so by
// default they would collect after every few of those. Tests of the process's memory must not use it.
func CollectRarely() {
	if os.Getenv("GOGC") != "" {
		return
	}
	debug.SetGCPercent(400)
	ballast = make([]byte, 8<<20)
}
