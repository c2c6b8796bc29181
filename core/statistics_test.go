package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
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
	if got := h.do(1, "CLIENT LIST ID 1"); !strings.Contains(got, fmt.Sprintf(" rbp=%d ", 7+1002)) ||
		!strings.Contains(got, " tot-cmds=6\n") {
		t.Errorf("CLIENT LIST: %q", got)
	}
}

// Unread output counts as the client's memory.
func TestUnreadOutputCountsAsClientMemory(t *testing.T) {
	options := testOptions()
	options.Queued = func(client ClientID) int { return int(client) * 100 << 20 }
	h := openHarness(t, options)
	h.open(1)
	if got := h.do(0, "CLIENT LIST ID 2"); !strings.Contains(got, " oll=1 omem=104857600 tot-mem=10485") ||
		!strings.Contains(got, " events=rw ") {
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
	if !strings.HasPrefix(links, "*4\r\n") || strings.Count(links, "$4\r\nfrom\r\n") != 2 ||
		strings.Contains(links, "create-time\r\n:0\r\n") {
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

func TestWaitsAreRecordedByCause(t *testing.T) {
	const wait = 300 * time.Millisecond
	write := func(g *testGroup) { g.expect(0, "SET a 1", "") }
	for cause, waitFor := range map[string]func(*testGroup){
		"replica": func(g *testGroup) {
			pass := g.hangDisks(1)
			write(g)
			pass(wait)
			g.nodes[1].persistData()
		},
		"disk": func(g *testGroup) {
			pass := g.hangDisks(0)
			write(g)
			pass(wait)
			g.nodes[0].persistData()
		},
		"pause": func(g *testGroup) {
			g.must(0, "CLIENT PAUSE 300 WRITE", replyOK)
			write(g)
			g.advance(wait)
		},
	} {
		t.Run(cause, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.prompt = true
			g.must(0, "CONFIG SET appendfsync always", replyOK)
			g.must(1, "CONFIG SET appendfsync always", replyOK)
			primary := g.nodes[0]
			primary.open(9)
			g.must(0, "CONFIG SET latency-monitor-threshold 100", replyOK)
			g.must(0, "CONFIG RESETSTAT", replyOK)
			waitFor(g)
			if g.settle(); primary.take(0) != replyOK {
				t.Fatal("the write still waits")
			}
			field := primary.infoField("ember_wait_" + cause)
			if !strings.HasPrefix(field, "count=1,usec=300000,") || !strings.Contains(field, "le_250000=0,le_1000000=1") {
				t.Errorf("the waits are %q", field)
			}
			if got := g.do(0, "LATENCY LATEST"); !strings.HasPrefix(got, "*1\r\n") || !strings.Contains(got, "wait-"+cause) {
				t.Errorf("LATENCY LATEST is %q", got)
			}
			for i, own := range []string{"disk", "replica"} {
				field := primary.infoField(fmt.Sprint("ember_member", i))
				charged := strings.Contains(field, "wait_usec=300000,")
				if !strings.Contains(field, g.nodes[i].node.ID().String()) || charged != (cause == own) {
					t.Errorf("member %d is %q", i, field)
				}
			}
		})
	}
}

// Each step tests the held command again, and holds it again.
func TestWaitThatIsTestedAgainIsOneWait(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	h := g.nodes[0]
	h.open(9)
	h.fillRandomly(slotKey(5), 1500)
	h.askForFile(2)
	g.expect(0, "CLUSTER FLUSHSLOT 5", "")
	for range 30 {
		g.advance(10 * time.Millisecond)
	}
	h.step(&ClientClosed{Client: 2})
	reply, field := h.take(0), h.infoField("ember_wait_snapshot")
	if reply != replyOK || !strings.HasPrefix(field, "count=1,usec=300000,") {
		t.Errorf("the reply is %q, and the waits are %q", reply, field)
	}
}

func TestOwnDelayIsNotChargedToAReplica(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.DelaySince = func(time.Duration) time.Duration { return 200 * time.Millisecond }
		return options
	})
	g.prompt = true
	g.must(1, "CONFIG SET appendfsync always", replyOK)
	primary := g.nodes[0]
	primary.open(9)
	g.must(0, "CONFIG RESETSTAT", replyOK)
	pass := g.hangDisks(1)
	g.expect(0, "SET a 1", "")
	pass(300 * time.Millisecond)
	g.nodes[1].persistData()
	g.settle()
	own, replica := primary.infoField("ember_wait_loop"), primary.infoField("ember_wait_replica")
	if !strings.Contains(own, "usec=200000,") || !strings.Contains(replica, "usec=100000,") {
		t.Errorf("the loop has %q, and the replica %q", own, replica)
	}
}

func TestHotKeysSurviveManyColdKeys(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expectPart(0, "HOTKEYS START METRICS 1 NET COUNT 1 DURATION 5", replyOK)
	for i := range 3000 {
		if h.inline(0, "GET "+strconv.Itoa(i)); i%100 == 0 {
			h.inline(0, "GET hot")
		}
	}
	h.advance(6 * time.Second)
	h.inline(0, "GET hot")
	h.expectPart(0, "HOTKEYS GET", "by-net-bytes\r\n*2\r\n$3\r\nhot\r\n:810\r\n")
	h.expectPart(0, "HOTKEYS RESET", replyOK)
}

func TestOffsetsReachOtherShards(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := testOptions()
		options.ShareOffsets = true
		return options
	})
	g.expect(0, "SET a 1", "+OK\r\n")
	g.advance(time.Second)
	g.advance(time.Second)
	offset := fmt.Sprintf("replication-offset\r\n:%d\r", g.nodes[0].node.Replication().Committed())
	if reply := g.do(2, "CLUSTER SHARDS"); strings.Count(reply, offset) != 2 {
		t.Errorf("want %q twice:\n%s", offset, reply)
	}
}
