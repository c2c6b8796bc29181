package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestMigrationRespectsMaxmemory(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, "--cluster-node-timeout", "15000")
	source, target := dial(t, nodes[0].address()), dial(t, nodes[1].address())
	for _, p := range nodes {
		p.awaitLog("msg=serving")
	}
	for i := range 180 {
		source.expect("OK", "SET", fmt.Sprint("{bar}", i), strings.Repeat("x", 100_000))
	}
	target.expect("OK", "CONFIG", "SET", "maxmemory", "12mb")
	source.expect("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5061", "5061", "NODE", nodeID(1).String())
	var job string
	await(t, "the migration ends", func() bool {
		job = source.call("CLUSTER", "GETSLOTMIGRATIONS")
		return strings.Contains(job, "state failed") || strings.Contains(job, "state success")
	})
	if !strings.Contains(job, "target's maxmemory") {
		t.Fatal(job)
	}
	target.expect("OK", "SET", "foo", "1")
	source.expect("OK", "SET", "bar", "1")
	source.expect("181", "DBSIZE")
}
