package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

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
