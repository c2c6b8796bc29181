package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/script"
)

// A configuration change in a transaction is validated as if the earlier ones were applied, and the
// reply is complete once all are committed. redis-cli --cluster fix moves a lost node's slot this
// way.
func TestTransactionOfProposalsIsAnsweredWhole(t *testing.T) {
	h := newHarness(t, testOptions())
	h.persist()
	h.open(0)
	h.send(0, request("CLUSTER", "ADDSLOTS", "1", "2"))
	h.persist()
	h.take(0)
	h.send(0, request("MULTI")+request("CLUSTER", "DELSLOTS", "1")+request("CLUSTER", "ADDSLOTS", "1")+request("PING")+
		request("CLUSTER", "ADDSLOTS", "2")+request("CLUSTER", "DELSLOTS", "1")+request("EXEC")+request("PING"))
	if got, want := h.take(0), "+OK\r\n"+strings.Repeat("+QUEUED\r\n", 5)+"*5\r\n"; got != want {
		t.Fatalf("before the commit: %q, want %q", got, want)
	}
	h.persist()
	if got, want := h.take(0), "+OK\r\n+OK\r\n+PONG\r\n-ERR Slot 2 is already busy\r\n+OK\r\n+PONG\r\n"; got != want {
		t.Fatalf("after the commit: %q, want %q", got, want)
	}
	if owned := h.node.Owned(); owned.String() != "2" {
		t.Errorf("owned slots %v", owned.String())
	}
}

func TestMutedProposalIsNotAnswered(t *testing.T) {
	h := newHarness(t, testOptions())
	h.persist()
	h.open(0)
	h.send(0, request("CLIENT", "REPLY", "OFF")+request("CLUSTER", "ADDSLOTS", "1")+request("CLIENT", "REPLY", "ON"))
	h.persist()
	if got := h.take(0); got != "+OK\r\n" {
		t.Fatalf("got %q", got)
	}
}

// EXEC is routed by all of its keys, under the cluster's state at that moment.
func TestTransactionsAreRoutedAtExec(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	h.open(1)
	for _, c := range []struct{ words, want string }{
		{"MULTI", "+OK\r\n"},
		{"GET foo", "-MOVED 12182 127.0.0.1:7002\r\n"},
		{"GET bar", "+QUEUED\r\n"},
		{"EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n"},
		{"WATCH foo", "-MOVED 12182 127.0.0.1:7002\r\n"},
		{"WATCH bar", "+OK\r\n"},
		{"MULTI", "+OK\r\n"},
		{"GET bar", "+QUEUED\r\n"},
	} {
		h.expect(0, c.words, c.want)
	}
	h.expect(1, "CONFIG SET cluster-require-full-coverage yes", replyOK) // slot 0 has no owner
	h.expect(0, "EXEC", "-CLUSTERDOWN The cluster is down\r\n")
	h.expect(0, "EXEC", "-ERR EXEC without MULTI\r\n")
}

func TestAskingLastsForATransaction(t *testing.T) {
	h := openHarness(t, testOptions())
	for _, words := range []string{"ASKING", "MULTI", "GET k"} {
		h.do(0, words)
		if !h.node.clients.ByID[0].Session.Asking {
			t.Fatalf("%s cleared the ASKING flag", words)
		}
	}
	h.do(0, "EXEC")
	if h.node.clients.ByID[0].Session.Asking {
		t.Fatal("the ASKING flag outlived the transaction")
	}
	for _, words := range []string{"MULTI", "ASKING", "EXEC"} {
		h.do(0, words)
	}
	if h.node.clients.ByID[0].Session.Asking {
		t.Fatal("ASKING inside a transaction applies to the command after it")
	}
}

func TestQueueBeyondTheLimitCloses(t *testing.T) {
	options := testOptions()
	options.Limits.QueryBuffer, options.Limits.QueryBuffers = 4000, 8000
	for _, c := range []struct{ begin, repeat string }{
		{"MULTI", "SET k value"},
		{"PING", "WATCH key-%d"},
		{"HELLO 3", "SUBSCRIBE channel-%d"},
		{"HELLO 3", "PSUBSCRIBE channel-%d"},
		{"HELLO 3", "SSUBSCRIBE channel-%d"},
		{"HELLO 3", "CLIENT TRACKING ON BCAST PREFIX %d:"},
	} {
		h := openHarness(t, options)
		options.Random = testOptions().Random
		h.open(1)
		h.do(1, c.begin)
		for i := 0; i < 1000 && !h.closed[1]; i++ {
			h.do(1, strings.ReplaceAll(c.repeat, "%d", fmt.Sprint(i)))
		}
		if !h.closed[1] || h.node.Counters().QueryBufferOverruns != 1 {
			t.Errorf("endless %s: no client was closed", c.repeat)
		}
		if h.node.clients.Memory() != 0 || h.node.sessions.Retained() != 0 {
			t.Errorf("%s: the closed client left state over", c.repeat)
		}
	}
}

// model is the specification of optimistic transactions: a transaction happens atomically at its
// EXEC, if no key that it watches has been written since.
type model struct {
	values   map[string]int
	versions map[string]int
}

type modelClient struct {
	open    bool
	queue   []string // keys to be incremented
	watched map[string]int
}

func (m *model) increment(key string) int {
	m.values[key]++
	m.versions[key]++
	return m.values[key]
}

// do executes one command of a client and returns its reply.
func (m *model) do(c *modelClient, verb, key string) string {
	switch verb {
	case "INCR":
		if c.open {
			c.queue = append(c.queue, key)
			return "+QUEUED\r\n"
		}
		return fmt.Sprintf(":%d\r\n", m.increment(key))
	case "WATCH":
		if c.open {
			return "-ERR WATCH inside MULTI is not allowed\r\n"
		}
		if _, watched := c.watched[key]; !watched {
			c.watched[key] = m.versions[key]
		}
		return "+OK\r\n"
	case "MULTI":
		if c.open {
			return "-ERR MULTI calls can not be nested\r\n"
		}
		c.open = true
		return "+OK\r\n"
	case "DISCARD":
		if !c.open {
			return "-ERR DISCARD without MULTI\r\n"
		}
		*c = modelClient{watched: map[string]int{}}
		return "+OK\r\n"
	}
	return m.exec(c)
}

func (m *model) exec(c *modelClient) string {
	if !c.open {
		return "-ERR EXEC without MULTI\r\n"
	}
	done := *c
	*c = modelClient{watched: map[string]int{}}
	for key, version := range done.watched {
		if m.versions[key] != version {
			return "*-1\r\n"
		}
	}
	reply := fmt.Sprintf("*%d\r\n", len(done.queue))
	for _, key := range done.queue {
		reply += fmt.Sprintf(":%d\r\n", m.increment(key))
	}
	return reply
}

func TestTransactionsAreOptimisticAndAtomic(t *testing.T) {
	t.Parallel()
	verbs := []string{"INCR", "INCR", "INCR", "WATCH", "MULTI", "EXEC", "DISCARD"}
	rapid.Check(t, func(rt *rapid.T) {
		h := openHarness(t, testOptions())
		m := &model{values: map[string]int{}, versions: map[string]int{}}
		clients := make([]modelClient, 3)
		for i := range clients {
			clients[i].watched = map[string]int{}
			h.open(ClientID(i + 1))
		}
		for range rapid.IntRange(1, 60).Draw(rt, "batches") {
			batch := &ClientBatch{}
			want := make([]string, len(clients))
			for range rapid.IntRange(1, 5).Draw(rt, "commands") {
				client := rapid.IntRange(0, len(clients)-1).Draw(rt, "client")
				verb, key := rapid.SampledFrom(verbs).Draw(rt, "verb"), rapid.SampledFrom([]string{"{t}a", "{t}b"}).Draw(rt, "key")
				words := []string{verb}
				if slices.Contains([]string{"INCR", "WATCH"}, verb) {
					words = append(words, key)
				}
				batch.Inputs = append(batch.Inputs, ClientInput{Client: ClientID(client + 1), Bytes: []byte(request(words...))})
				want[client] += m.do(&clients[client], verb, key)
			}
			h.step(batch)
			for client := range clients {
				if got := h.take(ClientID(client + 1)); got != want[client] {
					rt.Fatalf("client %d: got %q, want %q", client, got, want[client])
				}
			}
		}
	})
}

func TestExpiryOfAWatchedKeyAbortsATransaction(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "SET k v PX 1000", "+OK\r\n")
	h.expect(0, "WATCH k", "+OK\r\n")
	h.expect(0, "MULTI", "+OK\r\n")
	h.expect(0, "PING", "+QUEUED\r\n")
	h.clock.Wall += 1001 // nothing deletes the key before EXEC
	h.expect(0, "EXEC", "*-1\r\n")
}

// A long transaction prefetches its keys, also across changes of the database.
func TestLongTransactionRepliesLikeSingleCommands(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	single, queued := standaloneHarness(t, standaloneOptions()), standaloneHarness(t, standaloneOptions())
	const commands = 20 * longQueue
	want := fmt.Sprintf("*%d\r\n", commands)
	queued.do(0, "MULTI")
	for range commands {
		line := fmt.Sprintf([...]string{"INCR k%d", "INCR k%d", "GET k%d", "DEL k%d", "MOVE k%d 1"}[r.IntN(5)], r.IntN(20))
		if r.IntN(40) == 0 {
			line = [...]string{"SELECT 0", "SELECT 1", "SWAPDB 0 1", "FLUSHDB"}[r.IntN(4)]
		}
		want += single.do(0, line)
		queued.do(0, line)
	}
	if got := queued.do(0, "EXEC"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The next client has the ID of the one that is gone, and must get none of its replies or pushes.
func TestTransactionRunsWholeAfterItsClientHasDisconnected(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	h.expect(2, "SUBSCRIBE other", "*3\r\n$9\r\nsubscribe\r\n$5\r\nother\r\n:1\r\n")
	self := strings.Trim(h.do(1, "CLIENT ID"), ":\r\n")
	const source = "return(redis.call('incr','{k}second'))"
	commands := request("MULTI") + request("INCR", "{k}first") + eval(counting)
	for _, words := range []string{
		"SUBSCRIBE own", "CLIENT TRACKING ON BCAST", "CLIENT KILL ID " + self + " SKIPME no", "CLUSTER BUMPEPOCH",
		"SCRIPT LOAD " + source, "EVALSHA " + script.Digest(source) + " 0", "PUBLISH own news", "PUBLISH other news", "EXEC",
	} {
		commands += request(strings.Fields(words)...)
	}
	h.send(1, commands)
	h.take(1)
	h.step(&ClientClosed{Client: 1})
	h.open(1)
	h.send(1, request("MGET", "{k}first", "{k}second"))
	if got := h.runScript(1); got != "*2\r\n$1\r\n1\r\n$1\r\n1\r\n" || h.closed[1] {
		t.Errorf("the next client got %q, closed: %t", got, h.closed[1])
	}
	if got := h.take(2); !strings.HasSuffix(got, "news\r\n") {
		t.Errorf("the subscriber got %q", got)
	}
	if err := h.node.Check(); err != nil {
		t.Error(err)
	}
}

func TestTransactionInClusterModeFindsItsScriptOrRunsNothing(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	transaction := request("MULTI") + request("INCR", "a") + request(strings.Fields(runSeven)...) + request("EXEC")
	expect := func(node int, when, want string) {
		t.Helper()
		g.nodes[node].send(0, transaction)
		if g.settle(); !strings.Contains(g.nodes[node].take(0), want) {
			t.Errorf("%s, the transaction has not returned %q", when, want)
		}
	}
	g.do(0, "SCRIPT LOAD return(7)")
	g.must(1, "CLUSTER FAILOVER", replyOK)
	g.awaitReply(1, "SET a 0", "OK")
	expect(1, "after a handover", "*2\r\n:1\r\n:7\r\n")
	g.must(1, migrateA+nodeName(2), replyOK)
	g.awaitReply(2, "SET a 0", "OK")
	expect(2, "after a migration", "-EXECABORT Transaction discarded because of: NOSCRIPT")
	g.expect(2, "GET a", "$1\r\n0\r\n")
}

func TestMissingScriptAbortsOnlyATransactionWithAnotherWrite(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	for other, want := range map[string]string{
		"EXISTS a": "*2\r\n-NOSCRIPT", runSeven: "*2\r\n-NOSCRIPT",
		"INCR a": "-EXECABORT", "EVAL return(1) 0": "-EXECABORT", "PUBLISH news 1": "-EXECABORT", "ACL SETUSER app": "-EXECABORT",
	} {
		g.must(0, "MULTI", replyOK)
		g.do(0, runSeven)
		g.do(0, other)
		if got := g.do(0, "EXEC"); !strings.HasPrefix(got, want) {
			t.Errorf("with %s, EXEC returned %q", other, got)
		}
	}
}
