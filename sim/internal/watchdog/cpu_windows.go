package watchdog

import (
	"syscall"
	"time"
)

// processCPU returns the CPU time that the process has used.
func processCPU() time.Duration {
	var created, exited, kernel, user syscall.Filetime
	process, _ := syscall.GetCurrentProcess()                               // it cannot fail
	_ = syscall.GetProcessTimes(process, &created, &exited, &kernel, &user) // nor can this, for the own process
	return durationOf(kernel) + durationOf(user)
}

func durationOf(t syscall.Filetime) time.Duration {
	return (time.Duration(t.HighDateTime)<<32 | time.Duration(t.LowDateTime)) * 100 * time.Nanosecond
}

// FamilyCPU returns the CPU time of the process. No simulation starts children on Windows.
func FamilyCPU() time.Duration { return processCPU() }
