package core

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// openBehindAFullQueue returns a node whose writes wait for the disk. A script of client 1 uses up a step.
func openBehindAFullQueue(t *testing.T) *harness {
	slow, options := &slowClients{}, alwaysSync()
	options.Observer = slow
	options.StepBudget = 150 * time.Millisecond
	options.Elapsed = func() time.Duration { return slow.elapsed }
	options.Limits.Unpersisted = 1 << 20
	h := openHarness(t, options)
	h.send(0, request("SET", "filler", strings.Repeat("x", 2<<20)))
	h.open(1)
	return h
}

// Client 1 sends a pipeline during a stall, and client 2 then writes the same key. The driver has
// stopped reading from client 1, so only a reply can show whether it has given up.
func TestBufferedPipelineAwaitsAProbeAfterAStall(t *testing.T) {
	const length = 10
	old := strings.Repeat("x", 10_000)
	pipeline := strings.Repeat(request("SET", "key", old), length)
	for name, stall := range map[string]func(*testing.T) *harness{
		"the disk is behind, and each write uses up a step": func(t *testing.T) *harness {
			h := openBehindAFullQueue(t)
			h.send(1, request("EVAL", "return redis.call('set', KEYS[1], 1)", "1", "key"))
			return h
		},
		"its replies wait for the disk": func(t *testing.T) *harness {
			options := alwaysSync()
			options.Limits.ParkedReplies = 1
			h := openHarness(t, options)
			h.open(1)
			h.send(1, request("EVAL", "return redis.call('set', KEYS[1], 1)", "1", "key"))
			return h
		},
	} {
		settle := func(h *harness) {
			for range 10 * length {
				h.persistData()
				h.advance(100 * time.Millisecond)
			}
		}
		endStall := func(t *testing.T, after time.Duration) *harness {
			h := stall(t)
			h.send(1, pipeline)
			if node := Inspect(h.node); !node.InputWaits(1) || node.AwaitsTurn(1) {
				t.Fatal("the client is not stalled")
			}
			h.tick(after)
			h.open(2)
			h.send(2, "SET key newer\r\n")
			h.persistData()
			if h.replies[1] == "" && (slices.Contains(h.drains, 1) || (after > 100*time.Millisecond && Inspect(h.node).AwaitsTurn(1))) {
				t.Error("the driver learns that the stall is over before the client has a reply")
			}
			settle(h)
			return h
		}
		t.Run(name+"/the client has given up", func(t *testing.T) {
			h := endStall(t, time.Second)
			node := Inspect(h.node)
			if h.take(1) != replyOK || !slices.Contains(h.drains, 1) || !node.InputWaits(1) || !node.AwaitsTurn(1) {
				t.Error("the client does not wait for a probe with one reply")
			}
			h.step(&ClientClosed{Client: 1})
			if got := h.do(2, "GET key"); got != replyOK+"$5\r\nnewer\r\n" {
				t.Errorf("the newer client gets %.30q", got)
			}
		})
		t.Run(name+"/the client is still there", func(t *testing.T) {
			h := endStall(t, time.Second)
			h.drainAll()
			settle(h)
			if got := h.take(1); got != strings.Repeat(replyOK, length+1) {
				t.Errorf("the client gets %q", got)
			}
		})
		t.Run(name+"/a short stall needs no probe", func(t *testing.T) {
			if got := endStall(t, 99*time.Millisecond).take(1); got != strings.Repeat(replyOK, length+1) {
				t.Errorf("the client gets %q", got)
			}
		})
	}
}

// An export holds only the writes to a large value, so the newer write to another key runs during the stall.
func TestOnlyTheStalledCommandRunsAfterAStallOfSomeKeys(t *testing.T) {
	h := openHarness(t, testOptions())
	fields := []string{"HSET", "large"}
	for i := range 50_000 {
		fields = append(fields, strconv.Itoa(i), strings.Repeat("x", 100))
	}
	h.send(0, request(fields...))
	h.take(0)
	h.askForFile(3)
	h.open(1)
	h.send(1, "HSET large 0 changed\r\n")
	h.send(1, strings.Repeat(request("SET", "key", strings.Repeat("x", 10_000)), 10))
	h.expect(0, "SET key newer", replyOK)
	h.tick(time.Second)
	if h.replies[1] != "" {
		t.Fatal("the client is not stalled")
	}
	for i := 0; i < 10_000 && h.replies[1] == ""; i++ {
		h.step(&ClientDrained{Client: 3})
		h.advance(time.Millisecond)
	}
	if got := h.take(1); got != ":0\r\n" || !slices.Contains(h.drains, 1) {
		t.Errorf("the client gets %q, and the node asks for the drains %v", got, h.drains)
	}
	h.expect(0, "GET key", "$5\r\nnewer\r\n")
	h.step(&ClientDrained{Client: 1})
	if got := h.take(1); got != strings.Repeat(replyOK, 10) {
		t.Errorf("after the probe, the client gets %q", got)
	}
}

// If the driver read on, it could find an end of the input that the client had sent before the stall.
func TestInputStaysPausedDuringAProbeWithLittleLeft(t *testing.T) {
	h := openBehindAFullQueue(t)
	h.send(1, "SET key first\r\n")
	h.send(1, request("EVAL", "return 1", "0", strings.Repeat("x", 40_000))+"SET key last\r\n")
	h.tick(time.Second)
	h.persistData()
	if !h.node.clients.Get(1).Out.AwaitsProbeReply() {
		t.Fatal("the client does not wait for a probe")
	}
	if node := Inspect(h.node); !node.InputWaits(1) || node.AwaitsTurn(1) {
		t.Error("the client is not stalled while its replies wait")
	}
}
