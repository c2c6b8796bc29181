package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// peersVariable gives the default of --peers.
const peersVariable = "EMBER_PEERS"

// usePeers puts the programs in directory/redis/bin and directory/valkey/bin first in the PATH.
// Redis precedes Valkey, because Valkey also installs its programs under Redis's names.
func usePeers(directory string) error {
	directory, err := filepath.Abs(directory)
	if err != nil {
		return err
	}
	var path []string
	for _, kind := range []string{"redis", "valkey"} {
		bin := filepath.Join(directory, kind, "bin")
		if _, err := exec.LookPath(filepath.Join(bin, kind+"-server")); err == nil {
			path = append(path, bin)
		}
	}
	if path == nil {
		return fmt.Errorf("%s has neither redis/bin/redis-server nor valkey/bin/valkey-server", directory)
	}
	return os.Setenv("PATH", strings.Join(append(path, os.Getenv("PATH")), string(os.PathListSeparator)))
}

// generatorName selects package load's generator as the client of the workloads.
const generatorName = "generator"

// client is the source of a workload's requests.
type client struct {
	program string // or generatorName
	version string // with the program's name
	// sequences is set if the program can send several commands as one request, which
	// valkey-benchmark can since version 9.
	sequences bool
}

// findClient returns the named client. The default is valkey-benchmark or, failing that,
// redis-benchmark.
func findClient(ctx context.Context, name string) (client, error) {
	if name == generatorName {
		return client{program: name, version: "Ember's generator"}, nil
	}
	program, err := exec.LookPath(name)
	if name == "" {
		if program, err = exec.LookPath("valkey-benchmark"); err != nil {
			program, err = exec.LookPath("redis-benchmark")
		}
		if err != nil {
			err = errors.New("neither valkey-benchmark nor redis-benchmark is installed: " +
				"see docs/store/performance.md, or use --client " + generatorName)
		}
	}
	if err != nil {
		return client{}, err
	}
	version, err := exec.CommandContext(ctx, program, "--version").Output()
	if err != nil {
		return client{}, fmt.Errorf("%s --version: %w", program, err)
	}
	// Older versions exit with an error after they print their usage.
	usage, _ := exec.CommandContext(ctx, program, "--help").CombinedOutput()
	release, _, _ := strings.Cut(string(version), "(git:")
	return client{program: program, version: strings.TrimSpace(release), sequences: strings.Contains(string(usage), "';'")}, nil
}
