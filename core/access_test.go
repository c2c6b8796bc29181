package core

import (
	"strings"
	"testing"
)

// users opens a node with an administrator as client 0 and bob as client 1.
func users(t *testing.T, rules string) *nodeClients {
	n := newNodeClients(t)
	n.opened = []ClientID{0} // by the harness
	n.send(0, request("ACL", "SETUSER", "bob")+request(append([]string{"ACL", "SETUSER", "bob", "on", "nopass"}, strings.Fields(rules)...)...))
	n.received(0)
	n.says(t, 1, "+OK\r\n", "AUTH bob x")
	return n
}

// says fails the test unless a command has this reply.
func (n *nodeClients) says(t *testing.T, client int, want, words string) {
	t.Helper()
	n.send(client, request(strings.Fields(words)...))
	if got := n.received(client); got != want {
		t.Errorf("%s: %q, want %q", words, got, want)
	}
}

const deniedKey = "-NOPERM No permissions to access a key\r\n"

func TestRulesApplyToEverySourceOfCommands(t *testing.T) {
	n := users(t, "~a +set +get +eval +multi +exec +blpop +lpush")
	n.says(t, 1, deniedKey, "SET b 1")
	n.says(t, 1, "-NOPERM User bob has no permissions to run the 'incr' command\r\n", "INCR a")
	n.says(t, 1, "*0\r\n", "EVAL return{redis.acl_check_cmd('get','b')or(nil)} 0")
	n.send(1, request("EVAL", "return redis.call('set', 'b', 1)", "0"))
	if got := n.received(1); !strings.HasPrefix(got, "-ERR ACL failure in script: No permissions to access a key script: ") {
		t.Errorf("a script got %q", got)
	}
	n.says(t, 1, "+OK\r\n", "MULTI")
	n.says(t, 1, "+QUEUED\r\n", "SET a 1")
	n.says(t, 1, "+QUEUED\r\n", "GET a")
	n.says(t, 0, "+OK\r\n", "ACL SETUSER bob -set")
	n.says(t, 1, "*2\r\n-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer "+
		"allowed for the following reason: no permission to execute the command or subcommand\r\n$-1\r\n", "EXEC")
	n.says(t, 1, "", "BLPOP a 0")
	n.says(t, 0, "+OK\r\n", "ACL SETUSER bob resetkeys")
	n.says(t, 0, ":1\r\n", "LPUSH a x")
	if got := n.received(1); got != deniedKey {
		t.Errorf("a client blocked on a key that is now forbidden got %q", got)
	}
}

func TestLostPermissionsCloseConnections(t *testing.T) {
	n := users(t, "+@all &a &b*")
	n.says(t, 1, "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n", "SUBSCRIBE a")
	n.says(t, 1, "*3\r\n$10\r\npsubscribe\r\n$2\r\nb*\r\n:2\r\n", "PSUBSCRIBE b*")
	n.says(t, 0, "+OK\r\n", "ACL SETUSER bob &c -get")
	if got := n.received(1); got != "" {
		t.Errorf("a client that lost no channel got %q", got)
	}
	n.says(t, 0, "+OK\r\n", "ACL SETUSER bob resetchannels &a")
	if got := n.received(1); got != "(closed)" {
		t.Errorf("a subscriber of a channel that is now forbidden got %q", got)
	}
	n.says(t, 2, "+OK\r\n", "AUTH bob x")
	n.says(t, 3, "+OK\r\n", "AUTH bob x")
	n.says(t, 2, ":1\r\n(closed)", "ACL DELUSER bob")
	if got := n.received(3); got != "(closed)" {
		t.Errorf("the other connection of a deleted user got %q", got)
	}
	n.says(t, 0, "+PONG\r\n", "PING")
}

func TestNewClientsAreTheDefaultUser(t *testing.T) {
	n := newNodeClients(t)
	n.says(t, 1, "+OK\r\n", "CONFIG SET requirepass secret")
	n.says(t, 1, "+PONG\r\n", "PING") // authenticated clients stay so
	n.says(t, 2, "-NOAUTH Authentication required.\r\n", "PING")
	n.says(t, 1, "+OK\r\n", "ACL SETUSER default nopass -ping")
	n.says(t, 2, "-NOPERM User default has no permissions to run the 'ping' command\r\n", "PING")
	n.says(t, 1, "+OK\r\n", "ACL SETUSER default +@all off")
	n.says(t, 3, "-NOAUTH Authentication required.\r\n", "PING")
	n.open(9)
	n.step(&ClientClosed{Client: 9})
	n.step(&ClientOpened{Client: 9, Trusted: true})
	n.opened = append(n.opened, 9)
	n.says(t, 9, "$-1\r\n", "ACL WHOAMI")
}

// No password appears in anything that other clients can read.
func TestPasswordsAreNotShown(t *testing.T) {
	n := newNodeClients(t)
	n.opened = []ClientID{0} // by the harness
	n.says(t, 0, "+OK\r\n", "CONFIG SET slowlog-log-slower-than 0")
	n.says(t, 1, "+OK\r\n", "MONITOR")
	n.says(t, 0, "+OK\r\n", "ACL SETUSER bob on >s3cret")
	n.says(t, 2, "+OK\r\n", "AUTH bob s3cret")
	n.send(2, request("AUTH", "s3cret", "s3cret2")+request("HELLO", "3", "AUTH", "bob", "s3cret"))
	n.send(0, request("SLOWLOG", "GET", "-1")+request("CLIENT", "LIST")+request("ACL", "LIST")+request("INFO", "everything"))
	if shown := n.received(0) + n.received(1); strings.Contains(shown, "s3cret") || !strings.Contains(shown, "(redacted)") {
		t.Errorf("a password is shown, or nothing is:\n%s", shown)
	}
}

func TestLoadingAnACLFileClosesOnlyClientsThatLoseAccess(t *testing.T) {
	options, file := standaloneOptions(), &textFile{}
	options.UserFile = file
	h := standaloneHarness(t, options)
	connect := func(id ClientID, commands string) shardClient {
		h.open(id)
		c := shardClient{h, id}
		c.ask(commands)
		return c
	}
	const kept = "user app on >p ~* &* +@all\n"
	file.text = kept + "user narrowed on >p &* +@all\nuser deleted on >p +@all\nuser disabled on >p +@all"
	admin := connect(11, "ACL LOAD")
	subscriber, worker := connect(12, "AUTH app p, SUBSCRIBE news"), connect(13, "AUTH app p, BLPOP jobs 0")
	narrowed, deleted := connect(14, "AUTH narrowed p, SUBSCRIBE news"), connect(15, "AUTH deleted p")
	disabled := connect(16, "AUTH disabled p")

	file.text = kept + "user narrowed on >p &other +@all\nuser disabled off >p +@all"
	admin.expect("ACL LOAD, PUBLISH news hello, RPUSH jobs a", "+OK :1 :1")
	subscriber.expect("", "message news hello")
	worker.expect("", "jobs a")
	if !narrowed.closed() || !deleted.closed() || !disabled.closed() {
		t.Error("a client that has lost its channel or its user stays connected")
	}
}

func TestBroadcastTrackingNamesOnlyReadableKeys(t *testing.T) {
	n := users(t, "+@all ~app:* %W~inbox (%R~public +get)")
	n.send(1, request("HELLO", "3")+request("CLIENT", "TRACKING", "ON", "BCAST"))
	n.received(1)
	for key, readable := range map[string]bool{"app:1": true, "public": true, "inbox": false, "session": false} {
		n.says(t, 0, "+OK\r\n", "SET "+key+" 1")
		if got := n.received(1); readable && got != invalidation(key) || !readable && got != "" {
			t.Errorf("after a write to %s, the client got %q", key, got)
		}
	}
}

func TestSlowLogOmitsTheNamesOfUsers(t *testing.T) {
	n := users(t, "")
	n.says(t, 0, "+OK\r\n", "CONFIG SET slowlog-log-slower-than 0")
	n.says(t, 0, "$-1\r\n", "ACL GETUSER alice")
	n.says(t, 0, ":0\r\n", "ACL DELUSER alice")
	n.send(0, request("SLOWLOG", "GET"))
	if shown := n.received(0); strings.Contains(shown, "alice") || !strings.Contains(shown, "DELUSER") {
		t.Errorf("the slow log has %q", shown)
	}
}
