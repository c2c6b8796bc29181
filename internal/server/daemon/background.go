package daemon

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
)

// With daemonize, the node runs as a child process in its own session, because the Go runtime does
// not survive a fork. The parent exits once the node is serving or has reported an error.

// backgroundEnv is the environment variable that marks the child process.
const backgroundEnv = "EMBERNODE_IN_BACKGROUND"

// reportFD is the child's descriptor for the pipe on which it reports start-up errors.
const reportFD = 3

// shouldDaemonize reports whether this process must start the node as a child. report is non-nil in
// the child itself. As in Redis, a supervised node stays in the foreground.
func shouldDaemonize(c *config.Config, report *os.File) bool {
	supervised := c.Supervised != "no" && os.Getenv("NOTIFY_SOCKET") != ""
	return report == nil && c.Daemonize == "yes" && !supervised
}

// startInBackground starts the same command in the background, and returns the exit status.
func startInBackground(c *config.Config, program string, args []string, stderr io.Writer) int {
	executable, err := os.Executable()
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	reading, writing, err := os.Pipe()
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	defer reading.Close()
	node := exec.Command(executable, args...)
	node.Args[0] = program
	node.Env = append(os.Environ(), backgroundEnv+"=1")
	if c.Stdin != nil {
		node.Stdin = bytes.NewReader(c.Stdin)
	}
	node.ExtraFiles = []*os.File{writing}
	node.SysProcAttr = newSession()
	err = node.Start()
	_ = writing.Close() // the child has its own copy
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	message, err := io.ReadAll(reading)
	if err != nil {
		return logging.PrintFatal(stderr, fmt.Errorf("cannot read the start-up report of the background process: %w", err))
	}
	if len(message) > 0 {
		_, _ = stderr.Write(message)
		return 1
	}
	return 0
}

// openReport returns the pipe to the parent if this is the child process, and nil otherwise.
func openReport() *os.File {
	if os.Getenv(backgroundEnv) == "" {
		return nil
	}
	_ = os.Unsetenv(backgroundEnv) // our own children must not inherit it
	syscall.CloseOnExec(reportFD)
	return os.NewFile(reportFD, "report")
}
