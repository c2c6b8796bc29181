package servedtest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const (
	lastRelease = "413fe458"
	command     = "../../../cmd/embernode"
)

// commandHosts returns hosts that run a version of the command embernode.
func (c *cluster) commandHosts(pkg string) (hosts []goroutines.Host) {
	configuration := "port 7000\nbind 0.0.0.0\ndir data\n"
	for _, name := range slices.Sorted(maps.Keys(c.settings)) {
		configuration += name + " " + c.settings[name] + "\n"
	}
	for _, name := range c.names {
		hosts = append(hosts, goroutines.Host{
			Name: name, Package: pkg, Options: slowDisk, Files: map[string]string{"ember.conf": configuration},
			Args: []string{"ember.conf", "--cluster-init", "--seed-peers", strings.Join(c.addresses(), ",")},
		})
	}
	return hosts
}

// checkOut returns a directory with the source of a commit. The path stays the same, so that the
// build cache applies.
func checkOut(t *testing.T, commit string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(cache, "ember-releases", commit)
	if _, err := os.Stat(source); err == nil {
		return source
	}
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		longtest.Skip(t, "it needs git and the commit %s", commit)
	}
	partial := fmt.Sprint(source, ".", os.Getpid())
	defer os.RemoveAll(partial)
	const script = `mkdir -p "$1" && git -C ../../.. archive "$0" | tar -x -C "$1" && mv -T "$1" "$2"`
	extract := exec.Command("sh", "-c", script, commit, partial, source)
	if output, err := extract.CombinedOutput(); err != nil {
		t.Fatalf("extracting %s: %v\n%s", commit, err, output)
	}
	return source
}

// The command itself loses nothing, here with its own network loop, signals and configuration file.
func TestSimulatedCommand(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"appendfsync": "always"})
	test := newWorkload(c).test()
	test.Hosts = c.commandHosts(command)
	simulate(t, test, 5, markWritten, markUnknown)
}

// A cluster of the last release is upgraded node by node amid the faults. It loses nothing, and
// ends at the newest format level.
func TestSimulatedUpgrade(t *testing.T) {
	needLargeSize(t)
	c := newCluster("node", 2, 1, map[string]string{"appendfsync": "always"})
	w := newWorkload(c)
	test := w.test()
	test.Duration = 18 * time.Second
	test.Every = 50 * time.Millisecond // with more unknown outcomes, the checker runs out of budget
	test.Hosts = c.commandHosts(filepath.Join(checkOut(t, lastRelease), "cmd", "embernode"))
	for i := range test.Hosts {
		test.Hosts[i].Upgrade = command
	}
	test.Recovered = func() error {
		client := newClient(c.addresses())
		for _, address := range c.addresses() {
			info, err := client.sendTo(address, "INFO", "server", "cluster")
			for _, field := range []string{"ember_version:" + core.Version, fmt.Sprint("cluster_format_level:", topology.NewestFormat())} {
				if !strings.Contains(info.Text, field) {
					return fmt.Errorf("%s does not have %s (%v)", address, field, err)
				}
			}
		}
		return w.recovered()
	}
	simulate(t, test, 5, markWritten, markUnknown)
}
