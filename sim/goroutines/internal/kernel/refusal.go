//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"slices"

	"golang.org/x/sys/unix"
)

// unsupported fails the run, unless the test tolerates the name.
func (p *process) unsupported(name, detail string) unix.Errno {
	if !slices.Contains(p.kernel.options.Tolerate, name) {
		p.fail(Unsupported, name, fmt.Sprintf("%s. If the program does not need it, add %q to Test.Tolerate.", detail, name), p.callers())
	}
	return unix.ENOSYS
}

// unsupportedCall is unsupported for the current system call, which it names after its wrapper.
func (p *process) unsupportedCall(c *call) (int, unix.Errno) {
	name := culprit(p.callers())
	return 0, p.unsupported(name, fmt.Sprintf("system call %d is not simulated, or not with these arguments", c.number))
}
