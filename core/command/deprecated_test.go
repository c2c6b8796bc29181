package command

import "testing"

// A Server with none of the optional interfaces gets the replies that it always got.
func TestPlainServerRunsCommands(t *testing.T) {
	n := newTestNode()
	n.context.Server = struct{ Server }{n}
	for _, c := range [][2]string{
		{"SET k v PX 1", "+OK\r\n"},
		{"BLPOP missing 0", "*-1\r\n"},
		{"MEMORY PURGE", "+OK\r\n"},
		{"CLUSTER GETSLOTMIGRATIONS", "*0\r\n"},
		{"MIGRATE localhost 1 k 0 0", "-" + string(errMigrateScript) + "\r\n"},
		{"SCRIPT EXISTS 0", "-" + string(errScriptsMissing) + "\r\n"},
		{"FUNCTION STATS", "-" + string(errScriptsMissing) + "\r\n"},
	} {
		n.expect(t, c[0], c[1])
	}
	n.context.Wall += 2
	n.context.Replica = true
	if n.expect(t, "EXISTS k", ":0\r\n"); n.context.Space.Len() != 1 {
		t.Error("the expired key was deleted although Replica is set")
	}
}
