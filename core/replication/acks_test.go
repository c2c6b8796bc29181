package replication

import (
	"testing"
	"time"
)

func TestCommitNoticeWaitsOnlyBriefly(t *testing.T) {
	for name, change := range map[string]func(*primaryState, *follower){
		"the replica counts as silent": func(_ *primaryState, f *follower) { f.missed = beats + 1 },
		"the replica refuses an entry": func(_ *primaryState, f *follower) { f.sent++ },
		"the primary stands aside":     func(p *primaryState, _ *follower) { p.aside.reason = hungDisk },
		"the primary has just yielded": func(p *primaryState, _ *follower) { p.yielded = true },
	} {
		m, f, _ := primaryWithLink(t)
		m.written = NoDisk
		end := m.Append(m.now, []byte("write"), 1)
		m.replicateTo(f)
		m.now += time.Millisecond
		acknowledge(m, f, end.Number)
		f.batching.backToBack = true
		change(m.primary, f)

		m.announceCommit()
		m.now += nearby
		if due := m.followerDeadline(f); due > m.now {
			t.Errorf("if %s, the primary sleeps until %v", name, due)
		}
		m.announceCommit()
		if f.announced != end.Number {
			t.Errorf("if %s, the primary announces the commit point %d, want %d", name, f.announced, end.Number)
		}
	}
}

func TestSuccessorLearnsOfCommitsButGrantsNoLease(t *testing.T) {
	for _, stamp := range []time.Duration{noAnswer, time.Second} {
		m, _ := replicaOfOnePrimary(true)
		m.now = time.Minute
		m.replica.match = m.log.last().Number
		m.replica.proposing = true
		m.handlePrimary(1, &message{kind: messageBeacon, stamp: stamp, committed: m.replica.match})
		if m.committed != m.replica.match {
			t.Errorf("stamp %v: the commit point is %d, want %d", stamp, m.committed, m.replica.match)
		}
		if m.replica.ackDue || m.promised == m.now {
			t.Errorf("stamp %v: the successor answers the old primary", stamp)
		}
	}
}
