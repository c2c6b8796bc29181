package load

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// Benchmark is one run of redis-benchmark.
type Benchmark struct {
	// Command is a single word that names one of redis-benchmark's tests, such as "get", or a
	// command with its arguments, in which __rand_int__ stands for a random twelve-digit number.
	Command     []string
	Connections int
	Pipeline    int // requests that a connection sends at a time
	ValueSize   int // bytes
	Keys        int // distinct random numbers
	// Requests is the number of requests in a run without pipelining.
	Requests int
	Threads  int // redis-benchmark's threads; 0 for its default
	// Total, if positive, replaces Requests and is the number of requests at any pipeline depth.
	Total int
	// Program replaces redis-benchmark, for example with valkey-benchmark.
	Program string
	// Reconnect opens a new connection for each request.
	Reconnect bool
	// Then is a command that ends each pipeline, such as WAIT, and does not count as a request. It
	// needs valkey-benchmark 9, and a Command with its arguments.
	Then []string
}

// count returns the number of requests in a run. Pipelined runs have more, because they are faster.
func (b Benchmark) count() int {
	const most = 8
	return cmp.Or(b.Total, b.Requests*max(1, min(most, b.Pipeline/4)))
}

func (b Benchmark) arguments(port int) []string {
	count, pipeline, command := b.count(), b.Pipeline, b.Command
	if b.Then != nil {
		// The program counts commands, and sends one sequence at a time.
		count, pipeline = count+count/b.Pipeline, 1
		command = slices.Concat([]string{"--", strconv.Itoa(b.Pipeline)}, command, []string{";"}, b.Then)
	}
	arguments := []string{
		"-h", "127.0.0.1", "-p", strconv.Itoa(port), "-n", strconv.Itoa(count),
		"-r", strconv.Itoa(b.Keys), "-d", strconv.Itoa(b.ValueSize), "-c", strconv.Itoa(b.Connections),
		"-P", strconv.Itoa(pipeline), "--csv",
	}
	if b.Threads > 0 {
		arguments = append(arguments, "--threads", strconv.Itoa(b.Threads))
	}
	if b.Reconnect {
		arguments = append(arguments, "-k", "0")
	}
	if len(command) == 1 {
		arguments = append(arguments, "-t")
	}
	return append(arguments, command...)
}

// access returns the arguments for a server's TLS and password.
func access(s *server.Server) (arguments []string) {
	if s.TLSPort != 0 {
		arguments = append(arguments, "--tls", "--insecure")
	}
	if s.Password != "" {
		arguments = append(arguments, "-a", s.Password)
	}
	return arguments
}

// Run implements Load. It uses the server's TLS port if there is one.
func (b Benchmark) Run(ctx context.Context, s *server.Server) (Sample, error) {
	return measure(s, func() (Sample, int, error) {
		program := cmp.Or(b.Program, "redis-benchmark")
		command := exec.CommandContext(ctx, program, append(access(s), b.arguments(cmp.Or(s.TLSPort, s.Port))...)...)
		var stderr bytes.Buffer
		command.Stderr = &stderr
		output, err := command.Output()
		if err != nil {
			return Sample{}, 0, fmt.Errorf("%s %q -P %d: %w: %s", program, b.Command, b.Pipeline, errors.Join(err, ctx.Err()),
				stderr.String())
		}
		result, err := parseCSV(string(output))
		if b.Then != nil {
			result.Rate *= float64(b.Pipeline) / float64(b.Pipeline+1)
		}
		return result, b.count(), err
	})
}

// parseCSV parses the output of redis-benchmark --csv for one test. It skips the warnings about
// unsupported commands that may precede the table.
func parseCSV(output string) (Sample, error) {
	start := strings.Index(output, `"test"`)
	if start < 0 {
		return Sample{}, fmt.Errorf("redis-benchmark printed no table: %q", output)
	}
	rows, err := csv.NewReader(strings.NewReader(output[start:])).ReadAll()
	if err != nil {
		return Sample{}, fmt.Errorf("redis-benchmark: %w", err)
	}
	if len(rows) != 2 {
		return Sample{}, fmt.Errorf("redis-benchmark printed %d rows, not a header and one test", len(rows))
	}
	var s Sample
	for name, set := range map[string]func(float64){
		"rps":            func(v float64) { s.Rate = v },
		"p50_latency_ms": func(v float64) { s.P50 = milliseconds(v) },
		"p99_latency_ms": func(v float64) { s.P99 = milliseconds(v) },
	} {
		value, err := column(rows, name)
		if err != nil {
			return Sample{}, err
		}
		set(value)
	}
	return s, nil
}

func column(rows [][]string, name string) (float64, error) {
	for i, header := range rows[0] {
		if header == name {
			return strconv.ParseFloat(rows[1][i], 64)
		}
	}
	return 0, fmt.Errorf("redis-benchmark printed no column %s; version 6.2 or later is needed", name)
}

func milliseconds(v float64) time.Duration {
	return time.Duration(v * float64(time.Millisecond))
}
