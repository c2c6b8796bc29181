package core

import (
	"slices"
	"testing"
	"time"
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
	s.mute[s.primary] = true
	writer.expect("INCR n", "")
	s.advance(8 * time.Second)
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
	s.advance(50 * time.Millisecond)
	if c.expect("", ":1"); !c.closed() || other.closed() {
		t.Errorf("closed: %v, and the client of another node: %v", c.closed(), other.closed())
	}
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
	s.advance(50 * time.Millisecond)
	writer.expect("", ":1")
	for i, c := range append(waiting, writer) {
		if !c.closed() {
			t.Errorf("client %d is open", i)
		}
	}
	s.connect(s.primary, ClientOpened{}).expect("GET n", "1")
}
