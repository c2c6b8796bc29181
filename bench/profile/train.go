package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// trainingMix has the arguments of the runs whose CPU profiles make up embernode's default.pgo.
// The compiler optimizes the calls with the most samples, so a load weighs as much as its seconds.
var trainingMix = [][]string{
	{"--seconds", "6", "--pipeline", "1"},
	{"--seconds", "8", "--pipeline", "16"},
	{"--seconds", "8", "--pipeline", "64"},
	{"--seconds", "4", "--keys", "100000", "--replica", "--pipeline", "1"},
	{"--seconds", "4", "--keys", "100000", "--replica", "--pipeline", "16"},
	{"--seconds", "4", "--keys", "100000", "--replica", "--pipeline", "1", "--connections", "1"},
	{"--seconds", "3", "--keys", "10000", "--replica", "--pipeline", "1", "--value-size", "4000"},
	{"--seconds", "3", "--keys", "100000", "--synced", "--pipeline", "1"},
	{"--seconds", "3", "--keys", "100000", "--synced", "--replica", "--pipeline", "1"},
	{"--seconds", "3", "--keys", "100000", "--synced", "--replica", "--pipeline", "16"},
	{"--seconds", "2", "--keys", "100000", "--synced", "--replica", "--pipeline", "1", "--connections", "1"},
	{"--seconds", "2", "--keys", "1000", "--pipeline", "1", "--value-size", "100000"},
	{"--seconds", "4", "--keys", "100000", "--tls", "--pipeline", "1"},
	{"--seconds", "2", "--keys", "10000", "--tls", "--pipeline", "1", "--value-size", "4000"},
	{"--seconds", "2", "--keys", "100000", "--tls", "--replica", "--pipeline", "16"},
	{"--seconds", "1", "--keys", "1000", "--tls", "--reconnect", "--pipeline", "1"},
	{
		"--seconds", "3", "--keys", "100000",
		"--command", "HSET h:__rand_int__ f:__rand_int__ v",
		"--command", "ZADD z __rand_int__ m:__rand_int__", "--command", "ZRANGE z 0 9",
		"--command", "LPUSH l x", "--command", "LPOP l", "--command", "XADD x * f __rand_int__",
		"--command", "SADD s:__rand_int__ m:__rand_int__", "--command", "SISMEMBER s m:__rand_int__",
	},
	{"--seconds", "30", "--keys", "5000", "--rows", "^scripts:"},
	{"--seconds", "10", "--keys", "5000", "--rows", "^lua:"},
	{"--seconds", "30", "--keys", "1000", "--rows", "^(hash|set|zset|list|stream):"},
}

// train runs the training mix, and merges its CPU profiles into the file o.pgo.
func (o options) train(ctx context.Context, stdout, stderr io.Writer) error {
	directory, err := os.MkdirTemp("", "train-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	binary := o.ember
	if binary == "" {
		// The node is built without the old profile, so that the new one does not depend on it,
		// and without the paths of this machine, which the profile would hold.
		binary = filepath.Join(directory, "embernode")
		const program = "github.com/ember-cluster/ember/cmd/embernode"
		if _, err := runGo(ctx, "build", "-pgo=off", "-trimpath", "-o", binary, program); err != nil {
			return err
		}
	}
	for i, arguments := range trainingMix {
		common := []string{"--ember", binary, "--ember-flags", o.emberFlags, "--out", filepath.Join(directory, strconv.Itoa(i))}
		if err := run(ctx, slices.Concat(common, arguments), stdout, stderr); err != nil {
			return err
		}
	}
	profiles, err := filepath.Glob(filepath.Join(directory, "*", "*-cpu.pprof"))
	if err != nil {
		return err
	}
	merged, err := runGo(ctx, slices.Concat([]string{"tool", "pprof", "-proto"}, profiles)...)
	if err != nil {
		return err
	}
	return os.WriteFile(o.pgo, merged, 0o666)
}

// runGo runs the go command and returns its output.
func runGo(ctx context.Context, arguments ...string) ([]byte, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, "go", arguments...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", arguments[0], err, stderr.Bytes())
	}
	return output, nil
}
