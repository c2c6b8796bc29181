package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	packagePath = "github.com/ember-cluster/ember/bench/instructions"
	// executeArgument makes this program run the workloads, as callgrind's child.
	executeArgument = "execute"
	// limit allows for a busy machine. A run takes about 15 CPU seconds.
	limit = 5 * time.Minute
)

// cacheFlags make callgrind simulate the same caches on every machine.
var cacheFlags = []string{"--cache-sim=yes", "--I1=32768,8,64", "--D1=49152,12,64", "--LL=2097152,16,64"}

// measure counts each command's instructions and, if misses is set, its cache misses. It keeps the
// profiles in the directory out, unless that is empty.
func measure(ctx context.Context, out string, misses bool) (figures, error) {
	valgrind, err := exec.LookPath("valgrind")
	if err != nil {
		return figures{}, errors.New("counting instructions needs valgrind, which is not installed")
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	scratch, err := os.MkdirTemp("", "instructions-")
	if err != nil {
		return figures{}, err
	}
	defer os.RemoveAll(scratch)
	if out == "" {
		out = scratch
	} else if err := os.MkdirAll(out, 0o755); err != nil {
		return figures{}, err
	}
	program, profile := filepath.Join(scratch, "execute"), filepath.Join(out, "callgrind.out")
	// Build explicitly, because go run strips symbols and the caller's GOFLAGS must not matter.
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-pgo=off", "-gcflags=all=-dwarf=false", "-ldflags=-w", "-o", program, packagePath)
	build.Env = append(os.Environ(), "GOAMD64=v1", "GOFLAGS=", "CGO_ENABLED=0", "GOGC=400")
	if output, err := build.CombinedOutput(); err != nil {
		return figures{}, fmt.Errorf("go build: %w\n%s", err, output)
	}
	arguments := []string{"--tool=callgrind", "--callgrind-out-file=" + profile, "--dump-before=main.countingBegins", "--dump-before=main.countingEnds"}
	if misses {
		arguments = append(arguments, cacheFlags...)
	}
	count := exec.CommandContext(ctx, valgrind, append(arguments, program, executeArgument)...)
	// Disable optional CPU features, and do all the work on one thread.
	count.Env = append(os.Environ(), "GODEBUG=cpu.all=off,asyncpreemptoff=1", "GOMAXPROCS=1", "GOGC=off")
	if output, err := count.CombinedOutput(); err != nil {
		return figures{}, fmt.Errorf("valgrind: %w\n%s", err, output)
	}
	return readProfiles(profile)
}

// readProfiles reads callgrind's dumps. Each command has two: its setup and its measured part.
func readProfiles(path string) (figures, error) {
	f := figures{platform: platform()}
	part := 0
	for _, suffix := range []string{"", ", journal"} {
		for _, c := range commands {
			part += 2
			profile, err := os.ReadFile(path + "." + strconv.Itoa(part))
			if err != nil {
				return figures{}, err
			}
			total, err := totalsOf(profile)
			if err != nil {
				return figures{}, fmt.Errorf("%s: %w", c.name, err)
			}
			const times = batches * clients * pipelined
			f.rows = append(f.rows, figure{
				command: c.name + suffix, count: total["Ir"] / times,
				misses:     float64(total["I1mr"]+total["D1mr"]+total["D1mw"]) / times,
				lastMisses: float64(total["ILmr"]+total["DLmr"]+total["DLmw"]) / times,
			})
		}
	}
	return f, nil
}

// totalsOf returns a callgrind profile's total for each event. The event Ir counts instructions.
func totalsOf(profile []byte) (map[string]int, error) {
	if !bytes.Contains(profile, []byte("\ndesc: Trigger: --dump-before=main.countingEnds\n")) {
		return nil, errors.New("the profile does not cover a command")
	}
	names, counts := fieldsOf(profile, "\nevents: "), fieldsOf(profile, "\ntotals: ")
	if len(counts) == 0 || len(counts) > len(names) { // trailing zeros are omitted
		return nil, errors.New("the profile has no total")
	}
	totals := map[string]int{}
	for i, count := range counts {
		number, err := strconv.Atoi(count)
		if err != nil {
			return nil, err
		}
		totals[names[i]] = number
	}
	return totals, nil
}

// fieldsOf returns the words of the line with the given prefix.
func fieldsOf(profile []byte, beginning string) []string {
	_, rest, _ := bytes.Cut(profile, []byte(beginning))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	return strings.Fields(string(line))
}
