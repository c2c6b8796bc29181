package simulator

import (
	"os"
	"runtime/debug"
)

// Simulating tunes the garbage collector for the commands that embed it. Commands that run a
// protocol on a real network keep Go's defaults.
type Simulating struct{}

// memoryLimit is the memory use, in bytes, near which garbage is collected more often.
const memoryLimit = 2 << 30

// AfterApply is called by Kong before the command runs.
func (Simulating) AfterApply() error {
	// A run allocates megabytes that stay live until it ends, so collecting whenever the heap
	// doubles wastes time. A much higher GOGC is slower again, because the heap outgrows the CPU
	// caches. The limit bounds large runs. GOGC and GOMEMLIMIT take precedence.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
	return nil
}
