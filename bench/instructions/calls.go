package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/server"
)

const (
	// callsPrefix starts the name of every figure that counts system calls.
	callsPrefix = "system calls in 10 replicated writes, "
	// A window is the calls during writesPerWindow consecutive writes.
	writesPerWindow = 10
	windows         = 100
)

// tracer is a script that runs embernode under strace, with the port in the trace's name. With -D,
// the node keeps the script's process ID, and tracing needs no privileges.
const tracer = `#!/bin/sh
here=$(dirname "$0")
exec strace -D -f -qq -e raw=all -e signal=none -o "$here/trace.$2" "$here/embernode" "$@"
`

// timedCalls are not counted, because the Go runtime makes them at a rate per second rather than
// per write: its monitor thread sleeps, yields, and preempts goroutines with a signal.
var timedCalls = []string{"nanosleep", "sched_yield", "getpid", "tgkill", "rt_sigreturn", "restart_syscall"}

// countCalls counts the system calls of a primary and its replica, both with the log, while one
// client sends one SET at a time. ember is the binary, or empty to build one. It writes each node's
// calls by name to out.
func countCalls(ctx context.Context, ember string, out io.Writer) ([]figure, error) {
	if _, err := exec.LookPath("strace"); err != nil {
		return nil, errors.New("counting system calls needs strace, which is not installed")
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	scratch, err := os.MkdirTemp("", "calls-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	script, err := installTracer(ctx, scratch, ember)
	if err != nil {
		return nil, err
	}
	fleet := server.NewFleet(scratch, script, nil, io.Discard)
	defer fleet.Stop()
	shard, err := fleet.StartLoggedShard(ctx, server.Ember)
	if err != nil {
		return nil, err
	}
	trace := func(s *server.Server) string { return fmt.Sprintf("%s/trace.%d", scratch, s.Port) }
	traced, err := traceWrites(ctx, shard.Primary.Port, trace(shard.Primary), trace(shard.Replica))
	if err != nil {
		return nil, shard.Primary.Explain(err)
	}
	var rows []figure
	for i, role := range []string{"primary", "replica"} {
		calls := typicalWindow(traced[i])
		if len(calls) == 0 {
			return nil, fmt.Errorf("strace recorded no calls of the %s", role)
		}
		fmt.Fprintf(out, "%s, per replicated write: %s\n", role, describeCalls(calls))
		rows = append(rows, figure{command: callsPrefix + role, count: len(calls)})
	}
	fmt.Fprintln(out)
	return rows, nil
}

// installTracer puts the script and embernode into a directory, and returns the script's path.
func installTracer(ctx context.Context, directory, ember string) (script string, err error) {
	binary := filepath.Join(directory, "embernode")
	if ember == "" {
		// Profile-guided optimization takes minutes and changes no system call.
		build := exec.CommandContext(ctx, "go", "build", "-pgo=off", "-o", binary, "./cmd/embernode")
		if output, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("go build: %w\n%s", err, output)
		}
	} else if ember, err = filepath.Abs(ember); err != nil {
		return "", err
	} else if err := os.Symlink(ember, binary); err != nil {
		return "", err
	}
	script = filepath.Join(directory, "traced")
	return script, os.WriteFile(script, []byte(tracer), 0o755)
}

// traceWrites sends the writes, and returns the names of the calls by trace and window.
func traceWrites(ctx context.Context, port int, traces ...string) ([][][]string, error) {
	var dialer net.Dialer
	connection, err := dialer.DialContext(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	stop := context.AfterFunc(ctx, func() { connection.Close() })
	defer stop()
	ends := make([][]int64, len(traces)) // the size of each trace after each window
	for window := range 1 + windows {    // the first one warms up
		for write := range writesPerWindow {
			if err := set(connection, window*writesPerWindow+write); err != nil {
				return nil, err
			}
		}
		for i, trace := range traces {
			info, err := os.Stat(trace)
			if err != nil {
				return nil, err
			}
			ends[i] = append(ends[i], info.Size())
		}
	}
	calls := make([][][]string, len(traces))
	for i, trace := range traces {
		text, err := os.ReadFile(trace)
		if err != nil {
			return nil, err
		}
		for window := range windows {
			calls[i] = append(calls[i], callsIn(text[ends[i][window]:ends[i][window+1]]))
		}
	}
	return calls, nil
}

// set sends one SET and waits for its reply.
func set(connection net.Conn, number int) error {
	const ok = "+OK\r\n"
	key, value := wordFor("KEY", number), wordFor("VALUE", number)
	if _, err := fmt.Fprintf(connection, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value); err != nil {
		return err
	}
	reply := make([]byte, 256)
	size, err := io.ReadAtLeast(connection, reply, len(ok))
	if err == nil && string(reply[:size]) != ok {
		err = fmt.Errorf("SET got the reply %q", reply[:size])
	}
	return err
}

// callsIn returns the names of the calls that begin in a piece of strace's output, except
// timedCalls. A call begins with a line such as "4711 read(0x5, ...". A loop that spins alternates
// between sched_yield and epoll_pwait, which counts as one wait.
func callsIn(trace []byte) []string {
	var calls []string
	for line := range bytes.Lines(trace) {
		start, _, found := strings.Cut(string(line), "(")
		fields := strings.Fields(start)
		switch last := len(calls) - 1; {
		case !found || len(fields) != 2 || strings.Trim(fields[0], "0123456789") != "":
		case fields[1] == "sched_yield" && last >= 0 && calls[last] == "epoll_pwait":
			calls = calls[:last]
		case !slices.Contains(timedCalls, fields[1]):
			calls = append(calls, fields[1])
		}
	}
	return calls
}

// typicalWindow returns the window at the fifth percentile of the number of calls. Timers,
// heartbeats and delays on a busy machine add calls to some windows, but a call that every write
// needs is in all of them.
func typicalWindow(windows [][]string) []string {
	slices.SortFunc(windows, func(a, b []string) int { return len(a) - len(b) })
	return windows[len(windows)/20]
}

// describeCalls returns how often each call of a window occurs per write.
func describeCalls(calls []string) string {
	counts := map[string]int{}
	for _, name := range calls {
		counts[name]++
	}
	var parts []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(calls))) {
		parts = append(parts, fmt.Sprintf("%.1f %s", float64(counts[name])/writesPerWindow, name))
	}
	return strings.Join(parts, ", ")
}
