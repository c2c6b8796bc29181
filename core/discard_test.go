package core

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// savingOptions returns the options of node i of a network, and counts the calls of SaveDiscarded.
func savingOptions(i int, saves *int) Options {
	options := networkOptions(i)
	options.SaveDiscarded = func() { *saves++ }
	return options
}

// A primary is cut off, and an operator gives its slot to another node.
func TestPrimarySavesTheKeysOfSlotsThatWereGivenAway(t *testing.T) {
	for name, forget := range map[string]bool{"it stays a member": false, "it is forgotten and joins again": true} {
		t.Run(name, func(t *testing.T) {
			n, saves := foundedNetwork(t, 3), 0
			n.restartWith(2, savingOptions(2, &saves))
			n.run(3 * time.Second)
			n.expect(0, "CLUSTER DELSLOTS 12182", replyOK)
			n.expect(2, "CLUSTER ADDSLOTS 12182", replyOK)
			n.expect(2, "SET foo bar", replyOK)
			n.cut[2] = true
			n.run(25 * time.Second)
			n.expect(0, "CLUSTER DELSLOTS 12182", replyOK)
			n.expect(0, "CLUSTER ADDSLOTS 12182", replyOK)
			if forget {
				n.expect(0, "CLUSTER FORGET "+n.nodes[2].node.ID().String(), replyOK)
			}
			n.cut[2] = false
			if n.run(5 * time.Second); forget {
				n.expect(2, meetWords(0), replyOK)
			}
			n.mustAgree(0, 1, 2)

			h := n.nodes[2]
			for attempt, outcome := range []DiscardedSaved{{Failed: true}, {}} {
				if n.run(6 * time.Second); saves != attempt+1 || h.node.Space().Len() != 1 {
					t.Fatalf("%d keys after %d saves, want 1 after %d", h.node.Space().Len(), saves, attempt+1)
				}
				n.expect(2, "KEYS *", "*0\r\n")
				h.step(&outcome)
			}
			if keys := h.node.Space().Len(); keys != 0 {
				t.Errorf("%d keys after they were saved", keys)
			}
			log := strings.Join(h.logLines, "\n")
			if !strings.Contains(log, "saves them first keys=1") || !strings.Contains(log, "keys=1 slots=12182") {
				t.Errorf("the log:\n%s", log)
			}
		})
	}
}

func TestDrainedPrimarySavesNothing(t *testing.T) {
	n, saves := foundedNetwork(t, 2), 0
	n.restartWith(0, savingOptions(0, &saves))
	n.run(3 * time.Second)
	n.expect(0, "SET foo bar", replyOK)
	n.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 0 16383 NODE "+n.nodes[1].node.ID().String(), replyOK)
	n.run(3 * time.Second)
	n.expect(1, "GET foo", "$3\r\nbar\r\n")
	if keys := n.nodes[0].node.Space().Len(); saves != 0 || keys != 0 {
		t.Errorf("%d saves, and %d keys are left", saves, keys)
	}
}

func TestReplicaSavesItsKeysBeforeItLeavesALostPrimary(t *testing.T) {
	for _, words := range []string{"CLUSTER RESET", "CLUSTER REPLICATE " + nodeName(2)} {
		g, saves := newSavingGroup(t)
		g.must(1, "CONFIG SET replica-priority 0", replyOK)
		g.unreplicated = true
		g.pass(20)
		for attempt, want := range []string{"-ERR This replica may have the last copy", replyOK} {
			if reply := g.do(1, words); reply != "" || *saves != attempt+1 {
				t.Fatalf("%s: %q after %d saves", words, reply, *saves)
			}
			g.nodes[1].step(&DiscardedSaved{Failed: attempt == 0})
			g.pass(8)
			if reply := g.nodes[1].take(0); !strings.HasPrefix(reply, want) {
				t.Fatalf("%s: %q, want %q", words, reply, want)
			}
		}

		g, saves = newSavingGroup(t)
		if reply := g.awaitOutcome(1, words); reply != replyOK || *saves != 0 {
			t.Errorf("%s at a replica that follows its primary: %q after %d saves", words, reply, *saves)
		}
	}
}

// Each has keys that no configuration lists, so it loses nothing by leaving the other again.
func TestForgottenNodesThatHaveMetEachOtherRejoin(t *testing.T) {
	n, saves := foundedNetwork(t, 5), make([]int, 5)
	keys := map[int]string{3: "foo", 4: "bar"}
	slot := func(i int) string { return strconv.Itoa(int(slots.Of([]byte(keys[i])))) }
	for i := 3; i < 5; i++ {
		n.restartWith(i, savingOptions(i, &saves[i]))
		n.run(3 * time.Second)
		n.expect(0, "CLUSTER DELSLOTS "+slot(i), replyOK)
		n.expect(i, "CLUSTER ADDSLOTS "+slot(i), replyOK)
		n.expect(i, "SET "+keys[i]+" 1", replyOK)
	}
	n.cut[3], n.cut[4] = true, true
	n.run(25 * time.Second)
	for i := 3; i < 5; i++ {
		n.expect(0, "CLUSTER DELSLOTS "+slot(i), replyOK)
		n.expect(0, "CLUSTER ADDSLOTS "+slot(i), replyOK)
		n.expect(0, "CLUSTER FORGET "+n.nodes[i].node.ID().String(), replyOK)
	}
	clear(n.cut)
	n.run(8 * time.Second)
	n.expect(3, meetWords(4), replyOK)
	n.mustAgree(3, 4)
	n.expect(3, meetWords(0), replyOK)
	n.mustAgree(0, 1, 2, 3, 4)
	n.run(time.Second)
	for i := 3; i < 5; i++ {
		if left := n.nodes[i].node.Space().Len(); saves[i] != 1 || left != 1 {
			t.Errorf("node %d has begun %d saves, and has %d keys", i, saves[i], left)
		}
	}
}
