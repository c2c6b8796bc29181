package tools

import (
	"strings"
	"testing"
)

func TestStatusComparesMembers(t *testing.T) {
	c := newFakeCluster()
	c["a:1"].service = map[string]string{"maxmemory": "1", "timeout": "0", "users or passwords": "#hash", "not shown": "1"}
	c["c:1"].service = map[string]string{"maxmemory": "2", "timeout": "0", "users or passwords": "nopass"}
	got, text := c.status(t, "a:1")
	const want = "c:1 differs from the primary in maxmemory, users or passwords, so"
	if got != atRisk || !strings.Contains(text, want) || strings.Contains(text, "#hash") {
		t.Errorf("verdict %v:\n%s", got, text)
	}
}
