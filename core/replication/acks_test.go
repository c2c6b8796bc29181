package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
)

func TestCommitNoticeWaitsOnlyBriefly(t *testing.T) {
	for name, change := range map[string]func(*primaryState, *follower){
		"the replica counts as silent": func(_ *primaryState, f *follower) { miss(f, beats+1) },
		"the replica refuses an entry": func(_ *primaryState, f *follower) { f.sent++ },
		"the primary stands aside":     func(p *primaryState, _ *follower) { p.health.Watch(health.HungDisk) },
		"the primary has just yielded": func(p *primaryState, _ *follower) { p.handover.phase = handoverYielded },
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
		m.replica.takeover = takeoverAutomatic
		m.handlePrimary(1, &message{kind: messageBeacon, stamp: stamp, committed: m.replica.match})
		if m.committed != m.replica.match {
			t.Errorf("stamp %v: the commit point is %d, want %d", stamp, m.committed, m.replica.match)
		}
		if m.replica.ack != ackSent || m.promised == m.now {
			t.Errorf("stamp %v: the successor answers the old primary", stamp)
		}
	}
}

func TestSuccessorLimitsWhatItTakesAsCommitted(t *testing.T) {
	const matched = 3
	for name, c := range map[string]struct{ boot, latestBoot, want uint64 }{
		"the epoch's boot":      {boot: 1, latestBoot: 1, want: matched},
		"a later boot":          {boot: 2, latestBoot: 1},
		"a boot that has ended": {boot: 1, latestBoot: 2},
	} {
		m, _ := replicaOfOnePrimary(true)
		m.replica.match = matched
		m.replica.primaryBoot = c.latestBoot
		m.replica.takeover = takeoverAutomatic
		m.handlePrimary(c.boot, &message{kind: messageBeacon, committed: matched + 1})
		if m.committed != c.want {
			t.Errorf("after a notice from %s, the commit point is %d, want %d", name, m.committed, c.want)
		}
	}
}
