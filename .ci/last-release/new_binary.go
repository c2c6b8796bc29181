package cli

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// check_compatible copies this file into the last release's package cli. The tests of real nodes then
// run the new binary wherever they would run their own code.

// newBinary is set by the linker, because some tests clear the environment.
var newBinary string

// The tests start a node by running their own binary with this variable.
func init() {
	if os.Getenv("EMBERNODE_AS_COMMAND") != "" {
		panic(syscall.Exec(newBinary, os.Args, os.Environ()))
	}
}

// Run replaces the function with which the tests run a command line in their own process.
func Run(args []string, stdout, stderr io.Writer) int {
	command := exec.Command(newBinary, args...)
	command.Stdout, command.Stderr = stdout, stderr
	err := command.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		panic(err)
	}
	return command.ProcessState.ExitCode()
}
