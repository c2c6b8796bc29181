package realnodetest

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestBackupCarriesSharedUsersAndSettings(t *testing.T) {
	t.Parallel()
	source, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "CLUSTER", "SHARED", "ADD", "users", "requirepass", "timeout")
	c.Expect("OK", "ACL", "SETUSER", "app", "on", ">app", "+ping", "(~\xff*", "+get)")
	c.Expect("OK", "CONFIG", "SET", "timeout", "900", "requirepass", "original")
	c.Expect("OK", "SET", "note", "private")
	users, backup := c.Call("ACL", "LIST"), t.TempDir()
	subcommandOutput(t, "backup-cluster", "-p", portOf(source), "-a", "original", backup)
	if out := subcommandOutput(t, "restore-cluster", "--check", backup); !strings.Contains(out, "--shared restores them") {
		t.Errorf("the check does not mention the shared values:\n%s", out)
	}

	target, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "ACL", "SETUSER", "admin", "on", ">admin", "~*", "+@all")
	if _, refusal, status := runOnce(t, "restore-cluster", "-p", portOf(target), backup); status == 0 ||
		!strings.Contains(refusal, "--without-password") {
		t.Errorf("the restore into a cluster without a password exits with %d: %s", status, refusal)
	}
	c.Expect("0", "DBSIZE")
	out := subcommandOutput(t, "restore-cluster", "-p", portOf(target), "--without-password", backup)
	if !strings.Contains(out, "--shared restores them") {
		t.Errorf("the restore leaves out the shared values in silence:\n%s", out)
	}
	c.Expect("admin default", "ACL", "USERS")

	subcommandOutput(t, "restore-cluster", "-p", portOf(target), "--user", "admin", "-a", "admin", "--shared", "--flush", backup)
	c = servertest.Dial(t, target.Address())
	c.Expect("OK", "AUTH", "original")
	c.Expect(users, "ACL", "LIST")
	c.Expect("timeout 900", "CONFIG", "GET", "timeout")
	c.Expect("requirepass timeout users", "CLUSTER", "SHARED")
}

func TestRestoreServesNoOtherHostWithoutThePassword(t *testing.T) {
	t.Parallel()
	source, c := startAndDial(t, t.TempDir(), "--standalone")
	c.Expect("OK", "SET", "note", "private")
	own, shared := t.TempDir(), t.TempDir()
	c.Expect("OK", "CONFIG", "SET", "requirepass", "original")
	subcommandOutput(t, "backup-cluster", "-p", portOf(source), "-a", "original", own)
	c.Expect("OK", "CLUSTER", "SHARED", "ADD", "requirepass")
	subcommandOutput(t, "backup-cluster", "-p", portOf(source), "-a", "original", shared)

	target, c := startAndDial(t, t.TempDir(), "--standalone", "--protected-mode", "no")
	restore := []string{"restore-cluster", "-p", portOf(target), "--flush"}
	for _, args := range [][]string{{own}, {shared}, {"--shared", shared}} {
		if _, refusal, status := runOnce(t, slices.Concat(restore, args)...); status == 0 || !strings.Contains(refusal, "any host") {
			t.Errorf("the restore of %v into an open cluster exits with %d: %s", args, status, refusal)
		}
		c.Expect("0", "DBSIZE")
	}
	subcommandOutput(t, append(restore, "--without-password", own)...)
	c.Expect("private", "GET", "note")

	c.Expect("OK", "CONFIG", "SET", "protected-mode", "yes")
	subcommandOutput(t, append(restore, own)...)
}
