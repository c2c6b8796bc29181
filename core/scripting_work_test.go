package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/settings"
)

// TestExpensiveCommandsSuspendAScript runs few commands with short arguments and replies. Their
// work must still end the slice, so that the node keeps answering its peers.
func TestExpensiveCommandsSuspendAScript(t *testing.T) {
	h := dataHarness(t, settings.FsyncNever)
	h.expect(0, "SETRANGE {k} 1000000 v", ":1000001\r\n")
	h.send(0, eval("for i = 1, 20 do redis.call('bitcount', KEYS[1]) end return 1", "1", "{k}"))
	if !h.node.ScriptSuspended() {
		t.Fatal("the script counted 20 MB of bits in one step")
	}
	if got := h.runScript(0); got != ":1\r\n" {
		t.Errorf("the script returned %q", got)
	}
}
