//go:build !linux

package server

import "time"

// suspendedFor would return for how long the machine has been suspended. Where that is not known, the node gives up its lease when the wall clock runs ahead.
func suspendedFor() time.Duration { return 0 }
