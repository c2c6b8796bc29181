package daemon

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
)

const checkUsage = `Usage: embernode check-config [redis-server] [CONFIG-FILE] [--SETTING VALUE ...]

Check a node's command line without starting the node: its settings, and the included files, users,
certificates and secrets that they name. The data directory, the log file and the ports are not
opened, so the node may be running. The exit status is 0 if there are at most warnings, or else 1.
`

// CheckConfig runs `embernode check-config`, which takes the arguments of Run, and returns the exit
// status.
func CheckConfig(args []string, stdout, stderr io.Writer) int {
	if err := checkConfig(args, stdout, stderr); err != nil {
		return logging.PrintFatal(stderr, err)
	}
	return 0
}

func checkConfig(args []string, stdout, stderr io.Writer) error {
	if len(args) == 0 {
		return errors.New("check-config needs a configuration file or settings")
	}
	program := os.Args[0]
	if config.IsRedisName(args[0]) {
		program, args = args[0], args[1:]
	}
	c, err := config.ParseAs(program, args, io.Discard)
	if err != nil {
		return err
	}
	if c.HelpPrinted {
		_, err := io.WriteString(stdout, checkUsage)
		return err
	}
	output, err := logging.Open("", stderr)
	if err != nil {
		return err
	}
	c.LogWarnings(output.Logger())
	warnOfIgnoredPasswords(c, output.Logger())
	output.Close()
	if err := server.CheckConfig(c); err != nil {
		return err
	}
	mode := "cluster"
	if c.Standalone {
		mode = "standalone"
	}
	_, err = fmt.Fprintf(stdout, "The configuration is valid. A new node would run in %s mode.\n", mode)
	return err
}
