package realnodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestMigrationRespectsMaxmemory(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 2)
	source, target := servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[1].Address())
	for _, p := range nodes {
		p.AwaitLog("msg=serving")
	}
	for i := range 180 {
		source.Expect("OK", "SET", fmt.Sprint("{bar}", i), strings.Repeat("x", 100_000))
	}
	target.Expect("OK", "CONFIG", "SET", "maxmemory", "12mb")
	source.Expect("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5061", "5061", "NODE", nodetest.NodeID(1).String())
	var job string
	servertest.Await(t, "the migration ends", func() bool {
		job = source.Call("CLUSTER", "GETSLOTMIGRATIONS")
		return strings.Contains(job, "state failed") || strings.Contains(job, "state success")
	})
	if !strings.Contains(job, "target's maxmemory") {
		t.Fatal(job)
	}
	target.Expect("OK", "SET", "foo", "1")
	source.Expect("OK", "SET", "bar", "1")
	source.Expect("181", "DBSIZE")
}
