package main

import (
	"strings"
	"testing"
)

// The large message is three times the size of the queue of a bus stream.
func TestLargePublishReachesEveryNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, "--cluster-node-timeout", "15000")
	var subscribers []*client
	for _, p := range nodes {
		c := dial(t, p.address())
		c.expect("OK", "CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
		c.call("SUBSCRIBE", "news")
		subscribers = append(subscribers, c)
	}
	messages := []string{"first", strings.Repeat("0123456789ab", 2<<20), "second", strings.Repeat("x", 1<<20), "last"}
	publisher := dial(t, nodes[0].address())
	for _, message := range messages {
		publisher.expect("1", "PUBLISH", "news", message)
	}
	for i, c := range subscribers {
		for _, message := range messages {
			if got := c.text(); got != "message news "+message {
				t.Fatalf("node %d: got %d bytes, %.30q, want %.30q", i, len(got), got, message)
			}
		}
	}
}
