package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// backgroundJob is work that a node does in many steps. The group has a primary (node 0), its
// replica (node 1), and two empty nodes.
type backgroundJob struct {
	name  string
	start func(g *testGroup)
	// poll is called after each jobTick, and reports whether the job has ended.
	poll func(g *testGroup) bool
}

const (
	// Half of the keys of the slots 5 and 6 expire after jobTTL.
	jobKeysPerSlot, jobTTL = 1500, 24 * time.Hour
	jobTick                = 250 * time.Microsecond
	jobWriter, jobReader   = ClientID(3), ClientID(4)
)

// backgroundJobs lists the jobs that visit, send or delete any number of keys.
var backgroundJobs = []backgroundJob{
	{"rewrite", func(g *testGroup) {
		g.do(0, "BGREWRITEAOF")
		g.do(1, "BGREWRITEAOF")
	}, func(g *testGroup) bool {
		return g.nodes[0].dataReleased > 1 && g.nodes[1].dataReleased > 1
	}},
	backupJob("backup", 0),
	backupJob("backup of the replica", 1),
	{"full sync", func(g *testGroup) {
		g.must(3, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), replyOK)
	}, func(g *testGroup) bool { return len(g.ownShard(0).InSync) == 3 }},
	{"migration", func(g *testGroup) {
		g.must(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 6 6 NODE "+g.nodes[2].node.ID().String(), replyOK)
	}, func(g *testGroup) bool {
		return g.nodes[2].node.space.Count(6) > 0 && g.nodes[1].node.space.Count(6) == 0
	}},
	{"expiry", func(g *testGroup) {
		for _, h := range g.nodes {
			h.clock.Wall += jobTTL.Milliseconds()
		}
	}, func(g *testGroup) bool { return g.nodes[0].node.space.Expiring() == 0 }},
	{"eviction", func(g *testGroup) { g.limit(0, "allkeys-random", -1_000_000) }, func(g *testGroup) bool {
		primary := g.nodes[0].node
		return primary.space.Len() < 2*jobKeysPerSlot-800
	}},
	{"flush", func(g *testGroup) { g.nodes[0].send(0, "CLUSTER FLUSHSLOT 5\r\n") }, func(g *testGroup) bool {
		return g.nodes[1].node.space.Count(5) == 0
	}},
}

// backupJob reads a node's snapshot so slowly that it outlasts the other jobs.
func backupJob(name string, node int) backgroundJob {
	return backgroundJob{name, func(g *testGroup) { g.nodes[node].askForFile(jobReader) }, func(g *testGroup) bool {
		h := g.nodes[node]
		if h.closed[jobReader] {
			h.takeFile(jobReader)
			return true
		}
		if h.clock.Now%(10*time.Millisecond) < jobTick {
			h.step(&ClientDrained{Client: jobReader})
		}
		return false
	}}
}

// Each pair of jobs must end, in short steps, while a client writes and the shard keeps its
// members.
func TestPairsOfBackgroundJobs(t *testing.T) {
	longtest.Costly(t)
	defer func(interval int) { checkInterval = interval }(checkInterval)
	checkInterval = 4096 // the keys are many
	for i, first := range backgroundJobs {
		for _, second := range backgroundJobs[i+1:] {
			name, maxStepKeys := first.name+"/"+second.name, uint64(jobKeysPerSlot/2)
			if name == "backup of the replica/flush" { // a replica cannot delay its primary's flush
				maxStepKeys += jobKeysPerSlot
			}
			t.Run(name, func(t *testing.T) { runJobs(t, maxStepKeys, first, second) })
		}
	}
}

func runJobs(t *testing.T, maxStepKeys uint64, jobs ...backgroundJob) {
	const maxWait = 50 * time.Millisecond
	g := newGroupForJobs(t)
	primary, epoch := g.nodes[0], g.ownShard(0).Epoch
	for _, job := range jobs {
		job.start(g)
	}
	began := primary.clock.Now
	for sentAt := time.Duration(0); len(jobs) > 0; g.advance(jobTick) {
		now := primary.clock.Now
		if sentAt == 0 {
			primary.send(jobWriter, request("SET", slotKey(4), fmt.Sprint(now)))
			sentAt = now
		} else if reply := primary.take(jobWriter); reply == replyOK {
			sentAt = 0
		} else if reply != "" || now-sentAt > maxWait {
			t.Fatalf("a write has returned %q after %v", reply, now-sentAt)
		}
		if jobs = slices.DeleteFunc(jobs, func(job backgroundJob) bool { return job.poll(g) }); now-began > 10*time.Second {
			t.Fatalf("the %s does not end", jobs[0].name)
		}
	}
	for i, h := range g.nodes {
		if h.mostWork > maxStepKeys {
			t.Errorf("node %d has visited or changed %d keys in one step", i, h.mostWork)
		}
	}
	if shard := g.ownShard(0); shard.Epoch != epoch || len(shard.InSync) < 2 {
		t.Errorf("the shard is %+v", shard)
	}
	g.expectSameData()
}

func newGroupForJobs(t *testing.T) *testGroup {
	g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.must(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), replyOK)
	g.awaitInSync(2)
	primary := g.nodes[0]
	value := make([]byte, 1000)
	random.New(1).Fill(value) // so that a snapshot cannot compress it
	for i := range jobKeysPerSlot {
		for _, tag := range []string{slotKey(5), slotKey(6)} {
			ttl := []string{"EX", fmt.Sprint(jobTTL.Seconds() - 1)}[:i%2*2]
			primary.send(0, request(append([]string{"SET", fmt.Sprint(tag, i), string(value)}, ttl...)...))
		}
		if i%50 == 0 {
			g.settle()
		}
	}
	g.pass(1)
	if replies := primary.take(0); replies != strings.Repeat(replyOK, 2*jobKeysPerSlot) {
		t.Fatalf("the writes have returned %.100q", replies)
	}
	primary.open(jobWriter)
	for _, h := range g.nodes {
		h.mostWork = 0
	}
	return g
}
