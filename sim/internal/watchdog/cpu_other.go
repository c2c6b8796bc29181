//go:build !unix && !windows

package watchdog

import "time"

// processCPU returns 0, so only a step that is blocked is given up. Under WebAssembly, one that
// computes would never let the watchdog run anyway.
func processCPU() time.Duration { return 0 }

var started = time.Now()

// FamilyCPU returns the real time since the start, because the system does not count CPU time.
func FamilyCPU() time.Duration { return time.Since(started) }
