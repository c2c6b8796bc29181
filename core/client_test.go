package core

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/settings"
)

func TestRepliesWaitForTheBootRecord(t *testing.T) {
	h := newHarness(t, testOptions())
	h.open(3)
	h.send(3, request("PING")+request("ECHO", "one"))
	h.send(3, request("ECHO", "two"))
	if got := h.take(3); got != "" {
		t.Fatalf("the node replied %q before its identity was durable", got)
	}
	if len(h.datagrams)+len(h.streams) != 0 {
		t.Fatal("the node sent to its peers before its identity was durable")
	}
	h.persist()
	if got, want := h.take(3), "+PONG\r\n$3\r\none\r\n$3\r\ntwo\r\n"; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestQuitWaitsForParkedReplies(t *testing.T) {
	h := newHarness(t, testOptions())
	h.open(0)
	h.send(0, request("PING")+request("QUIT")+request("PING"))
	if h.closed[0] {
		t.Fatal("closed before the replies were sent")
	}
	h.persist()
	if got, want := h.take(0), "+PONG\r\n+OK\r\n"; got != want || !h.closed[0] {
		t.Fatalf("got %q, closed %v", got, h.closed[0])
	}
}

func TestProtocolErrorIsAnsweredAndCloses(t *testing.T) {
	h := openHarness(t, testOptions())
	h.send(0, request("PING")+"*1\r\n+bad\r\n"+request("PING"))
	if got, want := h.take(0), "+PONG\r\n-ERR Protocol error: expected '$', got '+'\r\n"; got != want || !h.closed[0] {
		t.Fatalf("got %q, closed %v", got, h.closed[0])
	}
	if h.node.Counters().ProtocolErrors != 1 {
		t.Error("not counted")
	}
	h.send(0, request("PING")) // a driver may have read it before it closed the connection
	if got := h.take(0); got != "" {
		t.Errorf("answered a closed client %q", got)
	}
}

func TestQueryBufferOverrunCloses(t *testing.T) {
	options := testOptions()
	options.Limits.QueryBuffer, options.Limits.QueryBuffers = 1000, 1500
	h := openHarness(t, options)
	half := "*2\r\n$4\r\nECHO\r\n$2000\r\n"
	h.open(1)
	h.open(2)
	h.send(1, half+strings.Repeat("x", 900))
	if h.closed[1] {
		t.Fatal("closed although within its limit")
	}
	h.send(2, half+strings.Repeat("x", 500))
	h.send(2, strings.Repeat("x", 300))
	if !h.closed[2] {
		t.Fatal("the total limit was exceeded, but no client was closed")
	}
	h.send(1, strings.Repeat("x", 200))
	if !h.closed[1] {
		t.Fatal("a client exceeded its limit and is still open")
	}
	if got := h.node.Counters().QueryBufferOverruns; got != 2 {
		t.Errorf("counted %d", got)
	}
	h.expect(0, "PING", "+PONG\r\n")
}

func TestClientThatDoesNotReadIsHeld(t *testing.T) {
	options := testOptions()
	options.Limits.ReplyBurst = 100
	h := openHarness(t, options)
	h.send(0, strings.Repeat(request("ECHO", strings.Repeat("x", 40)), 5))
	if got := strings.Count(h.take(0), "xxxx\r\n"); got != 3 {
		t.Fatalf("%d replies in a burst of 100 bytes, want 3", got)
	}
	h.send(0, request("PING"))
	if got := h.take(0); got != "" {
		t.Fatalf("sent %q to a client that does not read", got)
	}
	h.step(&ClientDrained{Client: 0})
	if got := h.take(0); strings.Count(got, "xxxx\r\n") != 2 || !strings.HasSuffix(got, "+PONG\r\n") {
		t.Fatalf("after draining: %q", got)
	}
}

func TestAskingLastsForOneCommand(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "ASKING", "+OK\r\n")
	if !h.node.clients.ByID[0].Session.Asking {
		t.Fatal("ASKING did not set the flag")
	}
	h.expect(0, "GET k", "$-1\r\n")
	if h.node.clients.ByID[0].Session.Asking {
		t.Fatal("the ASKING flag outlived the next command")
	}
}

// Each client gets the same replies, however its input is split into batches and interleaved with
// other clients' input.
func TestBatchBoundariesDoNotMatter(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		const clients = 3
		var streams [clients]string
		for client := range streams {
			for range rapid.IntRange(0, 60).Draw(rt, "commands") {
				streams[client] += drawCommand(rt, client)
			}
		}
		options := testOptions()
		options.Limits.ReplyBurst = rapid.SampledFrom([]int{1, 60, 1 << 20}).Draw(rt, "burst")
		whole := openHarness(t, options)
		options.Random = testOptions().Random
		cut := openHarness(t, options)
		for client := range ClientID(clients) {
			whole.open(client + 1)
			whole.send(client+1, streams[client])
			whole.drainAll()
			cut.open(client + 1)
		}
		cut.sendInPieces(rt, streams[:])
		for client := range ClientID(clients) {
			if a, b := whole.take(client+1), cut.take(client+1); a != b {
				rt.Fatalf("client %d: whole %q, in pieces %q", client, a, b)
			}
		}
	})
}

// drawCommand draws a command on this client's own keys, so that clients can be interleaved freely.
func drawCommand(rt *rapid.T, client int) string {
	key := fmt.Sprintf("c%d-%d", client, rapid.IntRange(0, 2).Draw(rt, "key"))
	switch rapid.IntRange(0, 9).Draw(rt, "kind") {
	case 0:
		return request("SET", key, rapid.StringN(0, 100, -1).Draw(rt, "value"))
	case 1:
		return request("APPEND", key, "x")
	case 2:
		return "PING hello\r\n" // inline
	case 3:
		return request("HELLO", rapid.SampledFrom([]string{"2", "3", "4"}).Draw(rt, "protocol"), "SETNAME", "x")
	case 4:
		return "\r\n"
	case 5:
		return request("MGET", key, "other")
	case 6:
		return drawTransactional(rt, key)
	case 7:
		return drawListening(rt, key)
	case 8:
		mode := rapid.SampledFrom([]string{"ON", "OFF", "SKIP"}).Draw(rt, "mode")
		return request("CLIENT", rapid.SampledFrom([]string{"REPLY", "TRACKING", "CACHING"}).Draw(rt, "subcommand"), mode)
	}
	return request("GET", key)
}

func drawTransactional(rt *rapid.T, key string) string {
	verb := rapid.SampledFrom([]string{"MULTI", "EXEC", "EXEC", "DISCARD", "WATCH", "UNWATCH", "NOSUCH", "RESET", "ASKING"}).Draw(rt, "verb")
	if verb == "WATCH" {
		return request(verb, key)
	}
	return request(verb)
}

// drawListening draws a command on this client's own channel.
func drawListening(rt *rapid.T, channel string) string {
	switch verb := rapid.SampledFrom([]string{"SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "PUBLISH", "SPUBLISH"}).Draw(rt, "verb"); verb {
	case "PUBLISH", "SPUBLISH":
		return request(verb, channel, "message")
	default:
		return request(verb, channel)
	}
}

func (h *harness) sendInPieces(rt *rapid.T, streams []string) {
	for left := true; left; {
		left = false
		batch := &ClientBatch{}
		for client := range streams {
			for range rapid.IntRange(0, 2).Draw(rt, "inputs") {
				size := min(len(streams[client]), rapid.IntRange(0, 80).Draw(rt, "size"))
				batch.Inputs = append(batch.Inputs, ClientInput{Client: ClientID(client + 1), Bytes: []byte(streams[client][:size])})
				streams[client] = streams[client][size:]
			}
			left = left || streams[client] != ""
		}
		h.step(batch)
		if rapid.Bool().Draw(rt, "drain") || !left {
			h.drainAll()
		}
	}
}

// drainAll resumes held clients until none is left.
func (h *harness) drainAll() {
	for len(h.drains) > 0 {
		client := h.drains[0]
		h.drains = h.drains[1:]
		h.step(&ClientDrained{Client: client})
	}
}

// The cost per byte of a value that arrives in pieces must not grow with its size.
func BenchmarkLargeValueInPieces(b *testing.B) {
	for _, megabytes := range []int{1, 16, 64} {
		b.Run(fmt.Sprintf("%dMiB", megabytes), func(b *testing.B) {
			value := strings.Repeat("x", megabytes<<20)
			input := []byte(request("SET", "key", value))
			h := openHarness(b, testOptions())
			b.SetBytes(int64(len(input)))
			for range b.N {
				for rest := input; len(rest) > 0; {
					size := min(len(rest), 64<<10)
					h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: rest[:size]}}})
					rest = rest[size:]
				}
			}
		})
	}
}

func TestInternalClientIsNeitherKilledNorEvicted(t *testing.T) {
	h := openHarness(t, testOptions())
	h.step(&ClientOpened{Client: 1, Trusted: true})
	h.expect(0, "CLIENT KILL TYPE normal", ":0\r\n")
	h.send(1, "*2\r\n$4\r\nECHO\r\n$100\r\nunfinished")
	h.expect(0, "CONFIG SET maxmemory-clients 1", replyOK)
	h.expect(0, "PING", "+PONG\r\n")
	if h.closed[1] {
		t.Error("the internal client was closed")
	}
}

func TestKilledClientExecutesNothingMore(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.step(&ClientBatch{Inputs: []ClientInput{
		{Client: 0, Bytes: []byte(request("CLIENT", "KILL", "TYPE", "normal") + request("GET", "k"))},
		{Client: 1, Bytes: []byte(request("SET", "k", "v"))},
	}})
	if got := h.take(0); got != ":1\r\n$-1\r\n" || !h.closed[1] {
		t.Fatalf("got %q, closed %v", got, h.closed)
	}
}

func TestClosedClientLeavesNoState(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	for _, words := range []string{
		"HELLO 3", "SUBSCRIBE a b", "PSUBSCRIBE a*", "SSUBSCRIBE {s}1 {s}2", "WATCH k", "CLIENT TRACKING ON", "GET k", "MONITOR",
		"CLIENT TRACKING OFF", "CLIENT TRACKING ON BCAST PREFIX a", "MULTI", "PING", "CLIENT TRACKING ON",
	} {
		h.do(1, words)
	}
	h.step(&ClientClosed{Client: 1})
	clients, keys, items, prefixes := h.node.sessions.TrackingCounts()
	if h.node.sessions.Retained()+h.node.clients.Memory()+clients+keys+items+prefixes+h.node.sessions.Monitors() != 0 {
		t.Error("state is left over")
	}
	h.expect(0, "PUBSUB CHANNELS", "*0\r\n")
	h.expect(0, "PUBSUB NUMPAT", ":0\r\n")
	h.expect(0, "PUBSUB SHARDCHANNELS", "*0\r\n")
}

// A web page can make a browser send commands in a request body. None may run, however the request
// is split.
func TestHTTPIsNotExecuted(t *testing.T) {
	for _, request := range []string{
		"POST / HTTP/1.1\r\nContent-Type: text/plain\r\n\r\nSET k 1\r\n",
		"post / HTTP/1.1\r\n\r\nSET k 1\r\n",
		"PUT / HTTP/1.1\r\nHost: localhost:6379\r\n\r\nSET k 1\r\n",
		"GET /k HTTP/1.1\r\nHOST: localhost\r\n\r\nSET k 1\r\n",
		"PING\r\nPOST / HTTP/1.1\r\nSET k 1\r\n",
		"MULTI\r\nSET k 1\r\nPOST / HTTP/1.1\r\nEXEC\r\n",
		"SUBSCRIBE c\r\nPOST / HTTP/1.1\r\nUNSUBSCRIBE\r\nSET k 1\r\n",
		"CLIENT PAUSE 100\r\nPOST / HTTP/1.1\r\nSET k 1\r\n",
		"*2\r\n$4\r\nPOST\r\n$1\r\n/\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n1\r\n",
	} {
		for _, piece := range []int{1, 7, len(request)} {
			h := openHarness(t, testOptions())
			h.open(1)
			for rest := request; rest != "" && !h.closed[1]; {
				n := min(piece, len(rest))
				h.send(1, rest[:n])
				rest = rest[n:]
			}
			if !h.closed[1] || h.node.space.Len() != 0 {
				t.Errorf("%q in pieces of %d: closed %t, %d keys", request, piece, h.closed[1], h.node.space.Len())
			}
		}
	}
	h := openHarness(t, testOptions())
	h.send(0, "host:x\r\nPING\r\n")
	if got := h.take(0); !strings.HasSuffix(got, "+PONG\r\n") {
		t.Errorf("a word that only begins like a header: %q", got)
	}
}

func TestInlineCommandHasEscapes(t *testing.T) {
	openHarness(t, testOptions()).expectPart(0, `ECHO "two\nlines"`, bulkOf("two\nlines"))
}

func TestOutputClasses(t *testing.T) {
	h := openHarness(t, testOptions())
	for i, words := range []string{"PING", "SUBSCRIBE a", "MONITOR", "CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST"} {
		client := ClientID(i + 1)
		h.open(client)
		h.do(client, "HELLO 3")
		h.do(client, words)
		want := [...]settings.OutputClass{settings.NormalOutput, settings.PubSubOutput, settings.PubSubOutput,
			settings.NormalOutput, settings.PubSubOutput}[i]
		if got := h.node.OutputClass(client); got != want {
			t.Errorf("%s: class %d, want %d", words, got, want)
		}
	}
}
