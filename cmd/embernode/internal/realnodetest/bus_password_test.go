package realnodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestNodeGetsTheKeysOnlyWithThePassword(t *testing.T) {
	t.Parallel()
	first, primary := startAndDial(t, t.TempDir(), "--standalone", "--bind", "0.0.0.0")
	primary.Expect("OK", "SET", "note", "private")
	if status, _, _ := runOnce(t, "status", first.Address()); !strings.Contains(status, "is unprotected") {
		t.Errorf("status does not name the bus:\n%s", status)
	}
	primary.Expect("OK", "CONFIG", "SET", "requirepass", "secret")
	if info := primary.Call("INFO", "stats"); !strings.Contains(info, "cluster_bus_protection:password") {
		t.Errorf("INFO: %s", info)
	}

	second := nodetest.Start(t, t.TempDir(), "--standalone", "--seed-peers", fmt.Sprintf("%s@%d", first.Address(), first.BusPort))
	first.AwaitLog("none of this node's passwords")
	second.AwaitLog("requires a password")
	replica := servertest.Dial(t, second.Address())
	hasKey := func() bool { return replica.Call("GET", "note") == "private" }
	if hasKey() {
		t.Fatal("a node without the password has the key")
	}
	replica.Expect("OK", "CONFIG", "SET", "requirepass", "secret")
	second.AwaitLog("msg=serving")
	replica = servertest.Dial(t, second.Address()) // a node that joins closes its clients
	replica.Expect("OK", "AUTH", "secret")
	servertest.Await(t, "the replica has the key", hasKey)
}
