//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func textOf(name string) string { return string(must(os.ReadFile(name))) }

func init() {
	addProbes(map[string]probe{
		"system-user": {run: func() string {
			return say(must(user.Current()).Uid == strconv.Itoa(os.Getuid()), must(user.Lookup("root")).Uid,
				must(user.LookupGroupId("0")).Name)
		}},
		"system-roots": {run: func() string { return say(errorOf(x509.SystemCertPool())) }},
		"system-hosts": {run: func() string { return say(strings.Contains(textOf("/etc/hosts"), "localhost")) }},
		"system-zones": {run: func() string {
			summer := time.Date(2020, time.July, 1, 0, 0, 0, 0, time.UTC)
			return say(summer.In(must(time.LoadLocation("Europe/Paris"))), summer.In(must(time.LoadLocation("America/Indiana/Knox"))),
				errorOf(time.LoadLocation("Europe/Nowhere")))
		}},
		"system-memory": {run: func() string {
			var info unix.Sysinfo_t
			check(unix.Sysinfo(&info))
			var name string
			var total uint64
			must(fmt.Sscan(textOf("/proc/meminfo"), &name, &total))
			return say(name, total > 0, info.Freeram < info.Totalram, info.Uptime > 0)
		}},
		"system-cpus": {run: func() string {
			var set unix.CPUSet
			check(unix.SchedGetaffinity(0, &set))
			return say(set.Count() > 0, set.Count() <= strings.Count(textOf("/proc/cpuinfo"), "processor\t"),
				unix.SchedSetaffinity(0, &set))
		}},
		"system-proc-stat": {run: func() string {
			const startField, ticksPerSecond = 21, 100
			id := strconv.Itoa(os.Getpid())
			fields := strings.Fields(textOf("/proc/" + id + "/stat"))
			_, rest, _ := strings.Cut(textOf("/proc/stat"), "btime")
			boot := must(strconv.Atoi(strings.Fields(rest)[0]))
			start := time.Unix(int64(boot+must(strconv.Atoi(fields[startField]))/ticksPerSecond), 0)
			return say(len(fields), fields[0] == id, must(os.Readlink("/proc/self")) == id, time.Since(start).Abs() < 10*time.Minute)
		}},
		"system-proc-descriptors": {run: func() string {
			before := len(must(os.ReadDir("/proc/self/fd")))
			link := fmt.Sprint("/proc/self/fd/", create("a"))
			return say(len(must(os.ReadDir("/proc/self/fd")))-before, must(os.Readlink(link)) == must(unix.Getwd())+"/f", quoted(link))
		}},
		"system-limits": {run: func() string {
			var limit unix.Rlimit
			check(unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
			limit.Cur = 40
			check(unix.Setrlimit(unix.RLIMIT_NOFILE, &limit))
			_, line, _ := strings.Cut(textOf("/proc/self/limits"), "Max open files")
			var err error
			for range limit.Cur + 1 {
				_, err = unix.Open(".", unix.O_RDONLY, 0)
			}
			return say(strings.Fields(line)[0], err, unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{Cur: 2, Max: 1}))
		}},
		"system-process": {run: func() string {
			name := []byte("name\x00")
			check(unix.Setpriority(unix.PRIO_PROCESS, os.Getpid(), 19))
			user, _, _ := unix.Getresuid()
			return say(must(unix.Getpriority(unix.PRIO_PROCESS, os.Getpid())), user == os.Getuid(), unix.Getpgrp() == must(unix.Getpgid(0)),
				unix.Tgkill(os.Getpid(), unix.Gettid(), 0), errorOf(unix.Times(new(unix.Tms))),
				unix.Prctl(unix.PR_SET_NAME, uintptr(unsafe.Pointer(&name[0])), 0, 0, 0))
		}},
		"system-sleep-until": {run: func() string {
			var until, now, resolution unix.Timespec
			check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
			until = unix.NsecToTimespec(now.Nano() + 1e6)
			for unix.ClockNanosleep(unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, &until, nil) == unix.EINTR {
			}
			check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
			return say(now.Nano() >= until.Nano(), unix.ClockGetres(unix.CLOCK_MONOTONIC, &resolution))
		}},
	})
}
