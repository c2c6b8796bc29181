package server

import (
	"time"

	"golang.org/x/sys/unix"
)

// suspendedFor returns the total time that the machine has been suspended since it booted.
func suspendedFor() time.Duration {
	var awake, all unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &awake) != nil || unix.ClockGettime(unix.CLOCK_BOOTTIME, &all) != nil {
		return 0
	}
	return max(time.Duration(all.Nano()-awake.Nano()), 0)
}
