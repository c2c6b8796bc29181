package core

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/script"
)

// giveBack ends the input of a recalled client, and returns its session.
func (c shardClient) giveBack() string {
	c.h.t.Helper()
	if !slices.Contains(c.h.recalled, c.id) {
		c.h.t.Fatalf("client %d was not recalled", c.id)
	}
	c.h.step(&ClientClosed{Client: c.id})
	return c.h.returned
}

func TestSessionMovesToNextPrimary(t *testing.T) {
	s := newSentinelShard(t)
	for _, i := range []int{s.primary, s.replica} {
		s.connect(i, ClientOpened{}).expect("ACL SETUSER app on >secret ~* +@all", "+OK")
	}
	tests := []struct{ before, after, want string }{
		{"AUTH app secret, CLIENT SETNAME worker", "ACL WHOAMI, CLIENT GETNAME", "app worker"},
		{"HELLO 3, SELECT 2, SET a 2", "GET a, GET b", "2 _"},
		{"MULTI, INCR n, INCR n", "INCR n, EXEC", "+QUEUED :1 :2 :3"},
		{"MULTI, INCR", "EXEC", "-EXECABORT Transaction discarded because of previous errors."},
		{"WATCH a", "MULTI, PING, EXEC, MULTI, PING, EXEC", "+OK +QUEUED *-1 +OK +QUEUED +PONG"},
		{"EVAL return(7) 0", "EVALSHA " + script.Digest("return(7)") + " 0", ":7"},
		{"CLIENT REPLY OFF", "PING, CLIENT REPLY ON", "+OK"},
	}
	var all []shardClient
	for _, test := range tests {
		all = append(all, s.connect(s.primary, ClientOpened{PrimaryPort: true}))
		all[len(all)-1].ask(test.before)
	}
	s.run(100 * time.Millisecond)
	s.handOverTo(s.replica)
	for i, test := range tests {
		all[i].ask("")
		all[i].expect(test.after, "") // the former primary only keeps it
		moved := s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: all[i].giveBack()})
		s.run(50 * time.Millisecond)
		if got := moved.ask(""); got != test.want {
			t.Errorf("%s, and after the handover %s: got %q, want %q", test.before, test.after, got, test.want)
		}
	}
}

func TestBlockedClientKeepsItsTimeout(t *testing.T) {
	s := newSentinelShard(t)
	c := s.connect(s.primary, ClientOpened{PrimaryPort: true})
	c.expect("BLPOP jobs 3, PING", "")
	s.run(2 * time.Second)
	s.handOverTo(s.replica)
	// The first node passes it on.
	c = s.connect(s.other, ClientOpened{PrimaryPort: true, Session: c.giveBack()})
	c = s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()})
	s.run(500 * time.Millisecond)
	c.expect("", "")
	s.run(600 * time.Millisecond)
	c.expect("", "*-1 +PONG")
}

func TestClientsThatCannotMoveAreClosed(t *testing.T) {
	s := newSentinelShard(t)
	s.connect(s.primary, ClientOpened{}).expect("ACL SETUSER app on >old +@all, ACL SETUSER gone on nopass", "+OK +OK")
	open := func(commands string) shardClient {
		c := s.connect(s.primary, ClientOpened{PrimaryPort: true})
		c.ask(commands)
		return c
	}
	listeners := []shardClient{open("SUBSCRIBE +switch-master"), open("CLIENT TRACKING ON"), open("MONITOR")}
	loggedOut := []shardClient{open("AUTH app old"), open("AUTH gone any"), open("PING")}
	s.handOverTo(s.replica)
	for i, c := range listeners {
		if !c.closed() {
			t.Errorf("client %d, which gets pushes, stays open", i)
		}
	}
	s.connect(s.replica, ClientOpened{}).expect("ACL SETUSER app on >new +@all, CONFIG SET requirepass new", "+OK +OK")
	for i, c := range loggedOut {
		if !s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()}).closed() {
			t.Errorf("client %d is logged in with a password that the new primary does not accept", i)
		}
	}
}

func TestMalformedSessionIsClosed(t *testing.T) {
	s := newSentinelShard(t)
	c := s.connect(s.primary, ClientOpened{PrimaryPort: true})
	c.ask("EVAL return(7) 0, MULTI, GET a")
	s.handOverTo(s.replica)
	session := c.giveBack()
	for i := 1; i < len(session); i++ {
		if !s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: session[:i]}).closed() {
			t.Errorf("the first %d bytes of a session are accepted", i)
		}
		// The harness checks the node's invariants after each step.
		s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: session[:i] + "\x7f" + session[i+1:] + request("EXEC")})
	}
}

// The outcome of a write that waits for the replicas is unknown, so its client must not continue.
func TestCutOffPrimaryMovesOnlyAnsweredClients(t *testing.T) {
	s := newSentinelShard(t)
	writer, idle := s.connect(s.primary, ClientOpened{PrimaryPort: true}), s.connect(s.primary, ClientOpened{PrimaryPort: true})
	s.cut[s.primary] = true
	writer.expect("INCR n", "")
	s.run(8 * time.Second)
	if _, self := s.nodes[s.primary].node.Primary(); self || !writer.closed() || idle.giveBack() == "" {
		t.Errorf("leads clients to itself: %v; has closed the writer: %v", self, writer.closed())
	}
	late := s.connect(s.replica, ClientOpened{PrimaryPort: true})
	if s.isPrimary(s.replica) {
		late = s.connect(s.other, ClientOpened{PrimaryPort: true})
	}
	late.expect("SET a 1", "") // not READONLY
	late.giveBack()
}

func TestStoppingRelayClosesClientsWithTheirNextReply(t *testing.T) {
	s := newSentinelShard(t)
	c, other := s.connect(s.primary, ClientOpened{PrimaryPort: true, Relay: 1}), s.connect(s.primary, ClientOpened{PrimaryPort: true})
	s.nodes[s.primary].step(&RelayStopping{Relay: 1})
	c.expect("MULTI, INCR n, EXEC", "+OK +QUEUED")
	other.expect("PING", "+PONG")
	s.run(50 * time.Millisecond)
	if c.expect("", ":1"); !c.closed() || other.closed() {
		t.Errorf("closed: %v, and the client of another node: %v", c.closed(), other.closed())
	}
}

// A client must not continue on a primary that may lack a write of its own. It would take later
// replies, such as that to WAIT, for proof that the write has happened.
func TestClientWithUnreplicatedWriteIsClosed(t *testing.T) {
	for _, test := range []struct{ ack, write, reply string }{
		{"async", "SET a 1", "+OK"},
		{"in-sync", "CLIENT REPLY SKIP, SET a 1", ""},
	} {
		s := newSentinelShard(t)
		for i := range s.nodes {
			s.connect(i, ClientOpened{}).expect("CONFIG SET replication-ack "+test.ack, "+OK")
		}
		c := s.connect(s.primary, ClientOpened{PrimaryPort: true})
		c.expect(test.write, test.reply)
		s.handOverTo(s.replica)
		c = s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()})
		s.run(2 * time.Second)
		s.cut[s.replica] = true
		c.expect(test.write, test.reply)
		s.run(8 * time.Second)
		if !c.closed() {
			t.Errorf("replication-ack %s: the client continues after %s, which is lost", test.ack, test.write)
		}
	}
}

// In a pool, one connection loads a script and all others run it.
func TestClientTakesAlongScriptsOfOthers(t *testing.T) {
	s := newSentinelShard(t)
	s.connect(s.primary, ClientOpened{}).ask("SCRIPT LOAD return(7)")
	c, run := s.connect(s.primary, ClientOpened{PrimaryPort: true}), "EVALSHA "+script.Digest("return(7)")+" 0"
	c.expect(run, ":7")
	s.handOverTo(s.replica)
	s.connect(s.replica, ClientOpened{PrimaryPort: true, Session: c.giveBack()}).expect(run, ":7")
}

func TestStoppingRelayClosesTheRestOnceAnswered(t *testing.T) {
	s := newSentinelShard(t)
	open := func(commands string) shardClient {
		c := s.connect(s.primary, ClientOpened{PrimaryPort: true, Relay: 1})
		c.ask(commands)
		return c
	}
	waiting := []shardClient{open("PING"), open("BLPOP jobs 0"), open("MULTI, INCR n")}
	s.nodes[s.primary].step(&RelayStopping{Relay: 1})
	writer := open("INCR n")
	s.nodes[s.primary].step(&RelayStopping{Relay: 1, Now: true})
	writer.expect("INCR n", "")
	s.run(50 * time.Millisecond)
	writer.expect("", ":1")
	for i, c := range append(waiting, writer) {
		if !c.closed() {
			t.Errorf("client %d is open", i)
		}
	}
	s.connect(s.primary, ClientOpened{}).expect("GET n", "1")
}
