package core

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// blockingTemplates are commands that may block, and unblockingTemplates those that may end that.
// L, Z and S stand for a key of each type, V for a value. A command blocks on only one key and
// there are no transactions, because Redis 7.0 checks only the key that became ready, while 7.2
// executes the command again.
var (
	blockingTemplates = []string{
		"BLPOP L 0", "BLPOP L 0", "BRPOP L 0", "BLMOVE L L LEFT RIGHT 0", "BLMOVE L L RIGHT RIGHT 0", "BRPOPLPUSH L L 0", "BLMPOP 0 1 L LEFT COUNT 2",
		"BLMPOP 0 1 L RIGHT", "BZPOPMIN Z 0", "BZPOPMAX Z 0", "BZMPOP 0 1 Z MIN COUNT 2", "XREAD BLOCK 0 STREAMS S $", "XREAD BLOCK 0 COUNT 1 STREAMS S 1-1",
		"XREADGROUP GROUP g a BLOCK 0 STREAMS S >", "XREADGROUP GROUP g b BLOCK 0 COUNT 1 STREAMS S >",
	}
	unblockingTemplates = []string{
		"RPUSH L V", "RPUSH L V V V", "LPUSH L V V", "LMOVE L L LEFT LEFT", "RENAME L L", "COPY L L REPLACE", "LINSERT L BEFORE a V", "DEL L", "LTRIM L 1 0",
		"ZADD Z 1 V", "ZADD Z 1 V 2 V 3 V", "RENAME Z Z", "COPY Z Z REPLACE", "DEL Z", "ZREMRANGEBYRANK Z 0 -1",
		"XADD S 1-* f V", "XADD S 1-* f V", "DEL S", "XGROUP CREATE S g 0 MKSTREAM", "XGROUP CREATE S g $ MKSTREAM",
		"XTRIM S MAXLEN 0", "EXPIRE L 1000",
	}
	waitingWords = map[string]*rapid.Generator[string]{
		"L": rapid.SampledFrom([]string{"{t}1", "{t}2"}), "Z": rapid.SampledFrom([]string{"{t}3", "{t}4"}), "S": rapid.SampledFrom([]string{"{t}5", "{t}6"}),
		"V": rapid.SampledFrom([]string{"a", "b", "c", "12"}),
	}
)

// sameWaiting reports whether two replies match. Since Redis 7.2, a client blocked on a deleted
// group gets a different error.
func sameWaiting(node, redis string) bool {
	return sameReply(node, redis) || strings.HasPrefix(node, "-NOGROUP") && strings.HasPrefix(redis, "-UNBLOCKED")
}

// Some clients block while another writes to their keys. After each command the test compares the
// replies, and which clients are still blocked.
func TestBlockingMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	const clients, speaker = 4, 5
	draw := func(t *rapid.T, templates []string) []string {
		words := strings.Fields(rapid.SampledFrom(templates).Draw(t, "template"))
		for i, word := range words {
			if generator := waitingWords[word]; generator != nil {
				words[i] = generator.Draw(t, word)
			}
		}
		return words
	}
	rapid.Check(t, func(t *rapid.T) {
		r.reset(r.t)
		ids := map[int][2]string{}
		for client := 1; client <= speaker; client++ {
			node, redis := r.both(client, "CLIENT", "ID")
			ids[client] = [2]string{strings.Trim(node, ":\r\n"), strings.Trim(redis, ":\r\n")}
		}
		waiting := map[int]bool{}
		var sent []string
		// compare reads Redis's reply for each client to which the node has replied.
		compare := func() {
			for client := 1; client <= clients; client++ {
				node := r.node.received(client)
				if node == "" {
					continue
				}
				delete(waiting, client)
				if redis := r.readRedis(client, 1); !sameWaiting(node, redis) {
					t.Fatalf("client %d\n node %q\nredis %q\nbehind %q", client, node, redis, sent)
				}
			}
		}
		for range rapid.IntRange(1, 40).Draw(t, "commands") {
			if client := rapid.IntRange(1, clients).Draw(t, "client"); !waiting[client] && rapid.Bool().Draw(t, "block") {
				words := draw(t, blockingTemplates)
				sent = append(sent, fmt.Sprint(client, ": ", words))
				node, redis := r.both(client, words...)
				if waiting[client] = node == ""; !sameWaiting(node, redis) && node != "" {
					t.Fatalf("%q\n node %q\nredis %q\nbehind %q", words, node, redis, sent)
				}
				for tries := 0; waiting[client] && !strings.Contains(r.redisDo(speaker, "CLIENT", "LIST", "ID", ids[client][1]), "flags=b"); tries++ {
					if tries == 1000 {
						t.Fatalf("%q: Redis does not block, after %q", words, sent)
					}
				}
				compare()
				continue
			}
			words := draw(t, unblockingTemplates)
			sent = append(sent, fmt.Sprint("speaker: ", words))
			node, redis := r.both(speaker, words...)
			if !sameWaiting(node, redis) {
				t.Fatalf("%q\n node %q\nredis %q\nbehind %q", words, node, redis, sent)
			}
			compare()
		}
		// The remaining clients must be blocked on both servers.
		for client := 1; client <= clients; client++ {
			if !waiting[client] {
				continue
			}
			node, redis := r.node.do(speaker, "CLIENT UNBLOCK "+ids[client][0]+" ERROR"), r.redisDo(speaker, "CLIENT", "UNBLOCK", ids[client][1], "ERROR")
			if node != redis {
				t.Fatalf("client %d is blocked: node %q, redis %q, after %q", client, node, redis, sent)
			}
			compare()
		}
		for _, key := range []string{"{t}1", "{t}2", "{t}3", "{t}4", "{t}5", "{t}6"} {
			for _, words := range []string{"TYPE ", "DEBUG DIGEST-VALUE "} {
				if node, redis := r.both(speaker, strings.Fields(words+key)...); node != redis {
					t.Fatalf("%s%s\n node %q\nredis %q\nbehind %q", words, key, node, redis, sent)
				}
			}
		}
	})
}
