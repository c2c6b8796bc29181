package clients

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/cluster/simfile"
)

var onReal = flag.Bool("real", false, "measure on real processes, which takes two minutes of a quiet machine")

// advised is the client of docs/store/connecting.md. It reloads the slots every second and, because it has
// its own Dialer, not after a failure.
var advised = redis.ClusterOptions{
	Dialer: new(net.Dialer).DialContext, DialTimeout: time.Second, DialerRetries: 1, ReadTimeout: 3 * time.Second,
	MaxRedirects: 40, MinRetryBackoff: 50 * time.Millisecond, MaxRetryBackoff: 500 * time.Millisecond,
	ClusterStateReloadInterval: time.Second,
}

// TestScenarioFilesAgreeWithRealProcesses compares the simulator with three real nodes and go-redis.
// Without -real it uses the times that a run with -real has measured, because a busy machine would change them.
func TestScenarioFilesAgreeWithRealProcesses(t *testing.T) {
	for _, s := range []struct {
		name string
		// settings are those of the nodes, and lines the rest of the file. Its clients begin at 5s.
		settings, lines string
		client          redis.ClusterOptions
		play            func(*realShard)
	}{
		{
			"three disks are replaced in turn", "cluster-replicas=2", "reload=1s\n6s wipe all for=1s one-by-one=10s",
			advised, func(s *realShard) {
				for i := range s.nodes {
					s.sleepUntil(time.Duration(6+10*i) * time.Second)
					s.wipe(i)
				}
				s.sleepUntil(32 * time.Second)
			},
		},
		{
			"the only replica is replaced", "cluster-replicas=1 min-in-sync=2", "reload=1s\n6s wipe replica for=1s",
			advised, func(s *realShard) {
				s.sleepUntil(6 * time.Second)
				s.wipe(s.find("slave"))
				s.sleepUntil(22 * time.Second)
			},
		},
		{"the primary is killed", "cluster-replicas=2", "reload=1s\n6s kill primary", advised, func(s *realShard) {
			s.sleepUntil(6 * time.Second)
			s.nodes[s.find("master")].Kill()
			s.sleepUntil(14 * time.Second)
		}},
		{
			"the client reloads every 30 s", "cluster-replicas=2", "reload=30s retry=3x timeout=5s\n10s kill primary\nduration 40s",
			redis.ClusterOptions{Dialer: advised.Dialer, ClusterStateReloadInterval: 30 * time.Second}, func(s *realShard) {
				s.sleepUntil(10 * time.Second)
				s.nodes[s.find("master")].Kill()
				s.sleepUntil(40 * time.Second)
			},
		},
	} {
		t.Run(s.name, func(t *testing.T) {
			settings := "cluster-shards=1 " + s.settings
			simulated := simulate(t, "nodes 3 zones=a,b,c "+settings+"\nnetwork crash=reset\nclients 1 rate=50/s writes=100% "+s.lines)
			var ofCluster, ofClient time.Duration
			if *onReal {
				ofCluster, ofClient = startShard(t, strings.Fields(settings)).measure(s.client, s.play)
			} else {
				ofCluster, ofClient = measured[s.name].ofCluster, measured[s.name].ofClient
			}
			agree(t, "outage", simulated.LongestOutage, ofCluster)
			agree(t, "client-outage", simulated.ClientOutage.Length, ofClient)
		})
	}
}

// measured has the outages of real processes in each situation, on loopback.
var measured = map[string]struct{ ofCluster, ofClient time.Duration }{
	"three disks are replaced in turn": {1700 * time.Millisecond, 1800 * time.Millisecond},
	"the only replica is replaced":     {7100 * time.Millisecond, 7100 * time.Millisecond},
	"the primary is killed":            {1600 * time.Millisecond, 2 * time.Second},
	"the client reloads every 30 s":    {1700 * time.Millisecond, 25 * time.Second},
}

func agree(t *testing.T, measure string, simulated, measured time.Duration) {
	t.Logf("%s: %.2f s simulated, %.2f s on real processes", measure, simulated.Seconds(), measured.Seconds())
	if (measured - simulated).Abs() > max(simulated/4, 500*time.Millisecond) {
		t.Errorf("%s differs by more than a quarter, and by more than half a second", measure)
	}
}

func simulate(t *testing.T, text string) cluster.Service {
	file, err := simfile.Parse("real.sim", strings.Split(text, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	script, err := file.Script(1)
	if err != nil {
		t.Fatal(err)
	}
	config, plan, err := cluster.FromScript(script)
	if err != nil {
		t.Fatal(err)
	}
	result, err := cluster.Run(file.Name, config, plan)
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict != sim.OK || result.Service.ClientOutage == nil {
		t.Fatalf("the simulation has no outage, or fails: %s", result.Detail)
	}
	return result.Service
}

// realShard is a cluster of one shard that has formed itself.
type realShard struct {
	t         *testing.T
	nodes     []*nodetest.Process
	addresses []string
	args      []string
	// began is the real time of the file's 0s.
	began time.Time
}

func startShard(t *testing.T, settings []string) *realShard {
	s, ports := &realShard{t: t}, servertest.FreePorts(t, 3)
	for _, port := range ports {
		s.addresses = append(s.addresses, fmt.Sprint("127.0.0.1:", port))
	}
	s.args = []string{"--seed-peers", strings.Join(s.addresses, ",")}
	for _, setting := range settings {
		s.args = append(s.args, "--"+setting)
	}
	s.nodes = []*nodetest.Process{s.start(ports[0], "--cluster-init"), s.start(ports[1]), s.start(ports[2])}
	nodetest.AwaitCluster(t, s.nodes)
	s.began = time.Now()
	return s
}

// start starts a node on an empty disk, in a zone of its own.
func (s *realShard) start(port int, args ...string) *nodetest.Process {
	own := []string{"--port", strconv.Itoa(port), "--availability-zone", fmt.Sprint("zone-", port)}
	return nodetest.Start(s.t, s.t.TempDir(), slices.Concat(own, s.args, args)...)
}

func (s *realShard) sleepUntil(at time.Duration) {
	time.Sleep(time.Until(s.began.Add(at))) //nolint:forbidigo // the faults follow the timetable of the scenario file
}

func (s *realShard) wipe(index int) {
	s.nodes[index].Kill()
	s.sleepUntil(time.Since(s.began) + time.Second)
	s.nodes[index] = s.start(s.nodes[index].Port)
}

// find returns the index of a member of the shard with a role.
func (s *realShard) find(role string) int {
	for i, node := range s.nodes {
		isSpare := node.ReplicationField("connected_slaves") == "0" && role == "master"
		if node.ReplicationField("role") == role && !isSpare {
			return i
		}
	}
	s.t.Fatalf("no node has the role %s", role)
	return -1
}

// measure plays a situation, and returns the longest time without an acknowledged write: of writes
// to all nodes, and of those of a cluster client.
func (s *realShard) measure(options redis.ClusterOptions, play func(*realShard)) (ofCluster, ofClient time.Duration) {
	s.sleepUntil(5 * time.Second)
	ctx, cancel := context.WithCancel(s.t.Context())
	var probe, application silence
	var writers sync.WaitGroup
	for _, address := range s.addresses {
		writers.Go(func() { probe.write(ctx, func() error { return setOnce(address) }) })
	}
	options.Addrs = s.addresses
	client := redis.NewClusterClient(&options)
	defer client.Close()
	writers.Go(func() { application.write(ctx, func() error { return client.Set(ctx, "key", 1, 0).Err() }) })
	play(s)
	ofCluster, ofClient = probe.end(), application.end()
	cancel()
	writers.Wait()
	return ofCluster, ofClient
}

// setOnce sends a write on a connection of its own, so that no earlier failure delays it.
func setOnce(address string) error {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = io.WriteString(conn, "SET probe 1\r\n")
	reply := make([]byte, 1)
	if err = errors.Join(err, conn.SetDeadline(time.Now().Add(3*time.Second))); err == nil {
		_, err = conn.Read(reply)
	}
	if err == nil && reply[0] != '+' {
		return errors.New("refused")
	}
	return err
}

// silence keeps the longest time between two acknowledged writes.
type silence struct {
	mutex   sync.Mutex
	last    time.Time
	longest time.Duration
}

// write begins a write every 20 ms, whether or not the earlier ones have returned.
func (s *silence) write(ctx context.Context, set func() error) {
	var writes sync.WaitGroup
	defer writes.Wait()
	for ticks := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-ticks {
		writes.Go(func() {
			if set() == nil {
				s.end()
			}
		})
	}
}

// end ends the current silence, and returns the longest.
func (s *silence) end() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !s.last.IsZero() {
		s.longest = max(s.longest, time.Since(s.last))
	}
	s.last = time.Now()
	return s.longest
}
