package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// change sends commands that need raft, and checks their replies.
func (s *sentinelShard) change(c shardClient, commands, want string) {
	s.t.Helper()
	got := c.ask(commands)
	s.advance(200 * time.Millisecond)
	if got = strings.TrimSpace(got + " " + c.ask("")); !strings.HasPrefix(got, want) {
		s.t.Errorf("%.100s: got %q, want %q", commands, got, want)
	}
}

func (s *sentinelShard) address() shardClient {
	return s.connect(s.primary, ClientOpened{PrimaryPort: true})
}

// ownOptions returns the options of node i with settings, given as names and values.
func ownOptions(t *testing.T, i int, pairs ...string) Options {
	options, own := initOptions(i, 3), settings.Default()
	options.Databases, options.Settings, options.News = 16, &own, true
	for ; len(pairs) > 0; pairs = pairs[2:] {
		if err := own.Set(pairs[0], pairs[1]); err != nil {
			t.Fatal(err)
		}
	}
	return options
}

const wrongPassword = "-WRONGPASS invalid username-password pair or user is disabled."

func TestChangesThroughThePrimaryPortHoldForAllNodes(t *testing.T) {
	s := newSentinelShard(t)
	for i := range s.nodes {
		s.connect(i, ClientOpened{}).expect("ACL SETUSER leaver on >p +@all", "+OK")
	}
	leaver := s.connect(s.other, ClientOpened{})
	leaver.expect("AUTH leaver p", "+OK")
	s.change(s.address(), "CONFIG SET notify-keyspace-events Ex replica-priority 7, ACL SETUSER app on >p +ping (~a +get), "+
		"ACL DELUSER leaver nobody, CONFIG SET requirepass hunter2, CONFIG GET requirepass", "+OK +OK :1 +OK requirepass hunter2")
	if !leaver.closed() {
		t.Error("a deleted user stays connected to a replica")
	}
	expectShared := func(i int, priority string) {
		t.Helper()
		c := s.connect(i, ClientOpened{})
		c.expect("PING, AUTH leaver p, AUTH app p", "-NOAUTH Authentication required. "+wrongPassword+" +OK")
		c.expect("AUTH default hunter2, CONFIG GET notify-keyspace-events, CONFIG GET replica-priority",
			"+OK notify-keyspace-events xE replica-priority "+priority)
		if strings.Contains(strings.Join(s.nodes[i].records, ""), "hunter2") {
			t.Errorf("node %d has logged the password", i)
		}
	}
	expectShared(s.primary, "7")
	expectShared(s.replica, "100")

	s.restartWith(s.replica, ownOptions(t, s.replica, "requirepass", "old"))
	s.advance(3 * time.Second)
	expectShared(s.replica, "100")
	if !s.logged(s.replica, "overrides this node's own") || !s.logged(s.replica, "requirepass") {
		t.Errorf("the node overrides its own settings in silence: %q", s.nodes[s.replica].logLines)
	}
	s.wipe(s.other, ownOptions(t, s.other))
	s.nodes[s.other].expect(0, "CONFIG SET masterauth hunter2", replyOK)
	early := s.connect(s.other, ClientOpened{})
	s.runUntil("the new node has joined", func() bool { return len(s.nodes[s.other].node.State().Nodes()) > 1 })
	s.advance(100 * time.Millisecond)
	if !early.closed() {
		t.Error("a client stays logged in that came before the node knew the password")
	}
	expectShared(s.other, "100")
}

// textFile is an ACL file.
type textFile struct{ text string }

func (f *textFile) Load(users *acl.List) error { return users.Load("users.acl", f.text) }
func (f *textFile) Save(users *acl.List) error { f.text = users.Text(); return nil }

func TestLoadingAnACLFileReplacesTheSharedUsers(t *testing.T) {
	s, file := newSentinelShard(t), &textFile{"user filed on >p +@all"}
	options := ownOptions(t, s.replica)
	options.UserFile = file
	s.restartWith(s.replica, options)
	s.advance(3 * time.Second)
	operator := s.connect(s.replica, ClientOpened{})
	s.change(s.address(), "ACL SETUSER app, CONFIG SET requirepass first", "+OK +OK")
	s.change(operator, "ACL LOAD", "-ERR The ACL file would remove the default user's password")
	file.text += "\nuser default on >second +@all"
	s.change(operator, "ACL LOAD", "+OK")
	s.address().expect("AUTH first, AUTH second, ACL USERS", wrongPassword+" +OK default filed")
}

func TestLoadingAnACLFileKeepsRequirepass(t *testing.T) {
	for _, isShared := range []bool{false, true} {
		s := newSentinelShard(t)
		options := ownOptions(t, s.replica)
		options.UserFile = &textFile{"user filed on >p +@all"}
		s.restartWith(s.replica, options)
		s.advance(3 * time.Second)
		operator := s.connect(s.replica, ClientOpened{})
		if isShared {
			s.change(operator, "CLUSTER SHARED ADD requirepass users", "+OK")
		}
		s.change(operator, "CONFIG SET requirepass kept, ACL LOAD", "+OK +OK")
		s.connect(s.replica, ClientOpened{}).expect("PING, AUTH kept, ACL USERS", "-NOAUTH Authentication required. +OK default filed")
	}
}

func TestSavingUsersWritesTheFileOfEveryNode(t *testing.T) {
	const original = "user alice on >p +@all\nuser default on nopass ~* &* +@all\n"
	s, files := newSentinelShard(t), []*textFile{{original}, {original}, {original}}
	withFile := func(i int) Options {
		options := ownOptions(t, i)
		options.UserFile, options.Users = files[i], command.NewUsers("")
		if err := files[i].Load(options.Users); err != nil {
			t.Fatal(err)
		}
		return options
	}
	for i := range s.nodes {
		s.restartWith(i, withFile(i))
		s.advance(5 * time.Second)
	}
	primary := slices.IndexFunc([]int{0, 1, 2}, s.isPrimary)
	replica, away := (primary+1)%3, (primary+2)%3
	s.mute[away] = true
	s.advance(5 * time.Second)
	c := s.connect(primary, ClientOpened{PrimaryPort: true})
	c.ask("ACL DELUSER alice, ACL SAVE")
	s.advance(3 * time.Second)
	c.expect("", ":1 +OK")
	s.change(s.connect(replica, ClientOpened{}), "ACL LOAD", "+OK")

	s.restartWith(away, withFile(away))
	s.unmute(away)
	s.advance(5 * time.Second)
	for i, file := range files {
		if strings.Contains(file.text, "alice") {
			t.Errorf("node %d still has the deleted user in its file", i)
		}
	}
	s.change(s.connect(replica, ClientOpened{}), "CLUSTER SHARED DROP users", "+OK")
	s.connect(away, ClientOpened{}).expect("AUTH alice p", wrongPassword)

	s.change(s.connect(replica, ClientOpened{}), "CLUSTER SHARED ADD users", "+OK")
	files[away].text += "# an edit\n"
	s.restartWith(away, withFile(away))
	s.advance(5 * time.Second)
	if !strings.Contains(files[away].text, "an edit") {
		t.Error("a restart has overwritten the file")
	}
}

// fullDiskFile is an ACL file that cannot be written while full is set.
type fullDiskFile struct {
	textFile
	full bool
}

func (f *fullDiskFile) Save(users *acl.List) error {
	if f.full {
		return errors.New("no space left on device")
	}
	return f.textFile.Save(users)
}

func TestFileThatHasMissedASaveIsNotLoaded(t *testing.T) {
	s, stale := newSentinelShard(t), &fullDiskFile{textFile{"user alice on >p +@all"}, true}
	files := map[int]UserFile{s.replica: stale, s.other: &textFile{}}
	for _, i := range []int{s.replica, s.other} {
		options := ownOptions(t, i)
		options.UserFile = files[i]
		s.restartWith(i, options)
		s.advance(5 * time.Second)
	}
	s.change(s.address(), "ACL SETUSER alice, ACL DELUSER alice", "+OK :1")
	s.change(s.connect(s.other, ClientOpened{}), "ACL SAVE", "+OK")
	operator := s.connect(s.replica, ClientOpened{})
	s.change(operator, "ACL LOAD", "-ERR This node could not write its ACL file")
	stale.full = false
	s.change(operator, "ACL SAVE, ACL LOAD", "+OK +OK")
	s.address().expect("AUTH alice p", wrongPassword)
}

func TestChangesThatCannotBeSharedAreRefused(t *testing.T) {
	s := newSentinelShard(t)
	c := s.address()
	s.change(c, "CONFIG SET timeout 9 maxmemory much", "-ERR CONFIG SET failed")
	s.change(c, "ACL SETUSER app ~"+strings.Repeat("k", 70_000), "-ERR Invalid cluster-wide setting: the shared users and settings exceed")
	s.change(c, "CONFIG SET ignore-shared-settings yes, CONFIG SET timeout 9", "+OK -ERR This change cannot be made for all nodes")
	c.expect("CONFIG GET timeout, ACL USERS", "timeout 0 default")
}

// New rules must not stop a script between two of its writes.
func TestSharedUsersChangeBetweenScripts(t *testing.T) {
	s := newSentinelShard(t)
	s.change(s.address(), "ACL SETUSER app on >p ~* +@all", "+OK")
	c := s.address()
	c.expect("AUTH app p", "+OK")
	c.h.send(c.id, eval("redis.call('set', 'a', 1) for i = 1, 2e7 do end return redis.call('incr', 'a')"))
	s.connect(s.replica, ClientOpened{}).ask("ACL SETUSER app -incr")
	s.runUntil("the primary has the change", func() bool { return strings.Contains(c.h.node.State().Shared()[0].Value, "-incr") })
	if !c.h.node.ScriptSuspended() {
		t.Fatal("the script has ended too early")
	}
	s.runUntil("the script has ended", func() bool { return !c.h.node.ScriptSuspended() })
	s.advance(50 * time.Millisecond)
	c.expectAmong("INCR a", ":2 -NOPERM")
}

func TestEverySharedSettingFitsIntoTheConfiguration(t *testing.T) {
	s, all, defaults := newSentinelShard(t), "CONFIG SET", settings.Default()
	for _, p := range defaults.Parameters() {
		if d, _ := settings.Lookup(p.Name); d.Shared && len(strings.Fields(p.Value)) == 1 {
			all += fmt.Sprint(" ", p.Name, " ", p.Value)
		}
	}
	s.change(s.address(), all, "+OK")
	// These are the users, the policy, the last ACL SAVE and change of users, and the settings whose
	// default is not one word.
	const notSetAbove = 10
	if state := s.nodes[s.primary].node.State(); len(state.Settings())+notSetAbove > topology.MaxSettings {
		t.Errorf("%d settings leave too little room", len(state.Settings()))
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
