package core

import (
	"testing"
	"time"
)

func (c shardClient) endInput() { c.h.step(&ClientInputEnded{Client: c.id}) }

func TestHalfClosedClientGetsTheReplyToItsWrite(t *testing.T) {
	s := newSentinelShard(t)
	c, idle := s.connect(s.primary, ClientOpened{}), s.connect(s.primary, ClientOpened{})
	c.expect("INCR n, BLPOP jobs 0, INCR n", "")
	c.endInput()
	if idle.endInput(); c.closed() || !idle.closed() {
		t.Errorf("closed before the commit: %v, and a client without a command: %v", c.closed(), idle.closed())
	}
	other := s.connect(s.primary, ClientOpened{})
	other.expect("RPUSH jobs a, LLEN jobs, GET n", "")
	s.run(50 * time.Millisecond)
	other.expect("", ":1 :1 1") // the client may be gone, so it pops nothing
	if c.expect("", ":1"); !c.closed() {
		t.Error("the client stays open after its last reply")
	}
}

func TestPausedCommandEndsWithItsInput(t *testing.T) {
	s := newSentinelShard(t)
	c, admin := s.connect(s.primary, ClientOpened{}), s.connect(s.primary, ClientOpened{})
	admin.expect("CLIENT PAUSE 500 WRITE", "+OK")
	c.expect("SET a abandoned", "")
	c.endInput()
	s.run(time.Second)
	admin.expect("EXISTS a", ":0")
}

func TestHalfClosedClientDoesNotWaitForEver(t *testing.T) {
	s := newSentinelShard(t)
	c := s.connect(s.primary, ClientOpened{})
	s.cut[s.primary] = true
	c.expect("INCR n", "")
	c.endInput()
	s.run(2900 * time.Millisecond)
	early := c.closed()
	s.run(200 * time.Millisecond)
	if c.expect("", ""); early || !c.closed() {
		t.Errorf("closed before 3 s: %v, and after: %v", early, c.closed())
	}
}
