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

// processInfo returns the fields of an INFO section that only the process knows. It must run on the
// loop's thread.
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

// systemName returns the operating system, release and machine, as uname does.
func systemName() string {
	var name unix.Utsname
	if unix.Uname(&name) != nil {
		return runtime.GOOS
	}
	return strings.Join([]string{
		unix.ByteSliceToString(name.Sysname[:]), unix.ByteSliceToString(name.Release[:]), unix.ByteSliceToString(name.Machine[:]),
	}, " ")
}

// cpuFields returns the CPU seconds used by the process, by its children (there are none) and,
// where the system reports it, by the loop's thread.
func cpuFields() []command.Field {
	var fields []command.Field
	for _, who := range []struct {
		suffix string
		who    int
	}{{"", syscall.RUSAGE_SELF}, {"_children", syscall.RUSAGE_CHILDREN}, {"_main_thread", usageOfThread}} {
		var usage syscall.Rusage
		if syscall.Getrusage(who.who, &usage) != nil {
			continue // INFO shows 0
		}
		fields = append(fields, cpuField("used_cpu_sys"+who.suffix, usage.Stime), cpuField("used_cpu_user"+who.suffix, usage.Utime))
	}
	return fields
}

func cpuField(name string, time syscall.Timeval) command.Field {
	return command.Field{Name: name, Value: fmt.Sprintf("%d.%06d", time.Sec, time.Usec)}
}
