//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// Unsupported fails the run, unless the test tolerates the name.
func (p *process) Unsupported(name, detail string) unix.Errno {
	if !slices.Contains(p.kernel.options.Tolerate, name) {
		p.fail(Unsupported, name, fmt.Sprintf("%s. If the program does not need it, add %q to Test.Tolerate.", detail, name), p.callers())
	}
	return unix.ENOSYS
}

// Refuse fails the run because of a system call, unless the test tolerates the name of the call or
// that of the Go function that made it.
func (p *process) Refuse(number uintptr, advice string) unix.Errno {
	name, stack := callName(number), p.callers()
	tolerated := p.kernel.options.Tolerate
	if !slices.Contains(tolerated, name) && !slices.Contains(tolerated, stacks.Culprit(stack)) {
		const format = "%s called %s: %s. If the program carries on when this call fails with ENOSYS, add %[2]q to Test.Tolerate."
		p.fail(Unsupported, name, fmt.Sprintf(format, stacks.Culprit(stack), name, advice), stack)
	}
	return unix.ENOSYS
}

// UnsupportedCall refuses a call with the advice for its family.
func (p *process) UnsupportedCall(number uintptr) unix.Errno {
	name := callName(number)
	for _, family := range families {
		inFamily := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if slices.ContainsFunc(strings.Fields(family.prefixes), inFamily) {
			return p.Refuse(number, family.advice)
		}
	}
	return p.Refuse(number, "it is not simulated, or not with these arguments")
}

// families has the advice for calls that are not simulated, by the prefixes of their names.
var families = []struct{ prefixes, advice string }{
	{"inotify fanotify", "notifications of changes to files are not simulated. Turn off the watching of files, or poll them"},
	{"clone fork vfork exec wait ptrace process_ pidfd", "a host has only one process. Run the other program as a host of its own"},
	{"io_", "asynchronous I/O is not simulated. Select the library's engine that uses read and write"},
	{"timer setitimer getitimer alarm", "the kernel's timers are not simulated. Use package time"},
	{"rt_sig sigaltstack signalfd pause", "signals are simulated only through package os/signal"},
	{"futex", "a thread that waits in the kernel would stop the simulation. Use package sync or a channel"},
	{"shm sem msg mq_ memfd", "memory and queues for other processes are not simulated. Map a file or anonymous memory"},
	{
		"setuid setgid setreuid setregid setresuid setresgid setfsuid setfsgid setgroups cap",
		"each process runs as root. Turn off the option that drops privileges",
	},
	{
		"chroot pivot_root mount umount unshare setns seccomp landlock",
		"namespaces and sandboxes are not simulated. Turn off the program's sandbox; simulated code reaches no real file anyway",
	},
	{"settimeofday clock_settime clock_adjtime adjtimex", "a program cannot set its clock. Use the clock faults of Test.Faults"},
	{"bpf perf_event_open", "it would observe the real machine. Turn off the profiler or probe"},
}

// BacklogOverflows fails the run, because Linux would make the dialer wait. No goroutine of the
// program is to blame, so the failure has no stack.
func (p *process) BacklogOverflows(waiting int) {
	const name = "listen backlog"
	if slices.Contains(p.kernel.options.Tolerate, name) {
		return
	}
	p.fail(Unsupported, name, fmt.Sprintf("a listener has not accepted %d connections, and Linux would delay further ones. "+
		"To queue them without a limit, add %q to Test.Tolerate.", waiting, name), nil)
}
