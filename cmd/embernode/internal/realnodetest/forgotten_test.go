package realnodetest

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A lost primary is given up and forgotten. Its directory turns up again with the last copy of its
// keys, which an operator then brings back into the cluster.
func TestForgottenNodeSavesItsKeys(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	c, lost, key := servertest.Dial(t, nodes[0].Address()), nodes[2], keyOf(t, 2, 3)
	servertest.Dial(t, lost.Address()).Expect("OK", "SET", key, "last copy")
	lost.Kill()
	servertest.Await(t, "the node is flagged", func() bool { return flags(c, 2) == "master,fail" })
	for _, command := range [][]string{
		{"CLUSTER", "DELSLOTSRANGE", "10922", "16383"}, {"CLUSTER", "ADDSLOTSRANGE", "10922", "16383"},
		{"CLUSTER", "FORGET", nodetest.NodeID(2).String()},
	} {
		servertest.Await(t, fmt.Sprint(command, " succeeds"), func() bool { return c.Call(command...) == "OK" })
	}

	back := nodetest.Start(t, lost.Dir, "--port", fmt.Sprint(lost.Port), "--seed-peers", nodes[0].Address())
	back.AwaitLog("this primary deletes keys")
	files, _ := filepath.Glob(filepath.Join(lost.Dir, "discarded-*.rdb"))
	if len(files) != 1 {
		t.Fatalf("the saved files are %v:\n%s", files, back.Log)
	}
	back.AwaitLog(files[0])

	subcommandFails(t, "has no key in the slots 0-99", "restore-cluster", "--slots", "0-99", "--flush", files[0], nodes[0].Address())
	subcommandOutput(t, "restore-cluster", "--slots", "10922-16383", files[0], nodes[0].Address())
	c.Expect("last copy", "GET", key)
}
