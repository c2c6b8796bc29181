package kernel

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/transport"
)

// A Program is what a host runs.
type Program struct {
	// Main runs in a goroutine at each boot. The process exits when it returns.
	Main func()
	// Executable, if not empty, is a program that was built with the overlay. Each boot is then a
	// child that runs it. With Main it must be the running program, and Main replaces main.main.
	Executable string
	// Files has the content of the files with which the disk begins, by path. A path that ends with
	// a slash is a directory.
	Files map[string]string
	// Real has the directories in which the disk shows the real machine's files, as in files.Image.
	// With any, the program runs as the real user. Directory is the working directory, unless it is
	// empty.
	Real      []string
	Directory string
	// Tested is the import path of the package whose test binary Executable is, if any.
	Tested string
	// Args are the arguments after the program's name, which is that of the host.
	Args []string
	// Env is the initial environment, as "key=value".
	Env []string
	// OrderedDirectories is as in goroutines.Host.
	OrderedDirectories bool
	// HidesAccesses exempts the program from Options.Accesses.
	HidesAccesses bool
	// Input receives the inputs of the plan, and must not block. If it is nil, the only input is
	// InputTerminate.
	Input func(args []string)
	// Listen, if not nil, replaces sim.Host.Listen.
	Listen func(port uint16) transport.Bus
}

// Options configures a [Kernel].
type Options struct {
	// Tolerate lists the unsupported calls that return ENOSYS instead of failing the run.
	Tolerate []string
	// Aliases has the hosts for which each further name stands. The names are in lower case.
	Aliases map[string][]string
	// Forwards is as in sockets.Network.
	Forwards map[uint16]string
	// SpinLimit is the real CPU time after which a step fails the run as spinning.
	SpinLimit time.Duration
	// Schedule orders the goroutines. RecordsSwitches makes Kernel.Switches work.
	Schedule        schedule.Schedule
	RecordsSwitches bool
	// HidesSwitches leaves the switches out of the trace, because each costs a stack.
	HidesSwitches bool
	// Select, if not nil, receives each select of a traced run that had several ready cases, with the
	// switch that makes it take another.
	Select func(other emberabi.Switch, text string)
	// Tests is nil unless the only host runs an ordinary test binary.
	Tests *Tests
	// Debug, if not nil, receives the real process ID of each child before its first step.
	Debug func(id int)
	// Coverage, if not empty, is the real directory to which children write their coverage
	// counters.
	Coverage string
	// Line receives each line that a process prints, without the newline.
	Line func(h *sim.Host, line string)
	// Assertion, if not nil, receives each assertion that the Antithesis SDK writes, as JSON.
	Assertion func(h *sim.Host, line []byte)
	// Note receives a description of something that begins now on a host. It is called only if the
	// run is traced.
	Note func(h *sim.Host, kind string, lasts time.Duration, text string)
	// Accesses is the number of reads and writes of files that Note receives, from the first on.
	Accesses int
	// Inject receives the argument of the function Inject, as text. An error fails the run.
	Inject func(from *sim.Host, fault string) error
	// Output receives what simulated code writes to standard output.
	Output func(text string)
	// Exit is called when a process exits, with the last thing that it printed. The status is
	// negative for a signal.
	Exit func(h *sim.Host, status int, reason, lastOutput string)
	// Event is called before a process handles an event.
	Event func(number uint64)
	// Calls may be nil.
	Calls CallObserver
}

// A CallObserver follows the calls between hosts. A cause is the number of the HTTP request for
// which a goroutine works, or 0.
type CallObserver interface {
	// Report answers emberabi.Report.
	Report(h *sim.Host, cause int, fields string) int
	// Sent receives what a host writes to a TCP connection, or a datagram with the stream 0, if the run
	// is traced.
	Sent(h *sim.Host, cause int, stream transport.StreamID, from, to netip.AddrPort, data []byte)
}

const (
	// Unsupported is the verdict of a run that used something that is not simulated.
	Unsupported sim.Verdict = "unsupported"
	// CheckSpinning is the check that fails if a step takes more than Options.SpinLimit.
	CheckSpinning = "spinning"
	// PointPreempt is the buggify point under which goroutines yield to each other.
	PointPreempt = "preempt"
	// PointSlow is the point under which goroutines are delayed for milliseconds.
	PointSlow = "slow-goroutines"
	// PointPause is the point under which they are delayed for up to seconds.
	PointPause = "pause-goroutines"
	// PointSlowDNS and PointFailingDNS are the points under which a host's lookups take time or
	// return a temporary error.
	PointSlowDNS, PointFailingDNS = "slow-dns", "failing-dns"
	// InputTerminate is the input that sends SIGTERM.
	InputTerminate = "SIGTERM"
)

// The kinds of Options.Note.
const (
	NoteSwitch    = "goroutine"
	NoteBusy      = "busy"
	NoteDiskError = "disk error"
	NoteDNS       = "dns"
	NoteAccess    = "file"
	NoteCut       = "file cut"
	NoteLoss      = "data lost"
	NoteDown      = "down"
)
