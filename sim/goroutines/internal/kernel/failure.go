//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

// fail ends the run. The stack is not part of the hash.
func (p *process) fail(verdict sim.Verdict, check, detail string, stack []stacks.Frame) {
	p.die()
	world := p.host.World()
	if world.Failure() != nil {
		return
	}
	world.Fail(verdict, check, detail)
	for _, frame := range stacks.ProgramFrames(stack) {
		world.Failure().Stack += fmt.Sprintf("%s\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
	}
}

// panicked fails the run for a panic that the calling goroutine did not recover from.
func (p *process) panicked(value any) {
	if p.givesUp(value) {
		p.lastOutput = fmt.Append(p.lastOutput[:0], "panic: ", value)
		p.exitWith(2)
		return
	}
	stack := stacks.FromFirstPanic(p.callers())
	detail := fmt.Sprint("panic: ", value)
	if strings.HasPrefix(detail, bubbleDeadlock) && p.child != nil && p.child.calling {
		all := stacks.Parse(p.child.link.Goroutines(false))
		detail += "\n" + strings.TrimRight(new(all.Without("testing.(*M).Run")).String(), "\n")
	}
	p.fail(sim.Crashed, stacks.Culprit(stack), detail, stack)
}

// bubbleDeadlock begins the panics of package synctest, whose own stack does not show who waits.
const bubbleDeadlock = "panic: deadlock: "

// givesUp reports whether a panic is the program's answer to an error of the disk or of DNS. An
// error of the runtime, such as a nil pointer, is never deliberate. A child sends only the text of
// the value.
func (p *process) givesUp(value any) bool {
	return p.hadError && !strings.HasPrefix(fmt.Sprint(value), "runtime error: ")
}

// spins fails the run for a step that has taken too long.
func (p *process) spins(stack []stacks.Frame) {
	verdict := sim.Stalled
	if p.kernel.options.Tests != nil && p.NextDeadline() != sim.Never {
		verdict = Unsupported // on a real machine, another goroutine or a timer may end the loop
	}
	p.fail(verdict, CheckSpinning, "a goroutine keeps running without reaching a scheduling point, so virtual time cannot pass", stack)
}

// handlerPanic names a panic that a server of net/http has recovered from.
const handlerPanic = "handler panic"

// handlerPanicked is panicked for the function in which the server recovers.
func (p *process) handlerPanicked(value any) {
	if slices.Contains(p.kernel.options.Tolerate, handlerPanic) || p.givesUp(value) {
		return
	}
	stack := stacks.FromFirstPanic(p.callers())
	detail := fmt.Sprintf("panic: %v. net/http has recovered from it; to allow that, add %q to Test.Tolerate.", value, handlerPanic)
	p.fail(sim.Crashed, stacks.Culprit(stack), detail, stack)
}

// callers returns the stack of the goroutine that has called the kernel.
func (p *process) callers() []stacks.Frame {
	if p.child != nil {
		return p.child.callers()
	}
	stack := make([]uintptr, 64)
	return stacks.ParseFrames(hooks.EmberDescribe(stack[:runtime.Callers(1, stack)]))
}
