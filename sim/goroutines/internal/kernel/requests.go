//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"golang.org/x/sys/unix"
)

// finalRequests are the requests that a dead process does not return from.
var finalRequests = []string{"enter", "mark", "inject", "delay", "exit", "panic", handlerPanic, "unsupported"}

// request answers the calls of runtime.EmberCall in package overlay, which are not system calls.
func (p *process) request(name string, argument any) any {
	if name == requestThread {
		p.child.thread()
	}
	final := slices.Contains(finalRequests, name)
	p.kernel.mutex.Lock()
	defer p.leave(!final)
	if p.dead && final {
		return nil
	}
	switch name {
	case "enter":
		if p.child != nil {
			const detail = "a host with its own process cannot use a History; record operations in the clients"
			p.fail(Unsupported, "history", detail, p.callers())
			return nil
		}
		argument.(func(*sim.Host))(p.host)
	case "mark":
		p.host.Mark(argument.(string))
	case "inject":
		if err := p.kernel.options.Inject(p.host, argument.(string)); err != nil {
			p.fail(Unsupported, "inject", err.Error(), p.callers())
		}
	case "delay":
		return int(p.delay(uint64(argument.(int))))
	case "exit":
		p.exitWith(argument.(int))
	case "panic":
		p.panicked(argument)
	case handlerPanic:
		p.handlerPanicked(argument)
	case "unsupported":
		name := argument.(string)
		p.Unsupported(name, cmp.Or(advice[name], "the program uses what is not simulated: "+name))
	case "getenv":
		if i := p.findVariable(argument.(string)); i >= 0 {
			_, value, _ := strings.Cut(p.environment[i], "=")
			return value
		}
	case "setenv":
		pair := argument.([2]string)
		return p.setVariable(pair[0], pair[1])
	case "unsetenv":
		p.unsetVariable(argument.(string))
	case "clearenv":
		p.environment = nil
	case "environ":
		return slices.Clone(p.environment)
	case "notify":
		pair := argument.([2]any)
		p.signals.notify(pair[0].(chan<- os.Signal), pair[1].([]os.Signal))
	case "stop":
		p.signals.stop(argument.(chan<- os.Signal))
	case "ignore":
		p.signals.reset(argument.([]os.Signal))
		p.signals.notify(nil, argument.([]os.Signal))
	case "reset":
		p.signals.reset(argument.([]os.Signal))
	case "ignored":
		return slices.Contains(p.signals.handlers, handler{nil, argument.(os.Signal)})
	case "enable signal", "disable signal", "ignore signal", "await signal":
		return p.childSignalRequest(name, argument)
	case "IPv6": // any answer but nil means that the host has it
		return 1
	case "address":
		return p.host.Address().String()
	case "lookup":
		if address, found := p.lookUp(argument.(string)); found {
			return address.String()
		}
	case "reverse":
		if address, err := netip.ParseAddr(argument.(string)); err == nil && address.IsLoopback() {
			return "localhost"
		}
		for _, h := range p.host.World().Hosts() {
			if h.Address().String() == argument {
				return h.Name() + "."
			}
		}
	default:
		panic("kernel: unknown request " + name)
	}
	return nil
}

// advice has the way out of what the overlay reports as unsupported.
var advice = map[string]string{
	"cgo":           "C code would run outside the simulation. Many libraries do without it under CGO_ENABLED=0",
	"child process": "a host has only one process. Run the other program as a host of its own",
	"profiling":     "a CPU profile or an execution trace would observe the real machine. Turn it off",
}

// lookUp resolves a name. It takes no time and is not subject to faults.
func (p *process) lookUp(name string) (netip.Addr, bool) {
	name = strings.TrimSuffix(name, ".")
	for _, h := range p.host.World().Hosts() {
		if strings.EqualFold(h.Name(), name) {
			return h.Address(), true
		}
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1}), strings.EqualFold(name, "localhost")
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
