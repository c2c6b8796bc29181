package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/version"
)

func main() {
	// A peer, or whoever reads our output, may go away: that is an error of one write, not of the process. A terminal that is
	// closed does not concern a server, as in Redis.
	signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP)
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// subcommands are what embernode does beside being a node, by their names. Each returns the exit status.
var subcommands = map[string]func(args []string, stdout, stderr io.Writer) int{
	"dev": runDev, "recover": runRecover, "backup": runBackup, "export-rdb": runExport, "rebalance": runRebalance, "drain": runDrain,
}

// run is the whole command: it returns the exit status.
func run(args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 {
		if subcommand := subcommands[args[0]]; subcommand != nil {
			return subcommand(args[1:], stdout, stderr)
		}
	}
	if len(args) == 1 && args[0] == "version" {
		args = []string{"--version"}
	}
	report := openReport()
	if report != nil {
		stderr = report
	}
	c, err := parseCommandLine(args, stdout)
	switch {
	case err != nil:
		return complain(stderr, err)
	case c.helped:
		return 0
	case c.Version:
		fmt.Fprintln(stdout, version.Describe("embernode", core.Version))
		return 0
	case c.goesToBackground(report):
		return c.startInBackground(args, stderr)
	}
	standardLog := stderr
	if report != nil {
		c.background, standardLog = report, io.Discard
	}
	output, err := openLog(string(c.LogFile), standardLog)
	if err != nil {
		return complain(stderr, err)
	}
	defer output.close()
	log := output.logger(&c.level, c.changeable.LogFormat)
	for _, w := range c.warnings {
		log.Warn("configuration", "directive", w.directive, "warning", w.text)
	}
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(c.threads())
	}
	// Before anyone can take the node for running, and send it one.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	s, err := openServer(c, log)
	if err != nil {
		return complain(stderr, err)
	}
	if c.Pprof != "" {
		address, err := serveProfiles(c.Pprof)
		if err != nil {
			return complain(stderr, err)
		}
		log.Info("profiles are served", "address", address)
	}
	s.output = output
	s.reopenLogOn(syscall.SIGHUP)
	err = s.serveUntil(signals)
	if errors.Is(err, core.ErrBootReused) {
		log.Warn("restarting with a new boot number: the other members of the shard may have newer data", "reason", err)
		if s, err = openServer(c, log); err == nil {
			s.output = output
			err = s.serveUntil(signals)
		}
	}
	if err != nil {
		return complain(stderr, err)
	}
	log.Info("stopped")
	return 0
}

// complain says in one line why the process ends.
func complain(stderr io.Writer, err error) int {
	fmt.Fprintf(stderr, "embernode: %s\n", printable(strings.ReplaceAll(err.Error(), "\n", "; ")))
	return 1
}

// serveUntil serves, and stops in good order at the first signal. A second one ends the process.
func (s *server) serveUntil(signals chan os.Signal) error {
	served := make(chan struct{})
	defer close(served)
	go func() {
		select {
		case received := <-signals:
			signal.Stop(signals)
			s.log.Info("stopping", "signal", received.String())
			s.loop.stop()
		case <-served:
		}
	}()
	return s.serve()
}
