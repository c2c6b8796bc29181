package record

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/simcommand"
	"github.com/ember-cluster/ember/internal/simfile"
	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

var nodes = flag.Int("nodes", 10, "the size at which TestLargeCluster runs its file")

const (
	largeFile = "large/thousand-nodes.sim"
	// The clients have begun by steadyFrom, and the zone fails at steadyUntil.
	steadyFrom, steadyUntil = 5 * time.Second, 6 * time.Second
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
	sent := traffic{steady: map[*sim.Host]int{}, inSecond: map[*sim.Host]int{}}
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
	total := 0
	for _, bytes := range sent.steady { //unordered: a sum
		total += bytes
	}
	if grown < growthBegins || sent.steadyLeader == nil || total == 0 {
		t.Fatalf("the run lacks a figure: the last slots moved at %v, and the nodes sent %d bytes", grown, total)
	}
	perSecond := func(bytes int) float64 { return float64(bytes) / 1000 / (steadyUntil - steadyFrom).Seconds() }
	t.Logf("%d events, %d failovers, %d migrations\n| %d | %.1f s | %.1f s | %.1f kB/s | %.1f kB/s | %d kB |",
		result.Events, result.Changes.Failovers, result.Changes.Migrations,
		*nodes, result.Service.LongestOutage.Seconds(), (grown - growthBegins).Seconds(),
		perSecond(total / *nodes), perSecond(sent.steady[sent.steadyLeader]), sent.leaderPeak/1000)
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
	// steady has each node's bytes from steadyFrom to steadyUntil, and inSecond those in the current second.
	steady, inSecond map[*sim.Host]int
	second           time.Duration
	// leader is raft's latest leader, and steadyLeader the one at steadyUntil.
	leader, steadyLeader *sim.Host
	// leaderPeak is the most that a leader has sent in one second since steadyFrom.
	leaderPeak int
}

func (c *traffic) observe(r *sim.Record) {
	isNode := r.Host != nil && strings.HasPrefix(r.Host.Name(), "node-")
	switch {
	case !isNode:
	case r.Action == sim.ActionNote && strings.Contains(r.Text, "has a new leader node="+r.Host.Name()+" "):
		c.leader = r.Host
	case (r.Action == sim.ActionSend || r.Action == sim.ActionWrite) && r.Time >= steadyFrom:
		if r.Time < steadyUntil {
			c.steady[r.Host] += r.Length
			c.steadyLeader = c.leader
		}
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
