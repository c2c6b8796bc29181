package record

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/cluster/simfile"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

var nodes = flag.Int("nodes", 10, "the size at which TestLargeCluster runs its file")

const (
	largeFile = "large/thousand-nodes.sim"
	// measuredFrom is when the cluster has started, and the clients have begun.
	measuredFrom = 5 * time.Second
	// growthBegins is when the file adds nodes.
	growthBegins = 16 * time.Second
)

// TestLargeCluster runs the file for 1,000 nodes at another size, with the same load on each node.
// It logs a row for the manual's table of large clusters.
func TestLargeCluster(t *testing.T) {
	// Tune the garbage collector as embersim does. Go's default would need a third more memory.
	if err := (simcommand.Simulating{}).AfterApply(); err != nil {
		t.Fatal(err)
	}
	script, err := resized(t, *nodes).Script(1)
	if err != nil {
		t.Fatal(err)
	}
	config, plan, err := cluster.FromScript(script)
	if err != nil {
		t.Fatal(err)
	}
	sent := traffic{inSecond: map[*sim.Host]int{}}
	config.Observe = sent.observe
	config.Progress = func(now time.Duration) { t.Log("virtual time", now.Truncate(time.Second)) }
	result, err := cluster.Run(script.Scenario, config, plan)
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict != sim.OK {
		t.Fatalf("%s: %s", result.Check, result.Detail)
	}
	var grown time.Duration
	for _, note := range result.Notes() {
		if strings.Contains(note.Text, " moved from ") {
			grown = max(grown, note.Time)
		}
	}
	if grown < growthBegins || sent.leaderPeak == 0 {
		t.Fatalf("the run lacks a figure: the last slots moved at %v, and the leader sent %d bytes", grown, sent.leaderPeak)
	}
	t.Logf("%d events, %d failovers, %d migrations\n| %d | %.1f s | %.1f s | %d kB |",
		result.Events, result.Changes.Failovers, result.Changes.Migrations,
		*nodes, result.Service.LongestOutage.Seconds(), (grown - growthBegins).Seconds(), sent.leaderPeak/1000)
}

// resized returns the file with another number of nodes. It adds at least enough for one shard.
func resized(t *testing.T, nodes int) *simfile.File {
	lines, err := textfile.Read(largeFile)
	if err != nil {
		t.Fatal(err)
	}
	replace := func(old, format string, count int) {
		at := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, old) })
		if at < 0 {
			t.Fatalf("%s lacks %q", largeFile, old)
		}
		lines[at] = strings.Replace(lines[at], old, fmt.Sprintf(format, count), 1)
	}
	replace("nodes 1000 ", "nodes %d ", nodes)
	replace("rate=500/s", "rate=%d/s", nodes/2)
	replace(fmt.Sprint(growthBegins, " add-nodes 100"), growthBegins.String()+" add-nodes %d", max(nodes/10, 3-nodes%3))
	file, err := simfile.Parse(largeFile, lines)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// traffic counts the bytes that nodes send to each other and to clients.
type traffic struct {
	// inSecond has each node's bytes in the current second.
	inSecond map[*sim.Host]int
	second   time.Duration
	// leader is raft's latest leader.
	leader *sim.Host
	// leaderPeak is the most that a leader has sent in one second since measuredFrom.
	leaderPeak int
}

func (c *traffic) observe(r *sim.Record) {
	isNode := r.Host != nil && strings.HasPrefix(r.Host.Name(), "node-")
	switch {
	case !isNode:
	case r.Action == sim.ActionNote && strings.Contains(r.Text, "has a new leader node="+r.Host.Name()+" "):
		c.leader = r.Host
	case (r.Action == sim.ActionSend || r.Action == sim.ActionWrite) && r.Time >= measuredFrom:
		if second := r.Time.Truncate(time.Second); second != c.second {
			c.second = second
			clear(c.inSecond)
		}
		c.inSecond[r.Host] += r.Length
		if r.Host == c.leader {
			c.leaderPeak = max(c.leaderPeak, c.inSecond[r.Host])
		}
	}
}
