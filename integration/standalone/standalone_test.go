//go:build external && linux

package standalone

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

const timeout = time.Minute

// TestMain starts the tests again in a network namespace, in which they may filter packets.
func TestMain(m *testing.M) {
	const inside = "EMBER_IN_NAMESPACE"
	if os.Getenv(inside) != "" {
		os.Exit(m.Run())
	}
	words := []string{"unshare", "--user", "--map-root-user", "--net", "sh", "-c", `ip link set lo up && exec "$0" "$@"`}
	path, err := exec.LookPath(words[0])
	if err == nil {
		err = syscall.Exec(path, append(words, os.Args...), append(os.Environ(), inside+"=1"))
	}
	fmt.Fprintln(os.Stderr, "cannot enter a network namespace:", err)
	os.Exit(1)
}

func variable(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Fatal(name, "is not set")
	}
	return value
}

// hosts are the addresses of the nodes. Clients connect from 127.0.0.1.
var hosts = []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"}

// server is a primary with two replicas.
type server struct {
	// addresses has the client ports, sentinels the Sentinel ports, and primaryPorts the rest.
	addresses, sentinels, primaryPorts []string
	processes                          []*nodetest.Process
}

// start starts three nodes as docs/store/standalone.md does, and waits until the replicas are in
// sync.
func start(t *testing.T) *server {
	s := &server{}
	logging.Disable() // go-redis logs every attempt to find the primary
	for _, host := range hosts {
		s.addresses = append(s.addresses, host+":6379")
		s.sentinels = append(s.sentinels, host+":26379")
		s.primaryPorts = append(s.primaryPorts, host+":6380")
	}
	for _, host := range hosts {
		node := exec.Command(variable(t, "EMBERNODE"), "--standalone", "--bind", host, "--dir", t.TempDir(), "--loglevel", "warning",
			"--port", "6379", "--sentinel-port", "26379", "--primary-port", "6380", "--seed-peers", strings.Join(s.addresses, ","))
		s.processes = append(s.processes, launch(t, node))
	}
	s.awaitReplicas(t)
	return s
}

// launch starts a node's process, which ends with the test.
func launch(t *testing.T, node *exec.Cmd) *nodetest.Process {
	p := nodetest.Launch(t, node)
	t.Cleanup(func() { fmt.Fprint(t.Output(), p.Log) })
	return p
}

func (s *server) awaitReplicas(t *testing.T) {
	client := s.client(t, 0)
	servertest.Await(t, "the replicas", func() bool {
		return client.InfoMap(t.Context(), "replication").Item("Replication", "ember_in_sync_replicas") == "2"
	})
}

func (s *server) client(t *testing.T, database int) *redis.Client {
	client := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: s.sentinels, DB: database})
	t.Cleanup(func() { client.Close() })
	return client
}

// primary returns the address of the primary.
func (s *server) primary(t *testing.T) string {
	info, err := s.client(t, 0).ClientInfo(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	return info.LAddr
}

// program returns the command that runs one of the programs in this directory.
func program(t *testing.T, name string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 3*timeout)
	t.Cleanup(cancel)
	words := []string{"ruby", "sidekiq_jobs.rb", name}
	switch name {
	case "celery", "celery-producer", "celery-worker", "django", "redis-py":
		words = []string{variable(t, "EMBER_PYTHON"), "-B", "programs.py", name}
	case "bullmq", "bullmq-producer", "bullmq-worker", "ioredis":
		words = []string{"node", filepath.Join(variable(t, "EMBER_JAVASCRIPT"), "standalone.mjs"), name}
	}
	return exec.CommandContext(ctx, words[0], append(words[1:], args...)...)
}

// Each program gets the primary's URL with a database of its own, and no other setting.
func TestDefaultSettings(t *testing.T) {
	primary := start(t).primary(t)
	for database, name := range []string{"celery", "sidekiq", "bullmq", "django"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if output, err := program(t, name, fmt.Sprintf("redis://%s/%d", primary, database)).CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
}

// producer is a client that pushes the jobs 0, 1, 2 and so on to the list "jobs".
type producer struct {
	mutex        sync.Mutex
	acknowledged []string
	// exited is set once the client's program has ended.
	exited atomic.Bool
	// stop ends the client and waits for it.
	stop func()
}

func (p *producer) add(job string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.acknowledged = append(p.acknowledged, job)
}

func (p *producer) count() int {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return len(p.acknowledged)
}

// produceInGo runs go-redis.
func produceInGo(t *testing.T, client *redis.Client) *producer {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	p := &producer{stop: func() { cancel(); running.Wait() }}
	running.Go(func() {
		for job, ticks := 0, time.Tick(2*time.Millisecond); ctx.Err() == nil; job++ {
			if <-ticks; client.RPush(ctx, "jobs", job).Err() == nil {
				p.add(strconv.Itoa(job))
			}
		}
	})
	return p
}

// produceIn runs a program that prints each acknowledged job.
func produceIn(t *testing.T, command *exec.Cmd) *producer {
	command.Stderr = t.Output()
	output, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	p := &producer{stop: sync.OnceFunc(func() {
		_ = command.Process.Kill() // it may have failed, and then lacks jobs
		running.Wait()
		_ = command.Wait()
	})}
	running.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			p.add(lines.Text())
		}
		p.exited.Store(true)
	})
	return p
}

// Clients in Sentinel mode find the new primary after kill -9, and it has all acknowledged jobs.
func TestSentinelClients(t *testing.T) {
	s := start(t)
	names := []string{"go-redis", "redis-py", "ioredis"} // in the order of their databases
	producers := []*producer{
		produceInGo(t, s.client(t, 0)),
		produceIn(t, program(t, "redis-py", s.sentinels...)),
		produceIn(t, program(t, "ioredis", s.addresses...)), // the client port answers too
	}
	for _, p := range producers {
		defer p.stop()
	}
	awaitJobs := func() {
		for i, p := range producers {
			enough := p.count() + 200
			servertest.Await(t, "the jobs of "+names[i], func() bool { return p.count() >= enough })
		}
	}
	awaitJobs()
	s.processes[slices.Index(s.addresses, s.primary(t))].Kill()
	killed := time.Now()
	servertest.Await(t, "the failover", func() bool { return s.client(t, 0).Set(t.Context(), "probe", 1, 0).Err() == nil })
	t.Logf("a new primary serves after %v", time.Since(killed))
	awaitJobs()
	for database, p := range producers {
		p.stop()
		stored, err := s.client(t, database).LRange(t.Context(), "jobs", 0, -1).Result()
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(stored)
		for _, job := range p.acknowledged {
			if _, found := slices.BinarySearch(stored, job); !found {
				t.Errorf("%s: the acknowledged job %s is lost", names[database], job)
			}
		}
		t.Logf("%s: %d jobs acknowledged, %d stored", names[database], len(p.acknowledged), len(stored))
	}
}
