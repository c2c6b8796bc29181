package ember_test

import (
	"reflect"
	"testing"

	"github.com/ember-cluster/ember"
)

func TestRedirectsKeepTheirText(t *testing.T) {
	for text, want := range map[string]error{
		"MOVED 1 ::1:6379":     &ember.MovedError{Slot: 1, Addr: "[::1]:6379"},
		"ASK 16383 :6379":      &ember.AskError{Slot: 16383, Addr: ":6379"},
		"ASK 0 redis.test:700": &ember.AskError{Slot: 0, Addr: "redis.test:700"},
	} {
		if got := ember.ParseRedirect(text); !reflect.DeepEqual(got, want) || got.Error() != text {
			t.Errorf("%q: got %#v, which prints as %q", text, got, got)
		}
	}
}

func TestSingleNodeRejectsBadInput(t *testing.T) {
	for _, addr := range []string{"", "host", "host:0", "host:65536", "host:http"} {
		if _, err := ember.SingleNode(ember.NewNodeID(), addr); err == nil {
			t.Errorf("the address %q was accepted", addr)
		}
	}
	if _, err := ember.SingleNode(ember.NodeID{}, "host:1"); err == nil {
		t.Error("the zero ID was accepted")
	}
}

// A topology is a snapshot, and a new one shows every change that a client has seen.
func TestTopologyFollowsTheNode(t *testing.T) {
	n, c := start(t, ember.Config{Init: true})
	c.Expect(n.ID().String(), "CLUSTER", "MYID")
	before := n.Topology()
	c.Expect("OK", "CLUSTER", "DELSLOTS", "7")
	if _, _, ok := n.Topology().Owner(7); ok || !before.IsPrimaryOf(7, n.ID()) {
		t.Error("slot 7 must have an owner only in the earlier topology")
	}
	if before.IsPrimaryOf(16384, n.ID()) {
		t.Error("the node owns a slot that does not exist")
	}
}
