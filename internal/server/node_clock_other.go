//go:build !linux

package server

import "time"

// suspendedFor returns 0 because the time suspended is unknown on this system. Instead, the node
// drops its lease when the wall clock jumps ahead.
func suspendedFor() time.Duration { return 0 }
