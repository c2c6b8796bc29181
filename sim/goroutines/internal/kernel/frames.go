package kernel

import (
	"path"
	"runtime"
	"slices"
	"strings"
)

var hiddenFrames = []string{
	"kernel.", "runtime.", "syscall.Syscall", "syscall.RawSyscall", "unix.SyscallNoError", "unix.RawSyscallNoError",
}

// programFrames returns a stack without the frames of the simulator, the runtime and the entry
// points of system calls. It is empty for the world's goroutine.
func programFrames(stack []runtime.Frame) (all []runtime.Frame) {
	for _, frame := range stack {
		name := path.Base(frame.Function)
		if name == "sim.(*World).step" {
			return nil
		}
		hidden := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if !slices.ContainsFunc(hiddenFrames, hidden) {
			all = append(all, frame)
		}
	}
	return all
}
