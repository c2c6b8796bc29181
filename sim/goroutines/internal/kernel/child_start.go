//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"syscall"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// start starts the real process, and performs its first step.
func (c *child) start(program Program) {
	p := c.process
	if Available() { // this program performs only one run
		stayOnOneCPU()
	}
	if err := c.execute(program); err != nil {
		p.fail(Unsupported, "start", err.Error(), nil)
		return
	}
	if debug := p.kernel.options.Debug; debug != nil {
		// Where Yama restricts ptrace, only an ancestor could attach otherwise.
		c.link.RealCall(unix.SYS_PRCTL, [6]uintptr{unix.PR_SET_PTRACER, unix.PR_SET_PTRACER_ANY})
		debug(c.id)
	}
	p.step(func() {})
}

// execute starts the real process. That runs none of the program before its first step.
func (c *child) execute(program Program) error {
	p := c.process
	errorFile, err := unix.MemfdCreate("errors", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	c.errors = os.NewFile(uintptr(errorFile), "errors")
	var down, up [2]int
	if err := errors.Join(unix.Pipe2(down[:], unix.O_CLOEXEC), unix.Pipe2(up[:], unix.O_CLOEXEC)); err != nil {
		return err
	}
	defer unix.Close(down[0])
	defer unix.Close(up[1])
	c.link = caller.NewLink(up[0], down[1], c.died)
	c.link.Raw = Available()

	// Kernel.pages keeps its number, and the pipes and the log of switches get the next three.
	pages := p.kernel.pages.Descriptor
	inherited := slices.Repeat([]uintptr{math.MaxUint}, pages)
	inherited[unix.Stdin], inherited[unix.Stdout], inherited[unix.Stderr] = uintptr(errorFile), uintptr(errorFile), uintptr(errorFile)
	inherited = append(inherited, uintptr(pages), uintptr(down[0]), uintptr(up[1]))
	settings := p.settings()
	if settings.Log != 0 {
		inherited = append(inherited, uintptr(settings.Log))
		settings.Log = int32(len(inherited) - 1)
	}
	// The runtime reads the first of two variables with the same name, and then hides these.
	own := []string{
		fmt.Sprint("SIM_CHILD=", pages+1),
		"GOMAXPROCS=1",
		"GOGC=" + cmp.Or(os.Getenv("GOGC"), "400"),
		"GORACE=" + os.Getenv("GORACE") + " halt_on_error=1",
	}
	name := p.host.Name()
	if program.Tested != "" {
		name = "/" + name // tests start themselves again by this path
		restore := slackenTimers()
		defer restore()
	}
	c.id, err = syscall.ForkExec(program.Executable, append([]string{name}, program.Args...), &syscall.ProcAttr{
		Env: slices.Concat(own, program.Env), Files: inherited, Sys: &syscall.SysProcAttr{Pdeathsig: unix.SIGKILL},
	})
	if err != nil {
		return errors.Join(fmt.Errorf("starting %s: %w", program.Executable, err), c.link.Close(), c.errors.Close())
	}
	start := caller.Start{
		Settings: settings, Switches: p.kernel.options.Schedule.Switches, Tested: program.Tested, HiddenVariables: len(own),
	}
	if program.Main != nil {
		start.Function = hooks.EmberLocate(program.Main)
	}
	c.link.Begin(start)
	return nil
}

// endChild ends the real process of a child, unless that has ended.
func (p *process) endChild() {
	c := p.child
	if c == nil || c.id == 0 {
		return
	}
	if directory := p.kernel.options.Coverage; directory != "" {
		c.link.End(directory)
	}
	c.wait()
}

// wait kills the real process, frees what belongs to it, and describes how it ended.
func (c *child) wait() string {
	var status unix.WaitStatus
	var usage unix.Rusage
	err := unix.Kill(c.id, unix.SIGKILL)
	for waits := err == nil; waits; waits = err == unix.EINTR {
		_, err = unix.Wait4(c.id, &status, 0, &usage)
	}
	c.process.kernel.endedCPU += usedTime(&usage)
	if err = errors.Join(err, c.link.Close(), c.errors.Close()); err != nil {
		panic("kernel: ending a child: " + err.Error())
	}
	c.id = 0
	if status.Signaled() {
		return "signal: " + status.Signal().String()
	}
	return fmt.Sprint("exit status ", status.ExitStatus())
}

// output returns the child's real standard error, from an offset.
func (c *child) output(offset int64) string {
	text, err := io.ReadAll(io.NewSectionReader(c.errors, offset, math.MaxInt64-offset))
	if err != nil {
		panic("kernel: reading a child's output: " + err.Error())
	}
	return string(text)
}

// traceErrors adds what the program has printed with println to the trace and to Tests.Output.
func (c *child) traceErrors() {
	if tests := c.process.kernel.options.Tests; (tests != nil || c.process.host.Tracing()) && c.id != 0 {
		text := c.output(c.traced)
		c.traced += int64(len(text))
		tests.print([]byte(text))
		c.process.trace(text)
	}
}
