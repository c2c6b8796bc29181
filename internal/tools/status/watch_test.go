package status

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/internal/tools/survey"
	"github.com/ember-cluster/ember/internal/tools/survey/surveytest"
)

func TestStatusWatchAsJSONOutlivesTheGivenNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := surveytest.New()
		c["b:1"].Exports = []survey.Export{{Slots: "100-199", Target: "aa", State: "snapshotting", Message: ""}}
		output, out := io.Pipe()
		go (&Command{JSON: true}).watch(t.Context(), out, []string{"a:1"}, c.Ask)
		lines := bufio.NewScanner(output)
		// next changes the cluster while watch waits in its write.
		next := func(fails string, parts ...string) {
			t.Helper()
			synctest.Wait()
			c.Fail(strings.Fields(fails)...)
			lines.Scan()
			for _, part := range parts {
				if !strings.Contains(lines.Text(), part) {
					t.Errorf("%s is not in %s", part, lines.Text())
				}
			}
			<-time.After(watchInterval)
		}
		defer output.Close()
		next("a", `{"time":"2000-01-01T00:00:00Z","state":"healthy","shards":[{"slots":"0-99","slot_count":100,"nodes":[{"id":"aa"`,
			`{"id":"cc","address":"c:1","zone":"west","role":"replica","voter":true,"state":"in sync","ready":true,`+
				`"lag":3,"keys":7,"used_memory":2048,"maxmemory":null}`,
			`"migrations":[{"slots":"100-199","from":"b:1","to":"a:1","progress":"snapshotting"}],"findings":[]}`)
		next("b c", `"state":"down"`, `"state":"failed","ready":false,"lag":null,"keys":null`, `{"severity":"problem","node":"aa","text":"`)
		next("", `"state":"unknown","shards":[],"migrations":[],"findings":[{"severity":"problem","text":"connection refused`)
	})
}
