package core

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// slowClients makes each command of the clients 1 and up take 0.2 s, and records who has run.
type slowClients struct {
	// The harness's clock lacks the time from passed to elapsed.
	elapsed, passed time.Duration
	ran             string
}

func (s *slowClients) Executed(client ClientID, _ uint64) {
	if client > 0 {
		s.elapsed += 200 * time.Millisecond
		s.ran += string(rune('0' + client))
	}
}

func (*slowClients) Applied(ClientID, uint64, *keyspace.Mutation)               {}
func (*slowClients) Decided(topology.Command, *topology.State, *topology.State) {}

const slowWrite = "SORT list STORE list\r\n"

func openSlowClients(t *testing.T) (*harness, *slowClients) {
	slow, options := &slowClients{}, testOptions()
	options.Observer = slow
	options.StepBudget = 20 * time.Millisecond
	options.Elapsed = func() time.Duration { return slow.elapsed }
	h := openHarness(t, options)
	for client := range ClientID(4) {
		h.open(client + 1)
	}
	return h, slow
}

// runDueSteps returns who has run in each step that the node asks for at once.
func (s *slowClients) runDueSteps(h *harness) string {
	steps := []string{s.ran}
	for {
		h.clock.Now += s.elapsed - s.passed
		s.passed = s.elapsed
		if h.node.NextDeadline() > h.clock.Now {
			return strings.TrimRight(strings.Join(steps, ","), ",")
		}
		s.ran = ""
		h.step(&DeadlineReached{})
		steps = append(steps, s.ran)
	}
}

func TestSlowCommandsOfABatchTakeTurns(t *testing.T) {
	h, slow := openSlowClients(t)
	h.step(&ClientBatch{Inputs: []ClientInput{
		{Client: 1, Bytes: []byte(strings.Repeat(slowWrite, 3))},
		{Client: 2, Bytes: []byte(slowWrite)},
		{Client: 3, Bytes: []byte(slowWrite)},
	}})
	if got := h.take(1); got != ":0\r\n" {
		t.Errorf("the first step replies %q", got)
	}
	if got, want := slow.runDueSteps(h), "1,,2,,3,,1,,1"; got != want {
		t.Errorf("the steps run the clients %s, want %s", got, want)
	}
}

// The commands of other clients can commit during the rest. A client that is alone does not rest.
func TestClientRestsAfterASlowCommand(t *testing.T) {
	for _, command := range []string{slowWrite, "LREM list 0 a\r\n"} { // the second takes the fast path
		h, slow := openSlowClients(t)
		h.send(1, strings.Repeat(command, 3))
		h.send(0, "SET a 1\r\n")
		if got := slow.runDueSteps(h); got != "1" || h.take(0) != replyOK {
			t.Errorf("%q: before the rest is over, the steps run the clients %s", command, got)
		}
		slow.ran = ""
		h.clock.Now += 25 * time.Millisecond
		if got, want := slow.runDueSteps(h), ",1,,1"; got != want {
			t.Errorf("%q: after the rest, the steps run the clients %s, want %s", command, got, want)
		}
	}
}

// A driver may measure the time since the zero Time, which gives the largest Duration.
func TestWithoutABudgetNoReadingMakesCommandsWait(t *testing.T) {
	options := testOptions()
	options.Elapsed = func() time.Duration { return math.MaxInt64 }
	openHarness(t, options).expect(0, "SET a 1", replyOK)
}

func TestClientsThatAPauseHasHeldTakeTurns(t *testing.T) {
	h, slow := openSlowClients(t)
	h.expect(0, "CLIENT PAUSE 1000 WRITE", replyOK)
	for client := range ClientID(3) {
		h.send(client+1, slowWrite)
	}
	h.expect(0, "CLIENT UNPAUSE", replyOK)
	if got, want := slow.runDueSteps(h), "1,,2,,3"; got != want {
		t.Errorf("the steps run the clients %s, want %s", got, want)
	}
}

// Messages run no command, and new input waits after the earlier, even that of a client that has left.
func TestOnlyADeadlineEndsTheWaitForATurn(t *testing.T) {
	h, slow := openSlowClients(t)
	h.send(1, slowWrite)
	h.send(2, slowWrite)
	h.step(&ClientInputEnded{Client: 2})
	h.clock.Now += time.Minute
	h.step(&MemoryMeasured{})
	h.step(&DeadlineReached{})
	if slow.ran != "1" {
		t.Errorf("the clients %s have run", slow.ran)
	}
	h.send(3, slowWrite)
	if got, want := slow.runDueSteps(h), "12,,3"; got != want || h.take(2) != ":0\r\n" {
		t.Errorf("the steps run the clients %s, want %s", got, want)
	}
}
