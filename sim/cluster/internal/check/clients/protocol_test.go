package clients

import (
	"net/netip"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestUnusableRepliesAreFound(t *testing.T) {
	run := factstest.New(t, 1).Start(WatchProtocol)
	run.Unusable.Emit(facts.UnusableBytes("client-1", []byte("?")))
	run.Expect("reply", "malformed or unrequested")
	run.Unusable.Emit(facts.UnusableReply{Reply: 7, Request: []string{"QUIT"}})
	run.Expect("reply", `after ["QUIT"]: 7`)
}

func TestReplicaOnThePrimaryPortIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(WatchProtocol)
	for text, check := range map[string]string{"LOADING data": "", "READONLY replica": "primary port"} {
		run.Relayed.Emit(facts.RelayedReply{Reply: &resp.Value{Kind: resp.KindError, Str: []byte(text)}})
		run.Expect(check, "")
	}
}

func TestOnlyAPrimaryFlushes(t *testing.T) {
	run := factstest.New(t, 2).Replicate().Start(WatchProtocol)
	for i, check := range []string{"", "replica read"} {
		n := run.Nodes[i]
		run.ReplicaFlushed.Emit(&facts.ReplicaRead{To: n, Log: &facts.Connection{By: n}, Epoch: n.Shard().Epoch})
		run.Expect(check, "")
	}
}

func TestNeedlessRedirectsAreFound(t *testing.T) {
	run := factstest.New(t, 1).Start(WatchProtocol)
	first := facts.Redirect{InARow: 1, To: netip.MustParseAddrPort("10.0.0.2:7000")}
	second, toItself := first, facts.Redirect{}
	second.InARow++
	run.Redirected.Emit(second)
	run.Stable = true
	run.Redirected.Emit(first)
	run.ExpectOK()
	for _, needless := range []facts.Redirect{second, toItself} {
		run.Redirected.Emit(needless)
		run.Expect("redirects", "should agree")
	}
}
