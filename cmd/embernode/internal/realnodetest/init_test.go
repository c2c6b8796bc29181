package realnodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestInitFoundsAClusterOnlyOnce(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	for range 2 {
		subcommandOutput(t, "init", "--dir", dir)
	}
	for _, count := range []string{"1", "2"} {
		p, c := startAndDial(t, dir)
		p.AwaitLog("msg=serving")
		c.Expect(count, "INCR", "a")
		p.Kill()
	}
	_, stderr, _ := runOnce(t, "init", "--dir", dir)
	expectError(t, stderr, "already a node")
	if _, err := os.Stat(filepath.Join(dir, wal.FounderFile)); err == nil {
		t.Error("the directory would found another cluster")
	}

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	p := nodetest.Start(t, dir)
	c := servertest.Dial(t, p.Address())
	p.AwaitLog("this node has no slots")
	if reply := c.Call("GET", "a"); !strings.HasPrefix(reply, "CLUSTERDOWN") || strings.Contains(reply, "cluster-init") {
		t.Errorf("GET after the loss of the disk: %s", reply)
	}
}
