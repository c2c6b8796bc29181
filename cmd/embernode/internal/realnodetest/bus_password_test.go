//go:build unix

package realnodetest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestNodeGetsTheKeysOnlyWithThePassword(t *testing.T) {
	t.Parallel()
	first, primary := startAndDial(t, t.TempDir(), "--standalone", "--bind", "0.0.0.0", "--protected-mode", "no")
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

// A host that knows the cluster ID and a node ID can pose as a member. A dump has the cluster ID.
func TestRestrictedUserDoesNotLearnTheClusterID(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "SET", "note", "private")
	c.Expect("OK", "ACL", "SETUSER", "backup", "on", ">backup", "+cluster|nodes", "+replconf", "+sync")
	dump := func(login ...string) string {
		path := filepath.Join(t.TempDir(), "dump.rdb")
		if _, progress, status := runOnce(t, slices.Concat([]string{"cli", "-p", portOf(p), "--rdb", path}, login)...); status != 0 {
			t.Fatal(progress)
		}
		return string(readFile(t, path))
	}
	text := regexp.MustCompile(`ember-cluster.([0-9a-f]{32})`).FindStringSubmatch(dump())
	if text == nil {
		t.Fatal("the administrator's dump names no cluster")
	}
	id, _ := wire.ParseClusterID(text[1])

	backup := t.TempDir()
	subcommandOutput(t, "backup-cluster", "-p", portOf(p), "--user", "backup", "-a", "backup", backup)
	info, manifest := c.Call("INFO", "everything"), string(readFile(t, filepath.Join(backup, "manifest.json")))
	if public := id.Public().String(); !strings.Contains(info, public) || !strings.Contains(manifest, public) {
		t.Errorf("INFO or the manifest lacks the public ID %s", public)
	}
	shown := map[string]string{"INFO": info, "manifest": manifest, "log": p.Log.String(), "dump": dump("--user", "backup", "-a", "backup")}
	for what, text := range shown {
		if strings.Contains(text, id.String()) {
			t.Errorf("the %s has the cluster ID", what)
		}
	}
}
