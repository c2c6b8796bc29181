//go:build linux && (amd64 || arm64)

package kernel

import (
	"runtime"
	"time"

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
	started time.Duration // on the monotonic clock
	args    []string
	nice    int
	limits  map[int]unix.Rlimit // those that it has set
}

// processCall answers the calls about the process. The user is root.
func (p *process) processCall(c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_GETPGID, unix.SYS_GETSID, unix.SYS_SETSID:
		return p.id, 0
	case unix.SYS_GETPPID:
		return 1, 0
	case unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETGID, unix.SYS_GETEGID, unix.SYS_GETGROUPS:
	case unix.SYS_GETRESUID, unix.SYS_GETRESGID:
		for i := range 3 {
			store[uint32](c.address(i), 0)
		}
	case unix.SYS_UMASK:
		previous := p.umask
		p.umask = c.int(0) & 0o777
		return previous, 0
	case unix.SYS_EXIT_GROUP:
		p.exitWith(c.int(0))
	case unix.SYS_RT_SIGACTION:
		return 0, p.setAction(c)
	case unix.SYS_KILL:
		return 0, p.kill(c.int(0), c.int(1))
	case unix.SYS_TGKILL:
		return 0, p.kill(c.int(0), c.int(2))
	case unix.SYS_GETRLIMIT:
		return 0, p.exchangeLimit(c.int(0), address{}, c.address(1))
	case unix.SYS_SETRLIMIT:
		return 0, p.exchangeLimit(c.int(0), c.address(1), address{})
	case unix.SYS_PRLIMIT64:
		return 0, p.exchangeLimit(c.int(1), c.address(2), c.address(3))
	case unix.SYS_GETPRIORITY:
		return 20 - p.attributes.nice, 0
	case unix.SYS_SETPRIORITY:
		p.attributes.nice = min(max(int(int32(c.int(2))), -20), 19)
	case unix.SYS_SETPGID, unix.SYS_SCHED_YIELD, unix.SYS_SCHED_SETAFFINITY, unix.SYS_IOPRIO_SET, unix.SYS_IOPRIO_GET:
	case unix.SYS_PRCTL:
		switch c.int(0) {
		case unix.PR_SET_NAME, unix.PR_SET_DUMPABLE, unix.PR_SET_PDEATHSIG, unix.PR_SET_NO_NEW_PRIVS, unix.PR_SET_THP_DISABLE,
			unix.PR_SET_TIMERSLACK, unix.PR_SET_VMA:
		default:
			return p.unsupportedCall(c)
		}
	default:
		return p.unsupportedCall(c)
	}
	return 0, 0
}

// kill sends a signal to the process or its group, in which it is alone.
func (p *process) kill(id, signal int) unix.Errno {
	if id != p.id && id != -p.id && id != 0 {
		return unix.ESRCH
	}
	p.signal(unix.Signal(signal))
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
func (p *process) exchangeLimit(resource int, next, previous address) unix.Errno {
	old := p.limit(resource)
	if !next.isNull() {
		limit := load[unix.Rlimit](next)
		if limit.Cur > limit.Max {
			return unix.EINVAL
		}
		if p.attributes.limits == nil {
			p.attributes.limits = map[int]unix.Rlimit{}
		}
		p.attributes.limits[resource] = limit
	}
	if !previous.isNull() {
		store(previous, old)
	}
	return 0
}

// machineCall answers the calls about the machine and its use. Computation takes no time.
func (p *process) machineCall(c *call) (int, unix.Errno) {
	switch c.number {
	case unix.SYS_UNAME:
		var name unix.Utsname
		copy(name.Sysname[:], "Linux")
		copy(name.Release[:], release)
		copy(name.Machine[:], map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH])
		copy(name.Nodename[:len(name.Nodename)-1], p.host.Name())
		store(c.address(0), name)
	case unix.SYS_SYSINFO:
		store(c.address(0), unix.Sysinfo_t{
			Uptime: int64(p.monotonic() / time.Second), Totalram: totalMemory, Freeram: totalMemory - residentMemory, Procs: 1, Unit: 1,
		})
	case unix.SYS_GETRANDOM:
		return c.setBytes(0, p.randomBytes(c.int(1))), 0
	case unix.SYS_GETRUSAGE:
		store(c.address(1), unix.Rusage{Maxrss: residentMemory >> 10})
	case unix.SYS_TIMES:
		if !c.address(0).isNull() {
			store(c.address(0), unix.Tms{})
		}
		return int(p.monotonic() / clockTick), 0
	case unix.SYS_SCHED_GETAFFINITY:
		if c.int(1) < 8 {
			return 0, unix.EINVAL
		}
		store[uint64](c.address(2), 1<<cpus-1)
		return 8, 0
	case unix.SYS_GETCPU:
		for i := range 2 { // the CPU and its NUMA node
			if !c.address(i).isNull() {
				store[uint32](c.address(i), 0)
			}
		}
	}
	return 0, 0
}

// clockCall answers the calls that read a clock or sleep.
func (p *process) clockCall(c *call) {
	switch c.number {
	case unix.SYS_CLOCK_GETTIME:
		store(c.address(1), unix.NsecToTimespec(p.clock(c.int(0))))
	case unix.SYS_CLOCK_GETRES:
		if !c.address(1).isNull() {
			store(c.address(1), unix.Timespec{Nsec: 1})
		}
	case unix.SYS_GETTIMEOFDAY:
		store(c.address(0), unix.NsecToTimeval(p.wall()/1000*1000))
	case unix.SYS_NANOSLEEP:
		duration := load[unix.Timespec](c.address(0))
		p.sleep(time.Duration(duration.Nano()))
	case unix.SYS_CLOCK_NANOSLEEP:
		argument := load[unix.Timespec](c.address(2))
		duration := argument.Nano()
		if c.int(1)&unix.TIMER_ABSTIME != 0 {
			duration -= p.clock(c.int(0))
		}
		p.sleep(time.Duration(duration))
	}
}

// clock reads a clock, in nanoseconds.
func (p *process) clock(id int) int64 {
	if id == unix.CLOCK_REALTIME || id == unix.CLOCK_REALTIME_COARSE {
		return p.wall()
	}
	return int64(p.monotonic())
}
