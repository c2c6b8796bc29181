package core

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/settings"
)

// The node limits the pushes queued after a parked reply. The driver limits what has been sent, and
// the node counts those overruns.
func TestSubscriberWithParkedReplyIsClosed(t *testing.T) {
	options := testOptions()
	options.Limits.ParkedReplies, options.Limits.ParkedPushes = 100, 1000
	h := openHarness(t, options)
	h.open(1)
	h.open(2)
	for _, client := range []ClientID{1, 2} {
		h.do(client, "HELLO 3")
		h.do(client, "SUBSCRIBE news")
	}
	h.send(1, request("CLUSTER", "DELSLOTS", "5"))
	for range 20 {
		h.do(0, "PUBLISH news "+strings.Repeat("x", 80))
	}
	if !h.closed[1] || h.closed[2] || h.node.Counters().OutputOverruns != 1 {
		t.Fatalf("closed: %v", h.closed)
	}
	h.expect(0, "PUBLISH news x", ":1\r\n")
	h.step(&ClientClosed{Client: 2, Overrun: true})
	if got := h.do(0, "INFO stats"); !strings.Contains(got, "client_output_buffer_limit_disconnections:2\r\n") {
		t.Errorf("INFO: %q", got)
	}
}

func TestOutputClasses(t *testing.T) {
	h := openHarness(t, testOptions())
	for i, words := range []string{"PING", "SUBSCRIBE a", "MONITOR", "CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST"} {
		client := ClientID(i + 1)
		h.open(client)
		h.do(client, "HELLO 3")
		h.do(client, words)
		want := [...]settings.OutputClass{settings.NormalOutput, settings.PubSubOutput, settings.PubSubOutput, settings.NormalOutput, settings.PubSubOutput}[i]
		if got := h.node.OutputClass(client); got != want {
			t.Errorf("%s: class %d, want %d", words, got, want)
		}
	}
}

// A step sends at most clients.MaxFanOut pushes, plus those of one command. The remaining commands
// run in the next step.
func TestFanOutIsSpreadOverSteps(t *testing.T) {
	h := openHarness(t, testOptions())
	const subscribers = 300
	for client := range ClientID(subscribers) {
		h.open(client + 1)
		h.do(client+1, "SUBSCRIBE news")
	}
	h.send(0, strings.Repeat(request("PUBLISH", "news", "x"), 100)+request("PING"))
	first := strings.Count(h.replies[0], ":300\r\n")
	if first*subscribers < clients.MaxFanOut || first*subscribers > clients.MaxFanOut+subscribers {
		t.Fatalf("%d messages in one Step", first*subscribers)
	}
	steps := 0
	for ; h.node.NextDeadline() <= h.clock.Now; steps++ {
		h.step(&DeadlineReached{})
	}
	if got := h.take(0); got != strings.Repeat(":300\r\n", 100)+"+PONG\r\n" || steps != 2 {
		t.Fatalf("after %d more Steps: %d replies", steps, strings.Count(got, ":300"))
	}
	if got := strings.Count(h.take(7), "message"); got != 100 {
		t.Fatalf("a subscriber got %d messages", got)
	}
}
