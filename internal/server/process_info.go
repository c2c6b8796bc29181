package server

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
)

// processInfo is what INFO shows in a section and only the process knows. The loop calls it, in its own thread.
func (s *Server) processInfo(section string) []command.Field {
	switch section {
	case "server":
		return []command.Field{
			{Name: "multiplexing_api", Value: string(s.config.Loop)}, {Name: "monotonic_clock", Value: "go"},
			{Name: "process_supervised", Value: cmp.Or(s.options.Host.Supervisor, "no")},
		}
	case "persistence":
		return s.loop.logs[core.DataLog].Info()
	case "cpu":
		return cpuFields()
	}
	return nil
}

// systemName names the operating system, its release and the machine, as uname does.
func systemName() string {
	var name unix.Utsname
	if unix.Uname(&name) != nil {
		return runtime.GOOS
	}
	return strings.Join([]string{
		unix.ByteSliceToString(name.Sysname[:]), unix.ByteSliceToString(name.Release[:]), unix.ByteSliceToString(name.Machine[:]),
	}, " ")
}

// cpuFields are the seconds of processor time that the process has used, those of its children, of which there are none, and those of the
// loop's thread, where the system tells them.
func cpuFields() []command.Field {
	var fields []command.Field
	for _, who := range []struct {
		suffix string
		who    int
	}{{"", syscall.RUSAGE_SELF}, {"_children", syscall.RUSAGE_CHILDREN}, {"_main_thread", usageOfThread}} {
		var usage syscall.Rusage
		if syscall.Getrusage(who.who, &usage) != nil {
			continue // INFO has 0 for it
		}
		fields = append(fields, cpuField("used_cpu_sys"+who.suffix, usage.Stime), cpuField("used_cpu_user"+who.suffix, usage.Utime))
	}
	return fields
}

func cpuField(name string, time syscall.Timeval) command.Field {
	return command.Field{Name: name, Value: fmt.Sprintf("%d.%06d", time.Sec, time.Usec)}
}
