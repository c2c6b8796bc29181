package core

import (
	"strings"
	"testing"
	"time"
)

func TestUnansweredMeetNamesUDP(t *testing.T) {
	t.Parallel()
	g := newSeparateGroup(t, 2, func(i int) Options {
		options := hostOptions(i)
		options.News = true
		return options
	})
	g.withoutUDP = true
	if reply := g.await(1, meetWords(0)); !strings.Contains(reply, "UDP") {
		t.Errorf("CLUSTER MEET gets %q", reply)
	}
	g.awaitInfo(1, "cluster_udp_problem:unanswered")
	g.eventually("logged", func() bool { return g.logged(1, "cluster-bus-udp") })
	g.withoutUDP = false
	g.awaitOK(1, meetWords(0))
	if info := g.do(1, "INFO cluster"); strings.Contains(info, "udp") {
		t.Errorf("after the meeting: %s", info)
	}
}

func TestMembersNoticeThatUDPIsBlocked(t *testing.T) {
	t.Parallel()
	g, _ := newManualGroup(t, 3)
	hasProblem := func() bool { return strings.Contains(g.do(0, "INFO cluster"), "cluster_udp_problem:blocked") }
	g.mute[2] = true
	g.advance(20 * time.Second)
	if hasProblem() {
		t.Error("a failed node counts as blocked UDP")
	}
	g.unmute(2)
	g.withoutUDP = true
	g.eventually("noticed", func() bool { return hasProblem() && g.logged(0, "answer only over TCP") })
	g.withoutUDP = false
	g.eventually("cleared", func() bool { return !hasProblem() })
}
