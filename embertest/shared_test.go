//go:build unix

package embertest_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/embertest"
)

func TestSharedClusterOutlivesATest(t *testing.T) {
	shared, err := embertest.StartShared(embertest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	addr := shared.Addrs()[0]
	for _, want := range []string{"1", "2"} {
		t.Run(want, func(t *testing.T) {
			c := shared.Cluster(t)
			c.Restart(addr)
			expect(t, c, addr, want, "INCR n")
		})
	}
	if err := shared.Close(); err != nil {
		t.Error(err)
	}
	if conn, err := net.Dial("tcp", addr); err == nil {
		conn.Close()
		t.Error("the node listens after Close")
	}
	if _, err := embertest.StartShared(embertest.Options{Shards: -1}); err == nil {
		t.Error("StartShared accepts invalid options")
	}
}

// failedTest pretends to have failed, and keeps its log.
type failedTest struct {
	*testing.T
	log *string
}

func (failedTest) Failed() bool { return true }

func (f failedTest) Log(args ...any) { *f.log += fmt.Sprint(args...) }

func TestFailureAfterCrossSlotSuggestsStandalone(t *testing.T) {
	for _, second := range []string{"a", "b"} {
		log := ""
		t.Run(second, func(t *testing.T) {
			c := embertest.Start(failedTest{t, &log}, embertest.Options{})
			send(c.Dial, c.Addrs()[0], "MGET a "+second)
		})
		if strings.Contains(log, "Options.Standalone") != (second == "b") {
			t.Errorf("after MGET a %s the log is %q", second, log)
		}
	}
}
