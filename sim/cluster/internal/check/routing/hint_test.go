package routing

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// hintRun has two clients of node-3, which owns the key b. node-1 and node-2 are the other shard.
type hintRun struct {
	*factstest.Run
	node     *factstest.Node
	ordinals [3]uint64
}

const hintFor2 = "MOVED 15495 10.0.0.2:7000"

func startHints(t *testing.T) *hintRun {
	run := factstest.New(t, 2, 1).Replicate()
	Watch(monitor.Watch(&run.Run))
	run.Start().Open(3300)
	h := &hintRun{Run: run, node: run.Fakes[2]}
	from, to := run.Initial.Shards()[0], run.Initial.Shards()[1]
	run.Decide(topology.TransferSlots{
		Source: from.ID, SourceEpoch: from.Epoch, Target: to.ID, TargetEpoch: to.Epoch, Version: h.node.Config.Version,
		Slots: factstest.SlotSet(3300),
	})
	h.node.Tick()
	h.node.Facts.Settings.FailoverHints = true
	h.node.Step(&core.ClientOpened{Client: 0})
	h.node.Step(&core.ClientOpened{Client: 1})
	return h
}

// promote makes node-2 the primary. node-1 stays in sync after a handover.
func (h *hintRun) promote(handover bool) {
	change := factstest.InSync(h.node.Config, h.IDs[1])
	if handover {
		change.InSync = factstest.InSync(h.node.Config, h.IDs[0], h.IDs[1]).InSync
	}
	h.Decide(change)
	h.node.Tick()
}

// send emits a step that reads some commands, and answers the first with a redirect or executes it.
// A semicolon begins another input.
func (h *hintRun) send(client core.ClientID, commands, redirect string) {
	batch := &core.ClientBatch{}
	for input := range strings.SplitSeq(commands, "; ") {
		lines := strings.ReplaceAll(input, ", ", "\r\n") + "\r\n"
		batch.Inputs = append(batch.Inputs, core.ClientInput{Client: client, Bytes: []byte(lines)})
	}
	h.ordinals[client]++
	h.node.StepWith(batch, func() {
		if redirect == "" {
			h.node.Facts.Execute(client, h.ordinals[client], nil)
		} else {
			h.node.Facts.Refuses.Emit(facts.Refusal{Client: client, Ordinal: h.ordinals[client], Err: errors.New(redirect)})
		}
	})
}

func TestOnlyAPlainCommandGetsAHint(t *testing.T) {
	for _, test := range []struct{ before, commands, hint, failure string }{
		{"PING", "GET b", hintFor2, ""},
		{"PING", "GET b", movedTo1, `owner is at "10.0.0.2:7000"`},
		{"PING", "GET foo", hintFor2, "would not have executed"},
		{"PING", "GET b, GET b", hintFor2, "pipeline"},
		{"PING", "GET b; GET b", hintFor2, "pipeline"},
		{"PING", "EVAL script 1 b", hintFor2, "plain read or write"},
		{"ASKING", "GET b", hintFor2, "plain read or write"},
		{"MULTI", "GET b", hintFor2, "transaction"},
		{"WATCH b", "GET b", hintFor2, "transaction"},
		{"SUBSCRIBE news", "GET b", hintFor2, "subscriber"},
	} {
		h := startHints(t)
		h.promote(false)
		h.send(0, test.before, "")
		h.send(0, test.commands, test.hint)
		if test.failure == "" {
			h.ExpectOK()
		} else {
			h.Expect(check, test.failure)
		}
	}
}

func TestAnOlderConnectionGetsOneHintAfterAFailover(t *testing.T) {
	const notOwed = "owed no hint"
	h := startHints(t)
	h.promote(true)
	h.send(0, "GET b", hintFor2)
	h.Expect(check, notOwed)

	h = startHints(t)
	h.promote(false)
	h.node.Step(&core.ClientOpened{Client: 2})
	h.send(2, "GET b", hintFor2)
	h.Expect(check, notOwed)
	h.send(0, "GET b", hintFor2)
	h.ExpectOK()
	h.Clock += time.Second
	h.send(1, "GET b", hintFor2)
	h.Expect(check, "only 1s ago")
	h.Clock += spec.HintPause
	h.send(0, "GET b", hintFor2)
	h.Expect(check, notOwed)
	h.node.Facts.Settings.FailoverHints = false
	h.send(1, "GET b", hintFor2)
	h.Expect(check, "the keys are in slot 3300")
	h.node.Facts.Settings.FailoverHints = true
	h.Clock += spec.HintPeriod
	h.send(1, "GET b", hintFor2)
	h.Expect(check, notOwed)
}

// The old primary is in sync again at the end of the step in which the node learns of its successor.
func TestAHintMayFollowAFailoverWithinOneStep(t *testing.T) {
	h := startHints(t)
	h.Decide(factstest.InSync(h.node.Config, h.IDs[1]))
	rejoin := factstest.InSync(h.node.Config, h.IDs[0], h.IDs[1])
	rejoin.Primary = h.IDs[1]
	h.Decide(rejoin)
	h.node.Tick()
	h.send(0, "GET b", hintFor2)
	h.ExpectOK()
	h.Clock += spec.HintPause
	h.send(0, "GET b", hintFor2)
	h.Expect(check, "owed no hint")
}

func TestAHintMayFollowTheRemovalOfAPrimaryThatMinInSyncHasKept(t *testing.T) {
	for _, minimum := range []int64{1, 2} {
		h := startHints(t)
		h.node.Facts.Settings.MinInSync = minimum
		h.promote(true)
		h.send(0, "GET b", hintFor2)
		h.Expect(check, "owed no hint")
		h.promote(false)
		h.send(0, "GET b", hintFor2)
		if minimum == 2 {
			h.ExpectOK()
		} else {
			h.Expect(check, "owed no hint")
		}
	}
}

func TestAHintMayFollowTheRemovalOfAPrimaryThatWasReplacedInTheFirstStep(t *testing.T) {
	for _, minimum := range []int64{1, 2} {
		h := startHints(t)
		current := h.node.Config
		h.node = h.Boot(2)
		h.node.Config = current
		h.node.Facts.Settings.FailoverHints = true
		h.node.Facts.Settings.MinInSync = minimum
		h.promote(true)
		h.node.Step(&core.ClientOpened{Client: 0})
		h.promote(false)
		h.send(0, "GET b", hintFor2)
		if minimum == 2 {
			h.ExpectOK()
		} else {
			h.Expect(check, "owed no hint")
		}
	}
}
