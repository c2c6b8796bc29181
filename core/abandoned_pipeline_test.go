package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

// openBehindAFullQueue returns a node whose writes wait for the disk.
func openBehindAFullQueue(t *testing.T, options Options) *harness {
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
			slow, options := &slowClients{}, alwaysSync()
			options.Observer = slow
			options.StepBudget = 150 * time.Millisecond
			options.Elapsed = func() time.Duration { return slow.elapsed }
			h := openBehindAFullQueue(t, options)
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
			if !Inspect(h.node).InputWaits(1) {
				t.Fatal("the client is not stalled")
			}
			h.tick(after)
			h.open(2)
			h.send(2, "SET key newer\r\n")
			h.persistData()
			if h.replies[1] == "" && slices.Contains(h.drains, 1) {
				t.Error("the driver waits for a reset before the client has a reply")
			}
			settle(h)
			return h
		}
		t.Run(name+"/the client has given up", func(t *testing.T) {
			h := endStall(t, time.Second)
			node := Inspect(h.node)
			if h.take(1) != replyOK || !slices.Contains(h.drains, 1) || !node.InputWaits(1) || node.ResetWait(1) < 250*time.Millisecond {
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

// longWrite is enough input for the driver to stop reading.
var longWrite = request("SET", "key", strings.Repeat("x", 40_000))

// stallPipeline stalls a pipeline of client 1 behind a full queue, and then lets the disk catch up.
func stallPipeline(h *harness, length time.Duration) {
	h.send(1, "SET key first\r\n")
	h.send(1, longWrite)
	h.tick(length)
	h.persistData()
}

// The rest of the pipeline may be in the kernel. The commit may take longer than the stall did.
func TestProbeAwaitsItsReplyAlthoughTheBufferIsEmpty(t *testing.T) {
	h := openBehindAFullQueue(t, alwaysSync())
	stallPipeline(h, time.Second)
	h.tick(time.Minute)
	if !Inspect(h.node).InputWaits(1) || len(h.drains) > 0 || !h.node.Blocked(1) {
		t.Fatal("the client does not wait for its reply")
	}
	h.persistData()
	if got := Inspect(h.node).ResetWait(1); !slices.Contains(h.drains, 1) || got != 250*time.Millisecond {
		t.Errorf("the node asks for the drains %v, after %v", h.drains, got)
	}
}

// A bulk load on a slow disk would otherwise lose a quarter of its speed.
func TestProbeIsShortIfTheStallRepeats(t *testing.T) {
	const ms = time.Millisecond
	for name, second := range map[string]struct{ gap, stall, want time.Duration }{
		"it repeats":        {0, 640 * ms, 20 * ms},
		"it is much longer": {0, 800 * ms, 200 * ms},
		"it is much later":  {time.Second, 320 * ms, 80 * ms},
	} {
		h := openBehindAFullQueue(t, alwaysSync())
		stallPipeline(h, 320*ms)
		h.persistData()
		h.drainAll()
		h.tick(second.gap)
		h.send(0, request("SET", "filler", strings.Repeat("x", 2<<20)))
		stallPipeline(h, second.stall)
		if wait, drains := Inspect(h.node).ResetWait(1), slices.Contains(h.drains, 1); wait != second.want || drains {
			t.Errorf("%s: the wait for a reset is %v, and it has begun without a reply: %t", name, wait, drains)
		}
	}
}

// The end of the input leaves open whether the client has given up or has only sent all of a bulk load.
func TestProbeJudgesInputThatEndsWhileRepliesWait(t *testing.T) {
	for name, test := range map[string]struct {
		endsAfter time.Duration
		// verdict is what the driver reports if the node asks for a drain.
		verdict Event
		want    string
	}{
		"it ends early":             {99 * time.Millisecond, &ClientClosed{Client: 1}, "last"},
		"it ends late":              {time.Second, &ClientDrained{Client: 1}, "last"},
		"it ends late, and is gone": {time.Second, &ClientClosed{Client: 1}, "first"},
	} {
		options := alwaysSync()
		options.Limits.ParkedReplies = 1
		h := openHarness(t, options)
		h.open(1)
		h.send(1, "SET key first\r\n")
		h.send(1, longWrite+"SET key last\r\n")
		h.tick(test.endsAfter)
		h.step(&ClientInputEnded{Client: 1})
		h.tick(time.Second)
		h.persistData()
		if slices.Contains(h.drains, 1) {
			h.step(test.verdict)
		}
		for range 3 {
			h.persistData()
		}
		if got := h.do(0, "GET key"); !strings.HasSuffix(got, test.want+"\r\n") {
			t.Errorf("%s: the key has %.30q, want %s", name, got, test.want)
		}
	}
}

// A stall goes on while its cause changes, here from the disk to CLIENT PAUSE and back.
func TestStallOutlastsItsCause(t *testing.T) {
	h := openBehindAFullQueue(t, alwaysSync())
	h.send(1, "SET key abandoned\r\n")
	h.tick(time.Second)
	h.open(2)
	h.send(2, "CLIENT PAUSE 10 WRITE\r\n")
	h.advance(10 * time.Millisecond)
	h.step(&ClientInputEnded{Client: 1})
	h.persistData()
	h.persistData()
	if got := h.do(2, "EXISTS key"); got != replyOK+":0\r\n" {
		t.Errorf("the other client gets %q", got)
	}
}

// The input may have stayed unread for most of the stall.
func TestProbeFollowsAStallThatEndsInClientPause(t *testing.T) {
	h := openBehindAFullQueue(t, alwaysSync())
	h.send(1, "SET key first\r\n")
	h.send(1, longWrite)
	h.tick(time.Second)
	h.open(2)
	h.send(2, "CLIENT PAUSE 10 WRITE\r\n")
	h.persistData()
	h.advance(10 * time.Millisecond)
	if Inspect(h.node).ResetWait(1) == 0 {
		t.Error("the client does not wait for a probe")
	}
}

// Each write of this pipeline waits only briefly for eviction, but together they wait for long.
func TestProbeJudgesInputThatEndsInARowOfShortStalls(t *testing.T) {
	const writes = 30
	var smallKeys, pipeline strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&smallKeys, "SET small%d value EX 1000\r\n", i)
	}
	for i := range writes {
		fmt.Fprintf(&pipeline, "SETRANGE large%d 30000 x\r\n", i)
	}
	for name, test := range map[string]struct {
		endsAfter time.Duration
		// verdict is what the driver reports if the node asks for a probe.
		verdict Event
		runsAll bool
	}{
		"it ends early":             {90 * time.Millisecond, &ClientClosed{Client: 1}, true},
		"it ends late":              {150 * time.Millisecond, &ClientDrained{Client: 1}, true},
		"it ends late, and is gone": {150 * time.Millisecond, &ClientClosed{Client: 1}, false},
	} {
		h := openHarness(t, testOptions())
		h.send(0, smallKeys.String())
		h.take(0)
		h.expect(0, fmt.Sprint("CONFIG SET maxmemory-policy volatile-random maxmemory ", h.node.memory.Used()), replyOK)
		h.open(1)
		h.send(1, pipeline.String())
		ran := func() int { return strings.Count(h.replies[1], ":") }
		before := ran()
		for range test.endsAfter / (10 * time.Millisecond) {
			h.advance(10 * time.Millisecond)
		}
		atEnd := ran()
		if atEnd == before || atEnd == writes {
			t.Fatalf("%s: %d writes ran at once, and %d until the input ends", name, before, atEnd)
		}
		h.step(&ClientInputEnded{Client: 1})
		if slices.Contains(h.drains, 1) && Inspect(h.node).ResetWait(1) > 0 {
			h.step(test.verdict)
		}
		for range writes {
			h.advance(10 * time.Millisecond)
		}
		want := atEnd
		if test.runsAll {
			want = writes
		}
		if ran() != want {
			t.Errorf("%s: %d writes have run, want %d", name, ran(), want)
		}
	}
}

// Large replies interrupt the stalls, and the input ends while one of them drains.
func TestShortStallsAddUpAcrossDrains(t *testing.T) {
	h := openBehindAFullQueue(t, dataOptions(settings.FsyncEverySecond))
	h.send(1, strings.Repeat("SETRANGE large 0 x\r\nGET filler\r\n", 3))
	h.tick(60 * time.Millisecond)
	h.persistData()
	h.send(0, request("SET", "filler", strings.Repeat("y", 2<<20)))
	h.drainAll()
	h.tick(60 * time.Millisecond)
	h.persistData()
	if !slices.Contains(h.drains, 1) || Inspect(h.node).ResetWait(1) != 0 {
		t.Fatalf("the node asks for the drains %v, and not for a plain one", h.drains)
	}
	h.drains = nil
	h.step(&ClientInputEnded{Client: 1})
	if wait := Inspect(h.node).ResetWait(1); !slices.Contains(h.drains, 1) || wait != 30*time.Millisecond {
		t.Errorf("the node asks for the drains %v, after %v", h.drains, wait)
	}
}
