package core

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// tells fails the test unless the news have lines with these words, in this order, and returns those behind them.
func tells(t *testing.T, news []string, wanted ...string) []string {
	t.Helper()
	rest := news
	for _, words := range wanted {
		i := slices.IndexFunc(rest, func(line string) bool {
			for word := range strings.FieldsSeq(words) {
				if !strings.Contains(line, word) {
					return false
				}
			}
			return true
		})
		if i < 0 {
			t.Fatalf("nothing is told of %q, in this place of:\n%s", words, strings.Join(news, "\n"))
		}
		rest = rest[i+1:]
	}
	return rest
}

// A member that falls silent is suspected, then it has failed, and with it the slots that it serves; it comes back.
func TestNewsOfAMemberThatFails(t *testing.T) {
	g := newTestGroup(t, 3)
	witness, silent := g.nodes[0], g.nodes[2].node.ID().String()
	witness.news = nil
	g.mute[2] = true
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	tells(t, witness.news,
		"suspected node="+silent+" address=127.0.0.1:7003@17003 slots=10922-16383",
		"failed node="+silent,
		"fail slots_of_failed_nodes=10922-16383 such_as="+silent)
	witness.news = nil
	delete(g.mute, 2)
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	tells(t, witness.news, "back node="+silent, "ok after=")
	tells(t, g.nodes[2].news, "new leader node=", "no leads voters=", "new leader node=")
	if lines := len(witness.news); lines > 6 {
		t.Errorf("%d lines about one node:\n%s", lines, strings.Join(witness.news, "\n"))
	}
}

// A start is no time without a leader, whatever the clock says.
func TestNewsAtTheStart(t *testing.T) {
	h := newTestGroup(t, 3).nodes[0]
	var records [][]byte
	for _, record := range h.records {
		records = append(records, []byte(record))
	}
	node, err := New(testOptions(), Recovered{Position: h.base + uint64(len(records)), Records: records})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, effect := range node.Step(Clock{Now: time.Hour, Wall: wallStart}, &Start{}) {
		if effect.Kind == Log {
			lines = append(lines, effect.News.String())
		}
	}
	if len(node.State().Nodes()) != 3 || len(lines) != 0 {
		t.Errorf("a node of %d begins with %q", len(node.State().Nodes()), lines)
	}
}

// Who comes, moves and goes is told by every member, once.
func TestNewsOfMembership(t *testing.T) {
	n := newNetwork(t, 3)
	n.run(time.Second)
	for i := 1; i < 3; i++ {
		n.nodes[i].send(0, request("CLUSTER", "MEET", "10.0.0.1", "7000"))
		n.run(3 * time.Second)
	}
	newest := n.nodes[2].node.ID().String()
	tells(t, n.nodes[0].news, "joined node="+newest+" address=10.0.0.3:7000@17000")
	tells(t, n.nodes[1].news, "this joined cluster= nodes=2", "joined node="+newest)
	tells(t, n.nodes[2].news, "this joined cluster= nodes=3")

	n.nodes[2].send(0, request("CONFIG", "SET", "cluster-announce-hostname", "c.example"))
	n.run(3 * time.Second)
	tells(t, n.nodes[0].news, "moved node="+newest+" from=10.0.0.3:7000@17000 to=10.0.0.3:7000@17000,c.example")

	n.nodes[0].send(0, request("CLUSTER", "FORGET", newest))
	n.run(5 * time.Second)
	tells(t, n.nodes[1].news, "forgotten node="+newest)
	tells(t, n.nodes[2].news, "this node no member cluster=")
	for i, h := range n.nodes {
		lines := slices.Clone(h.news)
		slices.Sort(lines)
		if once := slices.Compact(slices.Clone(lines)); len(once) != len(lines) {
			t.Errorf("node %d tells something twice:\n%s", i, strings.Join(lines, "\n"))
		}
	}
}

func TestNewsOfTheDisk(t *testing.T) {
	h := openHarness(t, testOptions())
	tells(t, h.news, "Cluster state changed: ok")
	h.news = nil
	h.send(0, request("CLUSTER", "BUMPEPOCH"))
	if deadline := h.node.NextDeadline(); deadline > h.clock.Now+slowDisk {
		t.Errorf("the node looks again at %v, it is %v", deadline, h.clock.Now)
	}
	h.clock.Now += slowDisk
	h.step(&DeadlineReached{})
	h.clock.Now += slowDisk
	h.step(&DeadlineReached{})
	h.persist()
	h.send(0, request("CLUSTER", "BUMPEPOCH"))
	h.step(&LogFailed{Reason: "No space left on device"})
	h.clock.Now += time.Minute
	h.step(&DeadlineReached{})
	if rest := tells(t, h.news, "slow waiting=1s", "caught up took=2s", `failed error="No space left on device"`); len(rest) > 0 || len(h.news) != 3 {
		t.Errorf("more than that is told:\n%s", strings.Join(h.news, "\n"))
	}
}

// A node whose driver has not asked for news emits none of these effects.
func TestNewsAreOptional(t *testing.T) {
	options := testOptions()
	options.News = false
	h := openHarness(t, options)
	h.step(&LogFailed{Reason: "No space left on device"})
	if len(h.news) > 0 || h.node.at.LogDeadline() != Never {
		t.Errorf("%q", h.news)
	}
}

// slowDisk is how long a record may take before that is told.
const slowDisk = time.Second
