//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"golang.org/x/sys/unix"
)

// finalRequests are the requests that a dead process does not return from.
var finalRequests = []emberabi.Request{
	emberabi.Enter, emberabi.Mark, emberabi.Inject, emberabi.Exit, emberabi.Panic, emberabi.HandlerPanic, emberabi.Unsupported,
}

// request answers the calls of runtime.EmberCall in package overlay, which are not system calls.
func (p *process) request(request emberabi.Request, argument any) any {
	final := slices.Contains(finalRequests, request)
	p.kernel.mutex.Lock()
	defer p.leave(!final)
	if p.dead && final {
		return nil
	}
	switch request {
	case emberabi.Enter:
		if p.child != nil {
			const detail = "a host with its own process cannot use a History; record operations in the clients"
			p.fail(Unsupported, "history", detail, p.callers())
			return nil
		}
		argument.(func(*sim.Host))(p.host)
	case emberabi.Mark:
		p.host.Mark(argument.(string))
	case emberabi.Inject:
		if err := p.kernel.options.Inject(p.host, argument.(string)); err != nil {
			p.fail(Unsupported, "inject", err.Error(), p.callers())
		}
	case emberabi.Report:
		return p.report(argument.(string))
	case emberabi.Cleanup:
		p.cleanups = append(p.cleanups, argument.(func()))
	case emberabi.Exit:
		p.linger(argument.(int))
		p.exitWith(argument.(int))
	case emberabi.Panic:
		p.panicked(argument)
	case emberabi.HandlerPanic:
		p.handlerPanicked(argument)
	case emberabi.Unsupported:
		name := argument.(string)
		p.Unsupported(name, cmp.Or(advice[name], "the program uses what is not simulated: "+name))
	case emberabi.Getenv:
		if i := p.findVariable(argument.(string)); i >= 0 {
			_, value, _ := strings.Cut(p.environment[i], "=")
			return value
		}
	case emberabi.Setenv:
		pair := argument.([2]string)
		return p.setVariable(pair[0], pair[1])
	case emberabi.Unsetenv:
		p.unsetVariable(argument.(string))
	case emberabi.Clearenv:
		p.environment = nil
	case emberabi.Environ:
		return slices.Clone(p.environment)
	case emberabi.Notify:
		pair := argument.([2]any)
		p.signals.notify(pair[0].(chan<- os.Signal), pair[1].([]os.Signal))
	case emberabi.StopNotify:
		p.signals.stop(argument.(chan<- os.Signal))
	case emberabi.IgnoreSignals:
		p.signals.reset(argument.([]os.Signal))
		p.signals.notify(nil, argument.([]os.Signal))
	case emberabi.ResetSignals:
		p.signals.reset(argument.([]os.Signal))
	case emberabi.SignalIgnored:
		return slices.Contains(p.signals.handlers, handler{nil, argument.(os.Signal)})
	case emberabi.EnableSignal, emberabi.DisableSignal, emberabi.IgnoreSignal, emberabi.AwaitSignal:
		return p.childSignalRequest(request, argument)
	case emberabi.SelectTest, emberabi.ListTest, emberabi.BeginTest, emberabi.PauseTest, emberabi.ResumeTest, emberabi.EndTest,
		emberabi.FailTest, emberabi.Compete, emberabi.ReportOrders, emberabi.ReportNoChoice, emberabi.LogInTest, emberabi.ReadStatistics:
		return p.testRequest(request, argument)
	case emberabi.Address:
		return p.host.Address().String()
	case emberabi.Lookup:
		if answer, found := p.lookUp(argument.(string)); found {
			return answer
		}
		p.sockets.RecordUnknownName(argument.(string))
	case emberabi.Reverse:
		if address, err := netip.ParseAddr(argument.(string)); err == nil && address.IsLoopback() {
			return "localhost"
		}
		for _, h := range p.host.World().Hosts() {
			if h.Address().String() == argument {
				return h.Name() + "."
			}
		}
	default:
		panic(fmt.Sprint("kernel: unknown request ", request))
	}
	return nil
}

func (p *process) testRequest(request emberabi.Request, argument any) any {
	tests := p.kernel.options.Tests
	if tests == nil {
		return nil
	}
	if request == emberabi.SelectTest {
		tests.UnreachedBefore = p.kernel.network.Unreached()
	}
	wasQuiet := tests.isQuiet()
	answer := tests.answer(request, argument)
	if wasQuiet && !tests.isQuiet() {
		p.Sleep(1) // only a new step has other chances
	}
	return answer
}

// advice has the way out of what the overlay reports as unsupported.
var advice = map[string]string{
	"cgo":           "C code would run outside the simulation. Many libraries do without it under CGO_ENABLED=0",
	"child process": "a host has only one process. Run the other program as a host of its own",
	"profiling":     "a CPU profile or an execution trace would observe the real machine. Turn it off",
}

func (p *process) findVariable(key string) int {
	return slices.IndexFunc(p.environment, func(pair string) bool { return strings.HasPrefix(pair, key+"=") })
}

func (p *process) setVariable(key, value string) error {
	if key == "" || strings.ContainsAny(key, "=\x00") || strings.Contains(value, "\x00") {
		return unix.EINVAL
	}
	p.unsetVariable(key)
	p.environment = append(p.environment, key+"="+value)
	return nil
}

func (p *process) unsetVariable(key string) {
	p.environment = slices.DeleteFunc(p.environment, func(pair string) bool { return strings.HasPrefix(pair, key+"=") })
}
