package daemon

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/version"
)

// IgnoreSignals makes the process ignore SIGPIPE, because a closed peer or output is an error of
// one write only, and SIGHUP, because a closed terminal does not concern a server, as in Redis.
func IgnoreSignals() { signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP) }

// Run runs a node as the only task of this process. It takes the arguments without the program's
// name, and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	args = hideSecrets(args)
	program := os.Args[0]
	if len(args) > 0 && config.IsRedisName(args[0]) { // a container's command, after the image's entry point
		program, args = args[0], args[1:]
	}
	report := openReport()
	if report != nil {
		stderr = report
	}
	c, err := config.ParseAs(program, args, stdout)
	switch {
	case err != nil:
		return logging.PrintFatal(stderr, err)
	case c.HelpPrinted:
		return 0
	case c.Version:
		fmt.Fprintln(stdout, version.Describe("embernode", core.Version))
		return 0
	case shouldDaemonize(c, report):
		return startInBackground(c, program, args, stderr)
	}
	needsRoot, err := dropRoot(c)
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	standardLog := stderr
	if report != nil {
		standardLog = io.Discard
	}
	output, err := logging.Open(c.Settings.LogFile, standardLog)
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	defer output.Close()
	output.Configure(c.Settings.LogLevel, c.Settings.LogFormat)
	if needsRoot != "" {
		output.Logger().Warn("the server runs as root, because the owner of its directory may not use a path", "path", needsRoot)
	}
	if err := serve(c, output, report); err != nil {
		return logging.PrintFatal(stderr, err)
	}
	return 0
}

// serve sets up the process for the node and runs it until it stops.
func serve(c *config.Config, output *logging.Output, report *os.File) error {
	log := output.Logger()
	c.LogWarnings(log)
	warnOfIgnoredPasswords(c, log)
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(threads(c))
	}
	if c.Pprof == "" {
		runtime.MemProfileRate = 0 // nothing can read the heap profile, and it takes memory
	}
	// Catch signals before the ports open, because one may arrive as soon as they do.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, stopSignals...)
	memory := newMemoryBudget(os.DirFS("/"), log)
	notifier := &notifier{config: c, log: log, parent: report}
	// Open the HTTP port first, so that a liveness probe succeeds while the directory is opened.
	inspector := new(server.Inspector)
	probes, err := serveHTTP(c.HTTPAddress, inspector, log)
	if err != nil {
		return err
	}
	defer probes.Close()
	options := server.Options{Log: log, Output: output, Host: newHost(c, memory), Hooks: notifier.hooks(), Inspector: inspector}
	options.Host.Processors = ownProcessors()
	options.Hooks.StopCancelled = func(stopAgain func()) {
		signal.Notify(signals, stopSignals...)
		go stopAtSignal(signals, log, stopAgain)
	}
	if !c.ClusterInit && len(c.SeedPeers) == 0 {
		options.NoClusterHint = noSlotsAdvice
	}
	s, err := server.Open(c, options)
	if err != nil {
		return err
	}
	if c.Pprof != "" {
		address, err := serveProfiles(c.Pprof)
		if err != nil {
			return err
		}
		log.Info("pprof server started", "address", address)
	}
	reopenLogOn(output, syscall.SIGHUP)
	memory.apply()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go stopAtSignal(signals, log, stop)
	if err := s.Run(ctx); err != nil {
		return err
	}
	log.Info("stopped")
	return nil
}

var stopSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT}

// stopAtSignal calls stop at the next signal. One more then ends the process at once.
func stopAtSignal(signals chan os.Signal, log *slog.Logger, stop func()) {
	received := <-signals
	signal.Stop(signals)
	log.Info("stopping", "signal", received.String())
	stop()
}

// newHost lets the node use the memory of the whole process.
func newHost(c *config.Config, memory *memoryBudget) server.Host {
	scavenger := newScavenger()
	host := server.Host{
		SystemMemory: memory.first.total(), MeasureMemory: memory.measure, Supervisor: serviceManager(c.Supervised),
		MemoryLimit: memory.forData(), QueueLimit: memory.first.forQueue(), LagLimit: memory.first.forLag(),
		PurgeMemory: scavenger.purge, CollectGarbage: debug.FreeOSMemory, WatchMemory: scavenger.run, MeasureResident: memory.resident,
	}
	if c.DisableTHP == "no" {
		pages := newHugePages()
		host.Allocated, scavenger.released = pages.advise, pages.withdraw
	}
	return host
}

// reopenLogOn reopens the log file at each such signal, until the process ends.
func reopenLogOn(output *logging.Output, s os.Signal) {
	received := make(chan os.Signal, 1)
	signal.Notify(received, s)
	go func() {
		for range received {
			output.Reopen()
		}
	}()
}
