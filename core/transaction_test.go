package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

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

// A long transaction prefetches its keys, also across changes of the database.
func TestLongTransactionRepliesLikeSingleCommands(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	single, queued := standaloneHarness(t, standaloneOptions()), standaloneHarness(t, standaloneOptions())
	const commands = 160 * longQueue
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
