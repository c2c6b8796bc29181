//go:build unix

package server

import (
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core/store/command"
)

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

// cpuFields returns the CPU seconds used by the process and, where the system reports it, by the
// loop's thread. INFO shows 0 for its children, because there are none.
func cpuFields() []command.Field {
	fields := make([]command.Field, 0, 4)
	for _, who := range []struct {
		system, user string
		who          int
	}{
		{"used_cpu_sys", "used_cpu_user", syscall.RUSAGE_SELF},
		{"used_cpu_sys_main_thread", "used_cpu_user_main_thread", usageOfThread},
	} {
		var usage syscall.Rusage
		if syscall.Getrusage(who.who, &usage) != nil {
			continue // INFO shows 0
		}
		fields = append(fields, cpuField(who.system, usage.Stime), cpuField(who.user, usage.Utime))
	}
	return fields
}

func cpuField(name string, time syscall.Timeval) command.Field {
	var room [32]byte
	text := strconv.AppendInt(room[:0], time.Nano()/1e9, 10)
	point := len(text)
	text = strconv.AppendInt(text, 1e6+time.Nano()%1e9/1e3, 10) // the 1 keeps the leading zeros
	text[point] = '.'
	return command.Field{Name: name, Value: string(text)}
}
