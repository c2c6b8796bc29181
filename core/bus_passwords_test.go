package core

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

const withPassword = "CONFIG SET requirepass pw"

// newGroupAfter returns single nodes, each of which has run its comma-separated commands.
func newGroupAfter(t *testing.T, commands ...string) *testGroup {
	g := newSeparateGroup(t, len(commands), hostOptions)
	for i, list := range commands {
		for command := range strings.SplitSeq(list, ", ") {
			if reply := g.await(i, command); !strings.HasPrefix(reply, "+") {
				t.Fatalf("%s: %q", command, reply)
			}
		}
	}
	return g
}

// answersTo delivers a datagram from the address of a node, and returns the datagrams of that step.
func (h *harness) answersTo(from int, datagram []byte) []Effect {
	h.datagrams = nil
	h.step(&Datagram{From: busOf(from), Bytes: datagram})
	return h.datagrams
}

func TestChallengeRevealsNothingAndProofWorksOnce(t *testing.T) {
	g := newGroupAfter(t, withPassword, withPassword, withPassword)
	host, joiner, other := g.nodes[0], g.nodes[1], g.nodes[2]
	joiner.do(0, meetWords(0))
	other.do(0, meetWords(0))
	hello := joiner.datagrams[0].Bytes
	id, cluster := host.node.ID(), host.node.State().Cluster
	revealsHost := func(answers []Effect) bool {
		for _, answer := range answers {
			if bytes.Contains(answer.Bytes, id[:]) || bytes.Contains(answer.Bytes, cluster[:]) {
				return true
			}
		}
		return false
	}

	identityClaim := wire.Envelope{Kind: wire.KindDiscovery, Sender: id, Payload: wire.AppendUint64([]byte{3}, 1<<40)}
	if revealsHost(host.answersTo(2, identityClaim.Append(nil))) {
		t.Error("the node ID is enough to learn the cluster ID")
	}
	challenge := host.answersTo(1, hello)
	if len(challenge) != 1 || revealsHost(challenge) {
		t.Fatalf("the host answers with %v", challenge)
	}
	if len(other.answersTo(0, challenge[0].Bytes)) > 0 {
		t.Error("a node answers another's challenge")
	}
	proof := joiner.answersTo(0, challenge[0].Bytes)[0].Bytes
	if !revealsHost(host.answersTo(1, proof)) {
		t.Error("the host does not answer the hello after the proof")
	}
	if revealsHost(host.answersTo(2, hello)) || revealsHost(host.answersTo(2, proof)) {
		t.Error("the host admits a replay")
	}
}

// The node ID is in the metrics, and reveals the state of Options.Random.
func TestValuesThatGiveAccessAreUnpredictable(t *testing.T) {
	secret := bytes.Repeat([]byte{0xa5}, 16)
	options := hostOptions(0)
	options.Secret = func(b []byte) { copy(b, secret) }
	h := newHarness(t, options)
	h.persist()
	h.step(&Meet{At: busOf(1)})
	hello, err := wire.OpenDatagram(h.datagrams[0].Bytes)
	if err != nil || !bytes.Equal(hello.Cluster[:], secret) || !bytes.Contains(hello.Payload, secret[:8]) {
		t.Errorf("the cluster ID or the meeting's number is not from Options.Secret: %+v, %v", hello, err)
	}
}

func TestFounderHidesItsIDsFromAnUnprovedCluster(t *testing.T) {
	h := readyHarness(t, initOptions(0, 0), Recovered{})
	h.expect(0, withPassword, replyOK)
	id, cluster := h.node.ID(), h.node.State().Cluster
	gossip := wire.Envelope{Kind: wire.KindGossip, Cluster: wire.ClusterID{9}, Sender: wire.NodeID{2}}
	answers := h.answersTo(1, gossip.Append(nil))
	if len(answers) != 2 {
		t.Fatalf("got %v, want a hello and a challenge", answers)
	}
	for _, answer := range answers {
		if bytes.Contains(answer.Bytes, id[:]) || bytes.Contains(answer.Bytes, cluster[:]) {
			t.Errorf("%x reveals an ID", answer.Bytes)
		}
	}
}

// A node of an earlier release ignores the challenge, and repeats its hello.
func TestHellosWithoutAProofAreLoggedOnce(t *testing.T) {
	g := newGroupAfter(t, withPassword, withPassword)
	g.nodes[1].do(0, meetWords(0))
	for range 10 {
		g.nodes[0].answersTo(1, g.nodes[1].datagrams[0].Bytes)
	}
	if log := strings.Join(g.nodes[0].logLines, "\n"); strings.Count(log, "send this node CLUSTER MEET") != 1 {
		t.Errorf("the log is:\n%s", log)
	}
}

// The credential of a user without a password is a key that every node has.
func TestExcludedHostIsAdmittedOnlyByMeet(t *testing.T) {
	g := newSeparateGroup(t, 2, func(i int) Options {
		options := hostOptions(i)
		if i == 0 {
			options.ExcludesHost = func(netip.Addr) string { return "the driver's reason" }
		}
		return options
	})
	host := g.nodes[0]
	g.do(1, meetWords(0))
	g.stepUntil("the host logs the reason", func() bool {
		return strings.Contains(strings.Join(host.logLines, "\n"), "the driver's reason")
	})
	if len(host.node.State().Nodes()) > 1 || g.nodes[1].node.cluster.Joining() {
		t.Fatal("the host has admitted the node")
	}
	if reply := g.await(0, meetWords(1)); reply != replyOK || len(host.node.State().Nodes()) != 2 {
		t.Errorf("CLUSTER MEET at the host replies %q", reply)
	}
}
