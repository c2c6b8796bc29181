//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// EndWithParent makes the real kernel kill a command when this program ends, so that a test that
// times out leaves no run behind.
func EndWithParent(command *exec.Cmd) {
	command.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
}

// Lock waits until no other real process has locked a file. Closing the file unlocks it.
func Lock(f *os.File) error {
	for {
		if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != unix.EINTR {
			return err
		}
	}
}
