package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// rate returns instantaneous_ops_per_sec.
func rate(h *harness) (perSecond int) {
	h.t.Helper()
	_, text, _ := strings.Cut(h.do(1, "INFO stats"), "instantaneous_ops_per_sec:")
	if _, err := fmt.Sscan(text, &perSecond); err != nil {
		h.t.Fatal(err)
	}
	return perSecond
}

// The rate covers only the recent past: after steady work, after a burst that follows an idle hour,
// and after silence.
func TestInstantaneousRates(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	work := func(d time.Duration, perStep int) {
		for end := h.clock.Now + d; h.clock.Now < end; {
			h.clock.Now += 10 * time.Millisecond
			h.send(0, strings.Repeat("PING\r\n", perStep))
			h.take(0)
		}
	}
	near := func(when string, want int) {
		t.Helper()
		if got := rate(h); got < want*9/10 || got > want*11/10+5 {
			t.Errorf("%s: %d commands a second, want %d", when, got, want)
		}
	}
	near("before anything", 0)
	work(10*time.Second, 10)
	near("steady work", 1000)
	h.clock.Now += time.Hour
	near("after an idle hour", 0)
	work(800*time.Millisecond, 10)
	near("in a burst behind it", 500)
	work(10*time.Second, 1)
	near("less work", 100)
}

// A client's input and output count for the client and for the node, even while a reply is parked.
func TestTrafficIsCounted(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.do(1, "CONFIG RESETSTAT")
	// the reply to RESETSTAT is sent after the reset
	in, out := len(request("INFO", "stats")), len("+OK\r\n")
	// one is refused
	for _, input := range []string{"SET key " + strings.Repeat("v", 1000), "GET key", "DEL key", "MGET a b\r\nPING"} {
		h.send(0, input+"\r\n")
		in, out = in+len(input)+2, out+len(h.take(0))
	}
	stats := h.do(1, "INFO stats")
	for _, want := range []string{
		fmt.Sprintf("total_net_input_bytes:%d\r\n", in), fmt.Sprintf("total_net_output_bytes:%d\r\n", out),
		"total_commands_processed:5\r\n", "total_reads_processed:5\r\n", "total_writes_processed:5\r\n",
	} {
		if !strings.Contains(stats, want) {
			t.Errorf("%q is not in %q", want, stats)
		}
	}
	if got := h.do(1, "INFO persistence"); !strings.Contains(got, "rdb_changes_since_last_save:2\r\n") {
		t.Errorf("after a key was created and deleted: %q", got)
	}
	if got := h.do(1, "CLIENT LIST ID 1"); !strings.Contains(got, fmt.Sprintf(" rbp=%d ", 7+1002)) || !strings.Contains(got, " tot-cmds=6\n") {
		t.Errorf("CLIENT LIST: %q", got)
	}
}

// Unread output counts as the client's memory.
func TestUnreadOutputCountsAsClientMemory(t *testing.T) {
	options := testOptions()
	options.Queued = func(client ClientID) int { return int(client) * 100 << 20 }
	h := openHarness(t, options)
	h.open(1)
	if got := h.do(0, "CLIENT LIST ID 2"); !strings.Contains(got, " oll=1 omem=104857600 tot-mem=10485") || !strings.Contains(got, " events=rw ") {
		t.Errorf("CLIENT LIST: %q", got)
	}
	memory := h.do(0, "INFO memory")
	for _, name := range []string{"mem_clients_normal:", "used_memory:", "used_memory_peak:"} {
		_, text, _ := strings.Cut(memory, "\n"+name)
		var bytes int
		if fmt.Sscan(text, &bytes); bytes < 100<<20 {
			t.Errorf("%s%d", name, bytes)
		}
	}
	if strings.Contains(memory, ":-") {
		t.Errorf("something is negative: %q", memory)
	}
}

// Members that communicate show a link in each direction, however long ago the last stream was
// closed. Their messages are counted by Redis's types.
func TestLinksAndMessagesOfAQuietCluster(t *testing.T) {
	g := newTestGroup(t, 3)
	for range 600 {
		g.advance(100 * time.Millisecond)
	}
	links := g.do(0, "CLUSTER LINKS")
	if !strings.HasPrefix(links, "*4\r\n") || strings.Count(links, "$4\r\nfrom\r\n") != 2 || strings.Contains(links, "create-time\r\n:0\r\n") {
		t.Errorf("CLUSTER LINKS: %q", links)
	}
	if got := g.do(0, "INFO clients"); !strings.Contains(got, "cluster_connections:4\r\n") {
		t.Errorf("INFO clients: %q", got)
	}
	g.mute[2] = true
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	if got := g.do(0, "CLUSTER LINKS"); !strings.HasPrefix(got, "*2\r\n") {
		t.Errorf("with a member that has failed: %q", got)
	}
	info := g.do(0, "CLUSTER INFO")
	var sums [2]int
	for i, direction := range []string{"sent", "received"} {
		for _, name := range []string{"ping", "pong", "consensus"} {
			var count int
			_, text, _ := strings.Cut(info, "cluster_stats_messages_"+name+"_"+direction+":")
			if fmt.Sscan(text, &count); count == 0 {
				t.Errorf("no %s is %s in %q", name, direction, info)
			}
		}
		_, text, _ := strings.Cut(info, "cluster_stats_messages_"+direction+":")
		fmt.Sscan(text, &sums[i])
	}
	bus := &g.nodes[0].node.counters.Bus
	if most := int(bus.DatagramsSent + bus.FramesSent); sums[0] == 0 || sums[0] != most {
		t.Errorf("%d messages sent by type, %d by transport", sums[0], most)
	}
}
