//go:build !unix && !windows

package watchdog

import "time"

// processCPU returns 0, so only a step that is blocked is given up. Under WebAssembly, one that
// computes would never let the watchdog run anyway.
func processCPU() time.Duration { return 0 }
