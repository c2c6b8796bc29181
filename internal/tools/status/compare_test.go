package status

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/tools/survey/surveytest"
)

func TestStatusComparesMembers(t *testing.T) {
	c := surveytest.New()
	c["a:1"].Service = map[string]string{"maxmemory": "1", "timeout": "0", "users or passwords": "#hash", "not shown": "1"}
	c["c:1"].Service = map[string]string{"maxmemory": "2", "timeout": "0", "users or passwords": "nopass"}
	got, text := statusOf(t, c, "a:1")
	const want = "c:1 differs from the primary in maxmemory, users or passwords, so"
	if got != atRisk || !strings.Contains(text, want) || strings.Contains(text, "#hash") {
		t.Errorf("verdict %v:\n%s", got, text)
	}
}
