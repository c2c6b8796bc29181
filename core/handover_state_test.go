package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/script"
)

// These tests cover the state that a client of the primary port relies on across a handover.

var runSeven = "EVALSHA " + script.Digest("return(7)") + " 0"

func TestScriptsFollowThePrimary(t *testing.T) {
	s := newSentinelShard(t)
	s.connect(s.primary, ClientOpened{}).ask("SCRIPT LOAD return(7)")
	s.handOverTo(s.replica)
	s.connect(s.replica, ClientOpened{PrimaryPort: true}).expect(runSeven, ":7")
}

// The successor lacks the old primary's message here, and runs a script when the client arrives.
func TestClientBringsTheScriptsOfItsTransaction(t *testing.T) {
	for _, test := range []struct{ before, after, want string }{
		{"MULTI, PING, " + runSeven, "EXEC", "+PONG :7"},
		{"SCRIPT EXISTS " + script.Digest("return(7)"), "MULTI, " + runSeven + ", EXEC", "+OK +QUEUED :7"},
	} {
		s := newSentinelShard(t)
		s.connect(s.primary, ClientOpened{}).ask("SCRIPT LOAD return(7)")
		c := s.address()
		c.ask(test.before)
		s.handOverTo(s.replica)
		busy := s.connect(s.replica, ClientOpened{})
		busy.expect("SCRIPT FLUSH", "+OK")
		busy.h.send(busy.id, eval(counting))
		c = s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()})
		early := c.ask(test.after)
		s.runUntil("the script has ended", func() bool { return !busy.h.node.ScriptSuspended() })
		s.run(50 * time.Millisecond)
		if got := strings.TrimSpace(early + " " + c.ask("")); got != test.want {
			t.Errorf("%s, and after the handover %s: got %q", test.before, test.after, got)
		}
	}
}

func TestTransactionWithAMissingScriptRunsNothing(t *testing.T) {
	s := newSentinelShard(t)
	c := s.address()
	c.expectAmong("MULTI, INCR n, "+runSeven+", EVAL return(7) 0, EXEC, EXISTS n", "-EXECABORT", "NOSCRIPT", " :0")
	c.expectAmong("MULTI, SCRIPT LOAD return(7), "+strings.ToUpper(runSeven)+", EXEC", ":7")
	c.expectAmong("SCRIPT FLUSH, MULTI, EVAL return(7) 0, "+runSeven+", EXEC", ":7 :7")
}

func TestTransactionThatTheSuccessorForbidsIsClosed(t *testing.T) {
	s := newSentinelShard(t)
	s.connect(s.replica, ClientOpened{}).expect("ACL SETUSER default -incr", "+OK")
	c := s.address()
	c.ask("MULTI, DECR a, INCR b")
	s.handOverTo(s.replica)
	if !s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()}).closed() {
		t.Error("EXEC would run half of the transaction")
	}
}

func TestClientIDOfAnEarlierPrimaryNamesNoClient(t *testing.T) {
	s := newSentinelShard(t)
	id := strings.TrimPrefix(s.address().ask("CLIENT ID"), ":")
	s.handOverTo(s.replica)
	for range 5 {
		s.connect(s.replica, ClientOpened{PrimaryPort: true}).expect("CLIENT KILL ID "+id+" SKIPME no", ":0")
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
