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

// A node that goes on in the background (daemonize) is another process, in a session of its own: Go's runtime does not survive a fork.
// The first one waits until the node serves, or says why it does not, and ends.

// inBackground is set for that process.
const inBackground = "EMBERNODE_IN_BACKGROUND"

// reportFile is where it finds the pipe on which it reports.
const reportFile = 3

// goesToBackground reports whether the node is to go on in another process, of one that does not report to another already. A service
// manager that is told when the node serves wants it to stay, as in Redis.
func goesToBackground(c *config.Config, report *os.File) bool {
	supervised := c.Supervised != "no" && os.Getenv("NOTIFY_SOCKET") != ""
	return report == nil && c.Daemonize == "yes" && !supervised
}

// startInBackground starts the same command in the background, and returns the exit status.
func startInBackground(c *config.Config, args []string, stderr io.Writer) int {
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
	node.Env = append(os.Environ(), inBackground+"=1")
	if c.Stdin != nil {
		node.Stdin = bytes.NewReader(c.Stdin)
	}
	node.ExtraFiles = []*os.File{writing}
	node.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = node.Start()
	_ = writing.Close() // the other process has its own
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	complaint, err := io.ReadAll(reading)
	if err != nil {
		return logging.PrintFatal(stderr, fmt.Errorf("what the node in the background says cannot be read: %w", err))
	}
	if len(complaint) > 0 {
		_, _ = stderr.Write(complaint)
		return 1
	}
	return 0
}

// openReport returns where a node in the background reports until it serves, or nil.
func openReport() *os.File {
	if os.Getenv(inBackground) == "" {
		return nil
	}
	_ = os.Unsetenv(inBackground) // it is not for those whom this process starts
	syscall.CloseOnExec(reportFile)
	return os.NewFile(reportFile, "report")
}
