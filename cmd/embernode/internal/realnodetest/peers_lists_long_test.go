//go:build unix

package realnodetest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestPeersNamesAreAccepted takes the names of all settings, commands, subcommands and categories
// from the peer itself, and uses each as its configuration and ACL files may.
func TestPeersNamesAreAccepted(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		r, _ := startServerIn(t, p.program, t.TempDir())
		_, c := startAndDial(t, t.TempDir(), "--standalone")
		names := wordsOf(t, r, "COMMAND", "LIST")
		for _, category := range wordsOf(t, r, "ACL", "CAT") {
			names = append(names, "@"+category)
		}
		parameters := wordsOf(t, r, "CONFIG", "GET", "*")
		if len(names) < 300 || len(parameters) < 300 {
			t.Fatalf("the peer lists only %d names and %d parameters", len(names), len(parameters)/2)
		}
		for _, name := range names {
			if got := c.Call("ACL", "SETUSER", "user", "reset", "+"+name, "-"+name); got != "OK" {
				t.Errorf("a rule with %s: %s", name, got)
			}
		}
		for pair := range slices.Chunk(parameters, 2) {
			name, value := pair[0], pair[1]
			if name == "replicaof" || name == "slaveof" {
				value = "no one" // CONFIG GET shows that as empty
			}
			for _, value := range append(choicesOf(r, name, value), value) {
				if _, err := config.FromDirectives([]config.Directive{{Name: name, Args: []string{value}}}); err != nil {
					t.Errorf("%s %q: %v", name, value, err)
				}
			}
		}
	})
}

// choicesOf returns the words that a peer allows for a parameter, which it lists in an error.
func choicesOf(peer *servertest.Client, name, current string) []string {
	// Only words are tried, because other parameters take any text.
	if current == "" || strings.Trim(current, "abcdefghijklmnopqrstuvwxyz-") != "" {
		return nil
	}
	_, list, _ := strings.Cut(peer.Call("CONFIG", "SET", name, "unknown"), "one of the following: ")
	return strings.Fields(strings.ReplaceAll(list, ",", ""))
}

// TestPeersIdempotentIDsAreLoaded checks that a node which has loaded an AOF still detects
// duplicates.
func TestPeersIdempotentIDsAreLoaded(t *testing.T) {
	forNewestRedis(t, func(t *testing.T, program string) {
		for _, preamble := range []string{"yes", "no"} {
			dir := t.TempDir()
			// Under everysec, the kill could lose acknowledged commands.
			r, server := startServerIn(t, program, dir, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble)
			callAll(t, r, "XGROUP CREATE s group 0 MKSTREAM", "XCFGSET s IDMP-DURATION 500")
			first := r.Call("XADD", "s", "IDMP", "shop", "first", "*", "n", "1")
			callAll(t, r, "XADD s IDMPAUTO shop * n 3", "BGREWRITEAOF")
			servertest.Await(t, "the AOF is rewritten", func() bool { return r.InfoField("persistence", "aof_rewrite_in_progress") == "0" })
			second := r.Call("XADD", "s", "IDMP", "shop", "second", "*", "n", "2")
			callAll(t, r, "XADD s IDMP shop first * n 1", "XADD s IDMPAUTO shop * n 3", "PING") // duplicates
			_ = server.Process.Kill()                                                           // Wait reports it
			_ = server.Wait()

			_, c := startAndDial(t, dir, "--cluster-init")
			c.Expect(first, "XADD", "s", "IDMP", "shop", "first", "*", "n", "1")
			c.Expect(second, "XADD", "s", "IDMP", "shop", "second", "*", "n", "2")
			c.Expect("3", "XLEN", "s")
			if info := c.Call("XINFO", "STREAM", "s"); !strings.Contains(info, "idmp-duration 500") {
				t.Errorf("preamble %s: the setting is lost: %s", preamble, info)
			}
		}
	})
}

// forNewestRedis runs a test with the newest Redis.
func forNewestRedis(t *testing.T, test func(t *testing.T, program string)) {
	program := filepath.Join(os.Getenv(peersVariable), "redis/bin/redis-server")
	longtest.External(t, program)
	t.Parallel()
	test(t, program)
}

// TestPeersPublishTheSameEvents compares the classes and channels that Redis 8 has added.
func TestPeersPublishTheSameEvents(t *testing.T) {
	forNewestRedis(t, func(t *testing.T, program string) {
		r, _ := startServerIn(t, program, t.TempDir())
		_, c := startAndDial(t, t.TempDir(), "--standalone")
		if got, want := eventsOf(t, c), eventsOf(t, r); got != want || strings.Count(want, "\n") < 100 {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	})
}

func eventsOf(t *testing.T, c *servertest.Client) string {
	subscriber := servertest.Dial(t, "127.0.0.1:"+c.InfoField("server", "tcp_port"))
	subscriber.Call("PSUBSCRIBE", "*")
	callAll(t, c, "CONFIG SET notify-keyspace-events EAnocSTIV",
		"HSET h a 1 b 2 c 3 d 4", "HINCRBY h a 1", "HEXPIRE h 1000 FIELDS 3 a b none", "HINCRBY h a 1", "HPERSIST h FIELDS 2 a c",
		"HDEL h c none c", "HSETEX h EX 1000 FIELDS 1 e 5", "HSETEX h PX 0 FIELDS 2 e 5 f 6", "HGETDEL h FIELDS 1 d",
		"HSETEX brief PX 0 FIELDS 1 a 1", "SET s 1", "SET s 2", "INCR s", "COPY h s REPLACE", "MSET s 1 t 2", "RENAME s t", "RENAME h t",
		"SADD set a", "SUNIONSTORE t set", "SUNIONSTORE t set", "ZUNIONSTORE t 1 set", "SORT set ALPHA STORE t", "SET t 1",
		"PUBLISH end end")
	var events strings.Builder
	for !strings.HasSuffix(events.String(), "end end\n") {
		reply, err := subscriber.Reply()
		if err != nil {
			t.Fatal(err)
		}
		events.WriteString(servertest.FormatReply(reply) + "\n")
	}
	return events.String()
}
