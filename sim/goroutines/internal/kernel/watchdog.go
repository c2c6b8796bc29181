//go:build linux && (amd64 || arm64)

package kernel

import (
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

// watch interrupts a step that takes too long. It measures CPU time, so that neither a loaded
// machine nor a debugger causes a failure. It runs until the program ends.
//
// The caller makes the ticker. If this goroutine did, it could meet a simulated one in a sync.Once
// of package time, and the run would fail for synchronizing with an outside goroutine.
func (k *Kernel) watch(ticks <-chan time.Time) {
	step, began := k.steps.Load(), cpuTime()
	for range ticks {
		if current := k.steps.Load(); current != step {
			step, began = current, cpuTime()
		} else if cpuTime()-began > k.options.SpinLimit {
			hooks.EmberInterrupt()
		}
	}
}

func cpuTime() time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &used); err != nil {
		panic("kernel: clock_gettime: " + err.Error())
	}
	return time.Duration(used.Nano())
}

// EndWithParent makes the real kernel kill a command when this program ends, so that a test that
// times out leaves no run behind.
func EndWithParent(command *exec.Cmd) {
	command.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
}
