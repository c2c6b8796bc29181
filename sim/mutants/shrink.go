package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// The goals for a shrunk run: short enough to read, and quick enough to wait for.
const (
	maxFaults     = 10
	maxOperations = 20
	maxTime       = 2 * time.Minute
)

// shrunk is the output of the simulator's "shrink --json".
type shrunk struct {
	After struct {
		Faults     int `json:"faults"`
		Operations int `json:"operations"`
		Nodes      int `json:"nodes"`
		Clients    int `json:"clients"`
	} `json:"after"`
	Runs     int           `json:"runs"`
	Wall     time.Duration `json:"wall_ns"`
	Complete bool          `json:"complete"`
}

// small reports whether the shrunk run meets the goals.
func (s *shrunk) small() bool {
	return s.After.Faults <= maxFaults && s.After.Operations <= maxOperations && s.Wall <= maxTime
}

// shrink minimizes the run that caught a bug.
func (r runner) shrink(program string, b *bug, seed uint64) (*shrunk, error) {
	directory := r.keep
	if directory == "" {
		directory = r.scratch
	}
	file, err := filepath.Abs(filepath.Join(directory, b.name+".sim"))
	if err != nil {
		return nil, err
	}
	jobs := max(runtime.GOMAXPROCS(0)/r.jobs, 1)
	command := r.command(program, append([]string{"shrink", "--json", "--seed", strconv.FormatUint(seed, 10),
		"--jobs", strconv.Itoa(jobs), "--for", maxTime.String(), "-o", file}, b.flags()...)...)
	command.Env = append(os.Environ(), bugVariable+"="+b.name)
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: cannot shrink seed %d: %w\n%s", b.name, seed, err, stderr.String())
	}
	s := &shrunk{}
	return s, json.Unmarshal(out, s)
}
