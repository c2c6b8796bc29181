package realnodetest

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// of "secret"
const secretHash = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"

// Users written by ACL SAVE are loaded at the next start.
func TestACLFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "users.acl"), []byte("user alice on >secret ~* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := nodetest.Start(t, dir, "--aclfile", "users.acl", "--cluster-init")
	alice := servertest.Dial(t, p.Address())
	alice.Expect("OK", "AUTH", "alice", "secret")
	alice.Expect("OK", "ACL", "SETUSER", "bob", "on", ">secret", "~b*", "+get")
	alice.Expect("OK", "ACL", "SAVE")
	text, err := os.ReadFile(filepath.Join(dir, "users.acl"))
	const saved = "user alice on sanitize-payload " + secretHash + " ~* resetchannels +@all\nuser bob on sanitize-payload " + secretHash +
		" ~b* resetchannels -@all +get\nuser default on nopass sanitize-payload ~* &* +@all\n"
	if string(text) != saved || err != nil {
		t.Fatalf("%v:\n%s\nwant\n%s", err, text, saved)
	}
	if err := os.WriteFile(filepath.Join(dir, "users.acl"), []byte(saved+"user carol +nothing\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	alice.Expect("ERR users.acl:4: Error in applying operation '+nothing': Unknown command or category name in ACL. "+
		"WARNING: ACL errors detected, no change to the previously active ACL rules was performed", "ACL", "LOAD")
	if err := os.WriteFile(filepath.Join(dir, "users.acl"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	alice.Expect("OK", "ACL", "LOAD")
	alice.Expect("alice", "ACL", "WHOAMI")
	p.Stop(syscall.SIGTERM)

	bob := servertest.Dial(t, nodetest.Start(t, dir, "--aclfile", "users.acl").Address())
	bob.Expect("OK", "AUTH", "bob", "secret")
	bob.Expect("(nil)", "GET", "b")
	bob.Expect("NOPERM No permissions to access a key", "GET", "a")
}

// CONFIG REWRITE writes users in a form that the parser reads back.
func TestUsersInConfigFile(t *testing.T) {
	t.Parallel()
	path := servertest.WriteConfig(t, "port 0", "user alice on "+secretHash+" ~a +@all", "requirepass secret")
	p := nodetest.Start(t, t.TempDir(), path)
	c := servertest.Dial(t, p.Address())
	c.Expect("OK", "AUTH", "secret")
	c.Expect("OK", "ACL", "SETUSER", "alice", "(~c", "+get)", `~"quoted"`)
	c.Expect("OK", "CONFIG", "REWRITE")
	text, err := os.ReadFile(path)
	const line = `user alice on sanitize-payload ` + secretHash + ` ~a "~\"quoted\"" resetchannels +@all (~c resetchannels -@all +get)`
	if !strings.Contains(string(text), "\n"+line+"\n") || strings.Contains(string(text), "user default") || err != nil {
		t.Fatalf("%v: the file is\n%s\nwithout\n%s", err, text, line)
	}
	const alice = `user alice on sanitize-payload ` + secretHash + ` ~a ~"quoted" resetchannels +@all (~c resetchannels -@all +get)`
	if got := parse(t, path).NewUsers().Find("alice").Describe(); got != alice {
		t.Errorf("parsed as %s", got)
	}
	c.Expect("OK", "ACL", "SETUSER", "default", "nopass", "-flushall")
	c.Expect("OK", "CONFIG", "REWRITE")
	if again := parse(t, path); again.NewUsers().Default().Describe() != "user default on nopass sanitize-payload ~* &* +@all -flushall" {
		t.Errorf("the default user is read as %s", again.NewUsers().Default().Describe())
	}
}
