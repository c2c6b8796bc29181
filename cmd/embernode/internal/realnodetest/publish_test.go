package realnodetest

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The large message is three times the size of the queue of a bus stream.
func TestLargePublishReachesEveryNode(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 3)
	var subscribers []*servertest.Client
	for _, p := range nodes {
		c := servertest.Dial(t, p.Address())
		c.Expect("OK", "CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
		c.Call("SUBSCRIBE", "news")
		subscribers = append(subscribers, c)
	}
	messages := []string{"first", strings.Repeat("0123456789ab", 2<<20), "second", strings.Repeat("x", 1<<20), "last"}
	publisher := servertest.Dial(t, nodes[0].Address())
	for _, message := range messages {
		publisher.Expect("1", "PUBLISH", "news", message)
	}
	for i, c := range subscribers {
		for _, message := range messages {
			if got := c.Text(); got != "message news "+message {
				t.Fatalf("node %d: got %d bytes, %.30q, want %.30q", i, len(got), got, message)
			}
		}
	}
}
