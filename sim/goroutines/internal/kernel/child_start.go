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

// bootChild starts the child of a new process, and performs its first step.
func (p *process) bootChild(program Program) {
	stayOnOneCPU()
	c, err := startChild(p, program)
	if err != nil {
		p.fail(Unsupported, "start", err.Error(), nil)
		return
	}
	p.kernel.mutex.Lock()
	p.child = c
	p.kernel.mutex.Unlock()
	p.step(func() {})
}

// startChild starts the real process of a boot. That runs none of the program before its first
// step.
func startChild(p *process, program Program) (_ *child, err error) {
	c := &child{process: p, turns: make(chan caller.Turn, 1), signals: make(chan os.Signal, 64), woken: true}
	errorFile, err := unix.MemfdCreate("errors", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	c.errors = os.NewFile(uintptr(errorFile), "errors")
	var down, up [2]int
	if err := errors.Join(unix.Pipe2(down[:], unix.O_CLOEXEC), unix.Pipe2(up[:], unix.O_CLOEXEC)); err != nil {
		return nil, err
	}
	defer unix.Close(down[0])
	defer unix.Close(up[1])
	c.link = caller.NewLink(up[0], down[1], c.died)

	// Kernel.pages keeps its number, and the pipes get the next two.
	pages := p.kernel.pages.Descriptor
	inherited := slices.Repeat([]uintptr{math.MaxUint}, pages)
	inherited[unix.Stdin], inherited[unix.Stdout], inherited[unix.Stderr] = uintptr(errorFile), uintptr(errorFile), uintptr(errorFile)
	inherited = append(inherited, uintptr(pages), uintptr(down[0]), uintptr(up[1]))
	// The runtime reads the first of two variables with the same name, and then hides these.
	own := []string{
		fmt.Sprint("SIM_CHILD=", pages+1),
		"GOMAXPROCS=1",
		"GOGC=" + cmp.Or(os.Getenv("GOGC"), "400"),
		"GORACE=" + os.Getenv("GORACE") + " halt_on_error=1",
	}
	c.id, err = syscall.ForkExec(program.Executable, append([]string{p.host.Name()}, program.Args...), &syscall.ProcAttr{
		Env: slices.Concat(own, program.Env), Files: inherited, Sys: &syscall.SysProcAttr{Pdeathsig: unix.SIGKILL},
	})
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", program.Executable, err)
	}
	var function uintptr
	if program.Main != nil {
		function = hooks.EmberLocate(program.Main)
	}
	c.link.Begin(p.kernel.options.SpinLimit, function, len(own))
	return c, nil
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
	err := unix.Kill(c.id, unix.SIGKILL)
	for waits := err == nil; waits; waits = err == unix.EINTR {
		_, err = unix.Wait4(c.id, &status, 0, nil)
	}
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

// traceErrors adds what the program has printed with println to the trace.
func (c *child) traceErrors() {
	if c.process.host.Tracing() && c.id != 0 {
		text := c.output(c.traced)
		c.traced += int64(len(text))
		c.process.trace(text)
	}
}
