//go:build unix

package watchdog

import (
	"syscall"
	"time"
)

// processCPU returns the CPU time that the process has used.
func processCPU() time.Duration { return cpuOf(syscall.RUSAGE_SELF) }

// FamilyCPU returns the CPU time of the process and of its children that have ended.
func FamilyCPU() time.Duration { return processCPU() + cpuOf(syscall.RUSAGE_CHILDREN) }

func cpuOf(who int) time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(who, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
