//go:build linux && (amd64 || arm64)

package kernel

import (
	"runtime"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"golang.org/x/sys/unix"
)

// What each host reports about itself. The real figures would differ between runs.
const (
	release        = "6.1.0"
	cpus           = 4 // as runtime.NumCPU
	totalMemory    = 16 << 30
	virtualMemory  = 1 << 30
	residentMemory = 64 << 20
)

// attributes are what a process can ask or set about itself. Only the limit of descriptors has an
// effect.
type attributes struct {
	user    files.User
	started time.Duration // on the monotonic clock
	args    []string
	nice    int
	limits  map[int]unix.Rlimit // those that it has set
}

// processCall answers the calls about the process. The user is root.
func (p *process) processCall(c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_GETPGID, unix.SYS_GETSID, unix.SYS_SETSID:
		return p.id, 0
	case unix.SYS_GETPPID:
		return 1, 0
	case unix.SYS_GETUID, unix.SYS_GETEUID:
		return int(p.attributes.user.ID), 0
	case unix.SYS_GETGID, unix.SYS_GETEGID:
		return int(p.attributes.user.Group), 0
	case unix.SYS_GETGROUPS:
	case unix.SYS_GETRESUID, unix.SYS_GETRESGID:
		for i := range 3 {
			caller.Store[uint32](c.Address(i), 0)
		}
	case unix.SYS_UMASK:
		return p.files.SetUmask(c.Int(0)), 0
	case unix.SYS_EXIT_GROUP:
		p.exitWith(c.Int(0))
	case unix.SYS_RT_SIGACTION:
		return 0, p.setAction(c)
	case unix.SYS_KILL:
		return 0, p.kill(c.Int(0), c.Int(1))
	case unix.SYS_TGKILL:
		return 0, p.kill(c.Int(0), c.Int(2))
	case unix.SYS_GETRLIMIT:
		return 0, p.exchangeLimit(c.Int(0), caller.Address{}, c.Address(1))
	case unix.SYS_SETRLIMIT:
		return 0, p.exchangeLimit(c.Int(0), c.Address(1), caller.Address{})
	case unix.SYS_PRLIMIT64:
		return 0, p.exchangeLimit(c.Int(1), c.Address(2), c.Address(3))
	case unix.SYS_GETPRIORITY:
		return 20 - p.attributes.nice, 0
	case unix.SYS_SETPRIORITY:
		p.attributes.nice = min(max(int(int32(c.Int(2))), -20), 19)
	case unix.SYS_SETPGID, unix.SYS_SCHED_YIELD, unix.SYS_SCHED_SETAFFINITY, unix.SYS_IOPRIO_SET, unix.SYS_IOPRIO_GET:
	case unix.SYS_PRCTL:
		switch c.Int(0) {
		case unix.PR_SET_NAME, unix.PR_SET_DUMPABLE, unix.PR_SET_PDEATHSIG, unix.PR_SET_NO_NEW_PRIVS, unix.PR_SET_THP_DISABLE,
			unix.PR_SET_TIMERSLACK, unix.PR_SET_VMA:
		default:
			return 0, p.UnsupportedCall(c.Number)
		}
	default:
		return 0, p.UnsupportedCall(c.Number)
	}
	return 0, 0
}

// kill sends a signal to the process or its group, in which it is alone.
func (p *process) kill(id, signal int) unix.Errno {
	if id != p.id && id != -p.id && id != 0 {
		return unix.ESRCH
	}
	p.Signal(unix.Signal(signal))
	return 0
}

func (p *process) limit(resource int) unix.Rlimit {
	if limit, set := p.attributes.limits[resource]; set {
		return limit
	}
	if resource == unix.RLIMIT_NOFILE {
		return unix.Rlimit{Cur: maxDescriptors, Max: maxDescriptors}
	}
	return unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
}

// exchangeLimit sets a limit and reports the previous one. Each address may be null.
func (p *process) exchangeLimit(resource int, next, previous caller.Address) unix.Errno {
	old := p.limit(resource)
	if !next.IsNull() {
		limit := caller.Load[unix.Rlimit](next)
		if limit.Cur > limit.Max {
			return unix.EINVAL
		}
		if p.attributes.limits == nil {
			p.attributes.limits = map[int]unix.Rlimit{}
		}
		p.attributes.limits[resource] = limit
	}
	if !previous.IsNull() {
		caller.Store(previous, old)
	}
	return 0
}

// machineCall answers the calls about the machine and its use. Computation takes no time.
func (p *process) machineCall(c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_UNAME:
		var name unix.Utsname
		copy(name.Sysname[:], "Linux")
		copy(name.Release[:], release)
		copy(name.Machine[:], map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH])
		copy(name.Nodename[:len(name.Nodename)-1], p.host.Name())
		caller.Store(c.Address(0), name)
	case unix.SYS_SYSINFO:
		caller.Store(c.Address(0), unix.Sysinfo_t{
			Uptime: int64(p.Now() / time.Second), Totalram: totalMemory, Freeram: totalMemory - residentMemory, Procs: 1, Unit: 1,
		})
	case unix.SYS_GETRANDOM:
		data := make([]byte, c.Int(1))
		p.FillRandom(data)
		return c.SetBytes(0, data), 0
	case unix.SYS_GETRUSAGE:
		caller.Store(c.Address(1), unix.Rusage{Maxrss: residentMemory >> 10})
	case unix.SYS_TIMES:
		if !c.Address(0).IsNull() {
			caller.Store(c.Address(0), unix.Tms{})
		}
		return int(p.Now() / clockTick), 0
	case unix.SYS_SCHED_GETAFFINITY:
		if c.Int(1) < 8 {
			return 0, unix.EINVAL
		}
		caller.Store[uint64](c.Address(2), 1<<cpus-1)
		return 8, 0
	case unix.SYS_GETCPU:
		for i := range 2 { // the CPU and its NUMA node
			if !c.Address(i).IsNull() {
				caller.Store[uint32](c.Address(i), 0)
			}
		}
	}
	return 0, 0
}

// clockCall answers the calls that read a clock or sleep.
func (p *process) clockCall(c *caller.Call) {
	switch c.Number {
	case unix.SYS_CLOCK_GETTIME:
		caller.Store(c.Address(1), unix.NsecToTimespec(p.clock(c.Int(0))))
	case unix.SYS_CLOCK_GETRES:
		if !c.Address(1).IsNull() {
			caller.Store(c.Address(1), unix.Timespec{Nsec: 1})
		}
	case unix.SYS_GETTIMEOFDAY:
		caller.Store(c.Address(0), unix.NsecToTimeval(p.Wall()/1000*1000))
	case unix.SYS_NANOSLEEP:
		duration := caller.Load[unix.Timespec](c.Address(0))
		p.Sleep(time.Duration(duration.Nano()))
	case unix.SYS_CLOCK_NANOSLEEP:
		argument := caller.Load[unix.Timespec](c.Address(2))
		duration := argument.Nano()
		if c.Int(1)&unix.TIMER_ABSTIME != 0 {
			duration -= p.clock(c.Int(0))
		}
		p.Sleep(time.Duration(duration))
	}
}

// clock reads a clock, in nanoseconds.
func (p *process) clock(id int) int64 {
	if id == unix.CLOCK_REALTIME || id == unix.CLOCK_REALTIME_COARSE {
		return p.Wall()
	}
	return int64(p.Now())
}
