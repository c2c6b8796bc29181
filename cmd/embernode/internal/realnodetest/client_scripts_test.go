//go:build unix

package realnodetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

// expectClient runs a client with "yes" as its input. Its output must match all patterns.
func expectClient(t *testing.T, program string, status int, args string, patterns ...string) {
	t.Helper()
	command := clientCommand(t, program, strings.Fields(args)...)
	command.Stdin = strings.NewReader("yes\n")
	out, _ := command.CombinedOutput() // the status is in ProcessState
	out = colors.ReplaceAll(out, nil)
	isMissing := func(pattern string) bool { return !regexp.MustCompile("(?m)" + pattern).Match(out) }
	if command.ProcessState.ExitCode() != status || slices.ContainsFunc(patterns, isMissing) {
		t.Fatalf("%s: want status %d and %q, got %v:\n%s", args, status, patterns, command.ProcessState, out)
	}
}

func TestClientModesForScripts(t *testing.T) {
	t.Parallel()
	withBothClients(t, func(t *testing.T, program string) {
		p, c := startStandalone(t)
		dir, at := t.TempDir(), "-p "+portOf(p)+" "
		callAll(t, c, "SET short a", "SET long abcde", "RPUSH list a b c")
		script := filepath.Join(dir, "script.lua")
		writeFile(t, script, []byte("return {#KEYS, KEYS, ARGV}"))
		checkClient(t, program, p, []clientCase{
			{args: "--eval " + script + " k l , a , b", stdout: "2\nk\nl\na\n,\nb\n"},
			{args: "--eval missing.lua", stderr: "Can't open file 'missing.lua': No such file or directory\n", status: 1},
		})
		expectClient(t, program, 0, at+"--bigkeys", `^Biggest string found '?"long"'? has 5 bytes$`, `^Sampled 3 keys in the keyspace!$`,
			`^2 strings with 6 bytes \(66.67% of keys, avg size 3.00\)$`, `^1 lists with 3 items`)
		expectClient(t, program, 0, at+"--latency -i 0.05", `^\d+ \d+ \d+\.\d\d \d+$`)

		c.Expect("OK", "CONFIG", "SET", "requirepass", "yes")
		expectClient(t, program, 1, at+"--rdb "+dir+"/dump.rdb", "SYNC with master failed: -NOAUTH")
		expectClient(t, program, 0, at+"--askpass --rdb "+dir+"/dump.rdb", "Transfer finished with success")
		_, loaded := startAndDial(t, dir, "--standalone")
		loaded.Expect("abcde", "GET", "long")
	})
}

// The nodes share one directory, as in many Compose files.
func TestClientManagesACluster(t *testing.T) {
	t.Parallel()
	withBothClients(t, func(t *testing.T, program string) {
		dir, volumes := t.TempDir(), newVolumes(t, 7)
		start := func(v volume) *nodetest.Process {
			// The roles must stay as the client assigns them, even if a busy machine slows a primary down.
			args := v.args("--appendonly", "no", "--cluster-config-file", v.address()+".conf", "--cluster-replica-no-failover", "yes")
			return nodetest.Start(t, dir, append(args, longLease...)...)
		}
		var nodes []*nodetest.Process
		var at []string
		for _, v := range volumes {
			nodes, at = append(nodes, start(v)), append(at, v.address())
		}
		const covered = `^\[OK\] All 16384 slots covered\.$`
		expectClient(t, program, 1, "--cluster check "+at[0], `^\[ERR\] Not all 16384 slots are covered`)
		expectClient(t, program, 0, "--cluster create --cluster-replicas 1 "+strings.Join(at[:6], " "), covered, `slots:\[5461-10922\]`)
		expectClient(t, program, 1, "--cluster create "+strings.Join(at[:3], " ")+" --cluster-yes", `^\[ERR\] Node .* is not empty`)
		awaitValue(t, at[0], "k", "(nil)")
		expectClient(t, program, 0, "--cluster call "+at[0]+" set b 1 --cluster-only-masters", "^"+at[0]+": OK$", "^"+at[1]+": MOVED")
		expectClient(t, program, 0, "--cluster info "+at[1], `-> 1 keys \| 5461 slots \| 1 slaves\.$`, `^\[OK\] 1 keys in 3 masters\.$`)

		if program == os.Args[0] {
			expectClient(t, program, 0, "-x --cluster call "+at[0]+" echo", "^"+at[0]+": yes$")
			expectClient(t, program, 1, "--cluster call "+at[0]+" ping --eval script.lua", "does not go with")
		}

		primary, added := idOf(t, nodes[1]), idOf(t, nodes[6])
		expectClient(t, program, 0, "--cluster add-node "+at[6]+" "+at[0]+" --cluster-slave --cluster-master-id "+primary,
			"added correctly")
		expectClient(t, program, 0, "--cluster check "+at[0], covered, "2 additional replica")
		expectClient(t, program, 1, "--cluster del-node "+at[0]+" "+primary, "is not empty!")
		expectClient(t, program, 0, "--cluster del-node "+at[0]+" "+added, "RESET SOFT")
		if view := servertest.Dial(t, at[0]).Call("CLUSTER", "NODES"); strings.Contains(view, added) {
			t.Errorf("the node is still a member:\n%s", view)
		}

		nodetest.StartFails(t, dir, volumes[0].args("--appendonly", "no", "--cluster-config-file", at[0]+".conf")...)
		expectFiles(t, dir, at[0]+".conf.ember", 0)
		nodes[0].Kill() // it has the directory itself, which the other must not take
		nodes[1].Kill()
		if id := idOf(t, start(volumes[1])); id != primary {
			t.Errorf("node %s has restarted as %s", primary, id)
		}
	})
	expectClient(t, os.Args[0], 1, "--cluster reshard 127.0.0.1:1 --cluster-from all", "use embernode rebalance")
}
