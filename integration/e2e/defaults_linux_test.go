//go:build external

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestDefaults starts the usual setups with no other settings than their instructions give, and fails
// each over where it can. A change of a default that breaks one of them needs a step in the changelog.
func TestDefaults(t *testing.T) {
	t.Parallel()
	if *from == "" {
		longtest.Skip(t, "it needs -from")
	}
	for name, test := range map[string]func(*setup){
		"image with replicaof": imageWithReplicaOf, "Compose": composeSettings, "chart": chartSettings,
		"create on loopback": createOnLoopback, "create across hosts": createAcrossHosts, "seed peers": seedPeers,
		"seed peers without a password": seedPeersWithoutPassword, "two nodes": twoNodes, "cache on a small disk": cacheOnSmallDisk,
		"roll": rollShardOfThree,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&setup{t: t, program: os.Getenv(nodeProgram)})
		})
	}
}

// setup is some servers, and what their clients need.
type setup struct {
	t        *testing.T
	program  string
	password string
	env      []string
	servers  []*server
}

// server is a process whose command line is only what a setup gives it.
type server struct {
	*node
	ip, port string
}

func (s *server) address() string { return s.ip + ":" + s.port }

// addHosts adds a server on each of some new hosts, and returns their addresses as seed peers.
func (s *setup) addHosts(count int) string {
	for range count {
		host := newHost(s.t)
		s.servers = append(s.servers, &server{stoppedNode(s.t, host, s.program), hostIP(host), "6379"})
	}
	return strings.Join(s.addresses(), ",")
}

func (s *setup) addresses() (all []string) {
	for _, n := range s.servers {
		all = append(all, n.address())
	}
	return all
}

// command returns a command that runs on a server's host, in its directory.
func (s *setup) command(n *server, words ...string) *exec.Cmd {
	command := exec.Command("ip", append([]string{"netns", "exec", hostName(n.host)}, words...)...)
	command.Dir = n.dir
	command.Env = append(os.Environ(), s.env...)
	if s.password != "" {
		command.Env = append(command.Env, "REDISCLI_AUTH="+s.password, "EMBER_REQUIREPASS="+s.password)
	}
	return command
}

// start starts a server, with new arguments if there are any, and waits until it answers.
func (s *setup) start(n *server, args ...string) {
	if len(args) > 0 {
		n.args = args
	}
	n.launch(s.command(n, append([]string{n.program}, n.args...)...))
	await(s.t, "the node answers", func() bool { return strings.Contains(s.call(n, "INFO server"), "ember_version") })
}

func (s *setup) startAll(args ...string) {
	for _, n := range s.servers {
		s.start(n, args...)
	}
}

// call sends a command from the server's own host, follows redirects, and returns the reply.
func (s *setup) call(n *server, line string) string {
	words := append([]string{"timeout", "10", "redis-cli", "-c", "-p", n.port}, strings.Fields(line)...)
	reply, _ := s.command(n, words...).CombinedOutput() // the reply shows a failure
	return strings.TrimSpace(string(reply))
}

func (s *setup) await(n *server, line, want string) {
	s.t.Helper()
	await(s.t, fmt.Sprintf("%s replies %q to %s", n.address(), want, line), func() bool { return strings.Contains(s.call(n, line), want) })
}

func (s *setup) expect(n *server, line, want string) {
	s.t.Helper()
	if reply := s.call(n, line); !strings.Contains(reply, want) {
		s.t.Fatalf("%s replies %q to %s, want %q", n.address(), reply, line, want)
	}
}

// primary returns the primary of the key k, once it has that many replicas in sync.
func (s *setup) primary(replicas int) (primary *server) {
	s.t.Helper()
	inSync := fmt.Sprint("ember_in_sync_replicas:", replicas)
	await(s.t, "a primary has "+inSync, func() bool {
		return slices.ContainsFunc(s.servers, func(n *server) bool {
			primary = n
			words := []string{"timeout", "10", "redis-cli", "-p", n.port, "SET", "{k}probe", "1"}
			reply, _ := s.command(n, words...).Output() // without -c, so only the primary says OK
			return string(reply) == "OK\n" && strings.Contains(s.call(n, "INFO replication"), inSync)
		})
	})
	return primary
}

// awaitHealthy waits until embernode status finds at most a risk, such as that all nodes share a host.
func (s *setup) awaitHealthy() {
	s.t.Helper()
	first := s.servers[0]
	ready := fmt.Sprintf("Nodes: %d of %[1]d ready", len(s.servers))
	await(s.t, ready, func() bool {
		status := s.command(first, os.Getenv(nodeProgram), "status", "127.0.0.1:"+first.port)
		text, _ := status.Output()
		return status.ProcessState.ExitCode() <= 1 && strings.Contains(string(text), ready)
	})
}

// failOver kills the primary of a key after a write, and expects the write at its successor. The old primary then rejoins.
func (s *setup) failOver(replicas int) {
	s.t.Helper()
	s.awaitHealthy()
	old := s.primary(replicas)
	s.expect(old, "SET k before", "OK")
	old.kill()
	s.expect(s.primary(replicas-1), "GET k", "before")
	s.start(old)
	s.primary(replicas)
}

// environmentOf returns the variables that a variant of the image sets.
func environmentOf(t *testing.T, variant string) (env []string) {
	_, stage, _ := strings.Cut(readFile(t, deployDir+"Dockerfile"), " AS "+variant+"\n")
	stage, _, _ = strings.Cut(stage, "\nFROM ")
	for _, match := range regexp.MustCompile(`(?m)^ENV (EMBER_PROTECTED_MODE=.*)`).FindAllStringSubmatch(stage, -1) {
		env = append(env, match[1])
	}
	return env
}

func imageWithReplicaOf(s *setup) {
	s.env = environmentOf(s.t, "drop-in")
	s.addHosts(3)
	primary, replica := s.servers[0], s.servers[1]
	s.start(primary, "redis-server")
	for _, n := range s.servers[1:] {
		s.start(n, "redis-server", "--replicaof", primary.ip, primary.port)
	}
	s.awaitHealthy()
	s.expect(s.primary(2), "SET k before", "OK")
	s.expect(replica, "REPLICAOF NO ONE", "send CLUSTER FAILOVER")

	primary.kill() // and its container is restarted
	s.start(primary)
	s.await(primary, "SET other 1", "OK")
	s.expect(primary, "GET k", "before")

	s.awaitHealthy()
	s.primary(2).kill()
	s.expect(replica, "REPLICAOF NO ONE", "OK")
	s.await(replica, "SET other 2", "OK")
	s.expect(replica, "GET k", "before")
}

// inContainers starts six nodes with the flags of a file in deploy, a password and a secret.
func (s *setup) inContainers(flags []string) {
	s.password = "open sesame"
	s.env = append(environmentOf(s.t, "nonroot"), "EMBER_CLUSTER_SECRET="+strings.Repeat("0123456789abcdef", 4))
	seeds := s.addHosts(6)
	s.startAll(slices.Concat([]string{"redis-server"}, flags, []string{"--dir=.", "--seed-peers=" + seeds})...)
	s.expect(s.servers[0], "CONFIG GET appendfsync", "always")
	s.failOver(1)
}

func composeSettings(s *setup) {
	var file struct {
		Node struct{ Command []string } `yaml:"x-node"`
	}
	if err := yaml.Unmarshal([]byte(readFile(s.t, deployDir+"compose.yaml")), &file); err != nil {
		s.t.Fatal(err)
	}
	s.inContainers(slices.DeleteFunc(file.Node.Command, func(flag string) bool { return strings.HasPrefix(flag, "--seed-peers") }))
}

// chartSettings has the chart's values. TestDeployKubernetes runs its templates.
func chartSettings(s *setup) {
	var values struct {
		Shards, Replicas int
		Settings         yaml.MapSlice
	}
	if err := yaml.Unmarshal([]byte(readFile(s.t, deployDir+"helm/ember/values.yaml")), &values); err != nil {
		s.t.Fatal(err)
	}
	flags := []string{"--cluster-init", fmt.Sprint("--cluster-shards=", values.Shards), fmt.Sprint("--cluster-replicas=", values.Replicas)}
	for _, setting := range values.Settings {
		value := strings.NewReplacer("true", "yes", "false", "no").Replace(fmt.Sprint(setting.Value))
		flags = append(flags, fmt.Sprintf("--%s=%s", setting.Key, value))
	}
	s.inContainers(flags)
}

func (s *setup) createCluster() {
	words := append([]string{"redis-cli", "--cluster", "create"}, s.addresses()...)
	words = append(words, "--cluster-replicas", "1", "--cluster-yes")
	output(s.t, s.command(s.servers[0], words...))
	s.failOver(1)
}

func createOnLoopback(s *setup) {
	host := newHost(s.t)
	for i := range 6 {
		n := &server{stoppedNode(s.t, host, s.program), "127.0.0.1", fmt.Sprint(7000 + i)}
		s.servers = append(s.servers, n)
		s.start(n, "redis-server", "--port", n.port, "--cluster-enabled", "yes")
	}
	s.createCluster()
}

func createAcrossHosts(s *setup) {
	s.password = "open sesame"
	s.addHosts(6)
	s.startAll("redis-server", "--cluster-enabled", "yes")
	s.createCluster()
}

func seedPeers(s *setup) {
	s.password = "open sesame"
	s.startAll("--standalone", "--seed-peers", s.addHosts(3))
	s.failOver(2)
}

// Nodes on several hosts need a password, and say so.
func seedPeersWithoutPassword(s *setup) {
	s.startAll("--standalone", "--seed-peers", s.addHosts(2))
	await(s.t, "the log names the step", func() bool {
		log := s.servers[0].log()
		return strings.Contains(log, "protected mode") && strings.Contains(log, "password")
	})
	s.expect(s.servers[0], "CLUSTER INFO", "cluster_known_nodes:1")
}

// Two nodes cannot fail over by themselves, but the primary outlives its replica, and can hand over to it.
func twoNodes(s *setup) {
	s.password = "open sesame"
	s.startAll("--standalone", "--seed-peers", s.addHosts(2))
	primary := s.primary(1)
	replica := s.servers[1-slices.Index(s.servers, primary)]
	s.await(primary, "INFO cluster", "cluster_voter:1")
	replica.kill()
	s.await(primary, "SET k alone", "OK")
	s.start(replica)
	s.await(replica, "CLUSTER FAILOVER", "OK")
	s.await(replica, "SET other 1", "OK")
	s.expect(replica, "GET k", "alone")
}

func cacheOnSmallDisk(s *setup) {
	s.addHosts(1)
	n := s.servers[0]
	if err := syscall.Mount("none", n.dir, "tmpfs", 0, "size=2m"); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = syscall.Unmount(n.dir, syscall.MNT_DETACH) })
	s.start(n, "redis-server", "--appendonly", "no", "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")
	s.await(n, "SET k v", "OK")
	fill := s.command(n, "sh", "-c", "head -c 4000000 /dev/urandom | redis-cli -x SET large")
	output(s.t, fill)
	s.expect(n, "SAVE", "cannot save")
	s.expect(n, "SET k later", "OK")
	if status := n.process.Stop(syscall.SIGTERM); status != 1 {
		s.t.Errorf("the node exits with status %d, although it has lost its keys", status)
	}
	s.start(n)
	s.await(n, "SET k again", "OK")
}

// rollShardOfThree upgrades nodes that have a password, and a dump that a job has written.
func rollShardOfThree(s *setup) {
	s.password = "open sesame"
	s.program = os.Getenv(earlierProgram)
	s.startAll("--standalone", "--seed-peers", s.addHosts(3))
	s.awaitHealthy()
	for i, n := range s.servers {
		s.expect(s.primary(2), "INCR count", fmt.Sprint(i+1))
		output(s.t, s.command(n, "redis-cli", "--rdb", filepath.Join(n.dir, "dump.rdb")))
		if status := n.process.Stop(syscall.SIGTERM); status != 0 {
			s.t.Fatalf("the node exits with status %d", status)
		}
		s.primary(1)
		n.program = os.Getenv(nodeProgram)
		s.start(n)
	}
	s.failOver(2)
	s.expect(s.primary(2), "GET count", "3")
}
