package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// manyKeys returns a node with more keys than KEYS examines in one step.
func manyKeys(t *testing.T) (*harness, int) {
	t.Helper()
	h := openHarness(t, testOptions())
	const keys = 6000
	var commands strings.Builder
	for i := range keys {
		commands.WriteString(request("SET", fmt.Sprintf("key%d", i), "v"))
	}
	h.send(0, commands.String())
	h.take(0)
	h.open(1)
	h.open(2)
	return h, keys
}

// finish runs the node until it has no background work.
func (h *harness) finish() (steps int) {
	for ; h.node.NextDeadline() <= h.clock.Now; steps++ {
		h.step(&DeadlineReached{})
	}
	return steps
}

func TestKEYSDoesNotBlockOtherClients(t *testing.T) {
	h, keys := manyKeys(t)
	h.send(1, request("ECHO", "before")+request("KEYS", "key*")+request("ECHO", "behind"))
	if got := h.take(1); got != "$6\r\nbefore\r\n" {
		t.Fatalf("got %.100q at once", got)
	}
	h.expect(2, "SET other v", "+OK\r\n")
	if steps := h.finish(); steps < 3 {
		t.Errorf("%d keys were examined in %d steps", keys, steps)
	}
	got := h.take(1)
	value, size, err := resp.ReadValue([]byte(got), resp.ReplyLimits{})
	if err != nil || len(value.Array) != keys || got[size:] != "$6\r\nbehind\r\n" {
		t.Fatalf("%d keys, then %.100q, %v", len(value.Array), got[size:], err)
	}
	seen := map[string]bool{}
	for _, key := range value.Array {
		seen[string(key.Str)] = true
	}
	if len(seen) != keys {
		t.Errorf("%d different keys", len(seen))
	}
}

func TestKEYSInATransactionIsAtomic(t *testing.T) {
	h, keys := manyKeys(t)
	h.send(1, request("MULTI")+request("KEYS", "*")+request("EXEC"))
	if got := h.take(1); !strings.HasPrefix(got, fmt.Sprintf("+OK\r\n+QUEUED\r\n*1\r\n*%d\r\n", keys)) {
		t.Errorf("%.100q", got)
	}
}

// The client disconnects or has turned replies off.
func TestAbandonedKEYSLeavesNoWork(t *testing.T) {
	h, _ := manyKeys(t)
	h.send(1, request("KEYS", "*"))
	h.step(&ClientClosed{Client: 1})
	h.send(2, request("CLIENT", "REPLY", "OFF")+request("KEYS", "*")+request("CLIENT", "REPLY", "ON"))
	h.finish()
	if got := h.take(2); got != "+OK\r\n" {
		t.Errorf("%.100q", got)
	}
	if h.node.NextDeadline() <= h.clock.Now || len(h.node.continued) > 0 {
		t.Error("the node still has work")
	}
}

// Pushes that arrive meanwhile follow the reply, and never split it.
func TestPushesDuringKEYS(t *testing.T) {
	h, keys := manyKeys(t)
	h.do(1, "HELLO 3")
	h.expect(1, "SUBSCRIBE news", ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
	h.send(1, request("KEYS", "*"))
	h.expect(2, "PUBLISH news x", ":1\r\n")
	h.finish()
	got := h.take(1)
	_, size, err := resp.ReadValue([]byte(got), resp.ReplyLimits{})
	if err != nil || !strings.HasPrefix(got, fmt.Sprintf("*%d\r\n", keys)) ||
		got[size:] != ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n" {
		t.Errorf("%.50q … %.100q, %v", got, got[size:], err)
	}
}

// While keys come and go and the tables grow, KEYS returns each key that exists throughout exactly
// once, and none that never existed while it ran.
func TestKEYSKeepsThePromiseOfSCAN(t *testing.T) {
	const lasting, perStep = 5000, 500
	h := standaloneHarness(t, standaloneOptions())
	h.send(0, request(append([]string{"MSET", "gone", "v"}, numberedWords("lasting", lasting, "v")...)...)+request("DEL", "gone"))
	h.send(1, request("KEYS", "*"))
	steps := 0
	for ; h.replies[1] == ""; steps++ {
		added := numberedWords(fmt.Sprint("new", steps, ":"), perStep, "v")
		deleted := numberedWords(fmt.Sprint("new", steps-2, ":"), perStep/2)
		h.send(0, request(append([]string{"MSET"}, added...)...)+request(append([]string{"DEL"}, deleted...)...))
	}
	listed := map[string]int{}
	for word := range strings.FieldsSeq(h.take(1)) {
		listed[word]++
	}
	for _, key := range numberedWords("lasting", lasting) {
		if listed[key] != 1 {
			t.Fatalf("%s is listed %d times", key, listed[key])
		}
	}
	if listed["gone"] > 0 || steps < 3 {
		t.Errorf("a deleted key is listed %d times, after %d steps", listed["gone"], steps)
	}
}

func TestClusterScanVisitsEveryNode(t *testing.T) {
	g := newTestGroup(t, 3)
	const keys = 60
	// follow sends a command to each node until one does not redirect it.
	follow := func(words string) (reply string) {
		for node := range g.nodes {
			if reply = g.do(node, words); !strings.HasPrefix(reply, "-MOVED") {
				break
			}
		}
		return reply
	}
	for i := range keys {
		follow(fmt.Sprintf("SET {%d}key%d v", i%7, i))
	}
	seen := 0
	for cursor, calls := "0", 0; (cursor != "0" || calls == 0) && calls < keys; calls++ {
		reply := follow("CLUSTERSCAN " + cursor + " COUNT 4")
		cursor, seen = strings.Fields(reply)[2], seen+strings.Count(reply, "}key")
	}
	if seen != keys {
		t.Errorf("the scan returned %d of %d keys", seen, keys)
	}
}

func TestScanInClusterModeSpansAFailoverAndAMigration(t *testing.T) {
	const count = 1500
	var pairs, scored strings.Builder
	for i := range count {
		fmt.Fprintf(&pairs, " {a}k%d v", i)
		fmt.Fprintf(&scored, " 1 {a}k%d", i)
	}
	for scan, fill := range map[string]string{
		"SCAN": "MSET" + pairs.String(), "HSCAN a": "HSET a" + pairs.String(),
		"SSCAN a": "SADD a" + pairs.String(), "ZSCAN a": "ZADD a" + scored.String(),
	} {
		g := newReplicatedGroup(t, everySecondSync)
		g.do(0, fill)
		seen, cursor := map[string]bool{}, "0"
		scanUntil := func(node, keys int) {
			for done := false; !done; done = cursor == "0" || len(seen) >= keys {
				lines := strings.Split(g.do(node, scan+" "+cursor+" COUNT 20"), "\r\n")
				cursor = lines[2]
				for _, line := range lines {
					if strings.HasPrefix(line, "{a}k") {
						seen[line] = true
					}
				}
			}
		}
		scanUntil(0, count/3)
		g.must(1, "READONLY", replyOK)
		g.expect(1, scan+" "+cursor, "-ERR invalid cursor\r\n")
		g.must(1, "CLUSTER FAILOVER", replyOK)
		g.awaitReply(1, "SET {a}probe 1", "OK")
		scanUntil(1, 2*count/3)
		g.must(1, migrateA+nodeName(2), replyOK)
		g.awaitReply(2, "SET {a}probe 1", "OK")
		scanUntil(2, count+1)
		if len(seen) != count {
			t.Errorf("%s has returned %d of %d", scan, len(seen), count)
		}
	}
}

func TestAnyMemberScansACompactCollectionWhole(t *testing.T) {
	var names, numbers, pairs strings.Builder
	for i := range 100 {
		fmt.Fprintf(&names, " member-%033d", i)
		fmt.Fprintf(&pairs, " %d member-%033d", i, i)
	}
	for i := range 500 {
		fmt.Fprintf(&numbers, " %d", 1_000_000_000+i)
	}
	for _, test := range []struct {
		fill, scan string
		words      int
	}{
		{"HSET a" + pairs.String(), "HSCAN a", 200},
		{"SADD a" + names.String(), "SSCAN a", 100},
		{"SADD a" + numbers.String(), "SSCAN a", 500},
		{"ZADD a" + pairs.String(), "ZSCAN a", 200},
	} {
		g := newReplicatedGroup(t, everySecondSync)
		g.do(0, test.fill)
		g.must(1, "READONLY", replyOK)
		g.awaitReply(1, "EXISTS a", ":1")
		whole := fmt.Sprintf("*2\r\n$1\r\n0\r\n*%d\r\n", test.words)
		for node := range 2 {
			for _, cursor := range []string{"0", "12345678901"} {
				if reply := g.do(node, test.scan+" "+cursor); !strings.HasPrefix(reply, whole) {
					t.Errorf("node %d: %s %s: %.40q", node, test.scan, cursor, reply)
				}
			}
		}
	}
}

func TestACollectionThatHasGrownOnAnotherPrimaryIsScannedInPages(t *testing.T) {
	var pairs strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&pairs, " %d member-%d", i, i)
	}
	for _, test := range []struct{ add, scan string }{{"HSET a", "HSCAN a 0"}, {"SADD a", "SSCAN a 0"}, {"ZADD a", "ZSCAN a 0"}} {
		g := newReplicatedGroup(t, everySecondSync)
		g.do(0, test.add+" 1 2")
		g.must(1, "CLUSTER FAILOVER", replyOK)
		g.awaitReply(1, "SET b 1", replyOK)
		g.do(1, test.add+pairs.String())
		g.must(1, "SET b 2", replyOK)
		g.must(0, "READONLY", replyOK)
		g.awaitReply(0, "GET b", "$1\r\n2")
		if reply := g.do(0, test.scan); !strings.HasPrefix(reply, "*2\r\n") || strings.HasPrefix(reply, "*2\r\n$1\r\n0\r\n") {
			t.Errorf("%s on the old primary: %.40q", test.scan, reply)
		}
	}
}

func TestScanSpansAHandover(t *testing.T) {
	const count = 1500
	var pairs, scored strings.Builder
	for i := range count {
		fmt.Fprintf(&pairs, " k%d v", i)
		fmt.Fprintf(&scored, " 1 k%d", i)
	}
	s := newSentinelShard(t)
	s.change(s.address(), fmt.Sprintf("MSET%[1]s, HSET h%[1]s, SADD s%[1]s, ZADD z%[2]s", &pairs, &scored), "+OK :")
	for _, scan := range []string{"SCAN", "HSCAN h", "SSCAN s", "ZSCAN z"} {
		seen, cursor := map[string]int{}, "0"
		next := func() {
			words := strings.Fields(s.address().ask(scan + " " + cursor + " COUNT 20 MATCH k*"))
			cursor = words[0]
			if _, err := strconv.ParseUint(cursor, 10, 53); err != nil {
				t.Fatalf("%s: %q", scan, words)
			}
			for _, word := range words[1:] {
				if word[0] == 'k' {
					seen[word]++
				}
			}
			s.nodes[s.primary].step(&ClientClosed{Client: s.lastClient})
			s.lastClient--
		}
		for len(seen) < count/2 {
			next()
		}
		s.connect(s.replica, ClientOpened{}).expect(scan+" "+cursor, "-ERR invalid cursor")
		s.handOverTo(s.replica)
		s.primary, s.replica = s.replica, s.primary
		for cursor != "0" {
			next()
		}
		for key, times := range seen {
			if times > 2 {
				t.Errorf("%s has returned %s %d times on two nodes", scan, key, times)
			}
		}
		if len(seen) != count {
			t.Errorf("%s has returned %d of %d", scan, len(seen), count)
		}
	}
}

func TestScanContinuesAfterSwap(t *testing.T) {
	h := standaloneHarness(t, standaloneOptions())
	h.fillDatabases()
	seen := 0
	for cursor := "0"; ; h.do(0, "SWAPDB 0 1") {
		reply, _, _ := new(resp.ValueParser).Next([]byte(h.do(0, "SCAN "+cursor+" COUNT 50")))
		seen += len(reply.Array[1].Array)
		if cursor = string(reply.Array[0].Str); cursor == "0" {
			break
		}
	}
	if seen != 400 {
		t.Errorf("the scan returned %d keys, but both databases have the same 400", seen)
	}
}
