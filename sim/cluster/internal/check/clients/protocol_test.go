package clients

import (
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
	run.MovedToSelf.Emit(facts.Redirect{})
	run.Expect("redirect", "to itself")
	run.Redirected.Emit(facts.Redirect{InARow: 2})
	run.Stable = true
	run.Redirected.Emit(facts.Redirect{InARow: 1})
	run.ExpectOK()
	run.Redirected.Emit(facts.Redirect{InARow: 2})
	run.Expect("redirects", "should agree")
}
