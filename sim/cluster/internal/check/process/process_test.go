package process

import (
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestBrokenStateIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	n := run.Fakes[0]
	n.Broken = errors.New("broken")
	for range fullCheckInterval - 1 {
		n.Tick()
	}
	run.ExpectOK()
	n.Tick()
	run.Expect("node state", "node-1: broken")
	n.IsJoining = true
	n.Tick()
	run.Expect("node state", "broken")
}

func TestUndecodableInputIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	counters := &run.Fakes[0].Counted
	counters.ProtocolErrors++
	run.Ended.Emit(&facts.End{})
	run.Expect("understanding", "could not parse 1 client commands")
	counters.Bus.Unreadable++
	run.Ended.Emit(&facts.End{})
	run.Expect("understanding", "could not decode 1 peer messages")
}

func TestStormIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	for range 2 {
		run.Clock += time.Second
		for range maxBusEvents {
			run.Nodes[0].BusEvent.Emit(struct{}{})
		}
	}
	run.ExpectOK()
	run.Nodes[0].BusEvent.Emit(struct{}{})
	run.Expect("storm", "in one second")
}

func TestChangedRecordIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	n := run.Fakes[0]
	n.Load()
	for change, check := range []string{"", "lent record"} {
		record := n.Record(factstest.Set("a", "2"))
		n.Tick(record)
		n.Facts.DataLogWritten.Emit(&record)
		record.Bytes[0] += byte(change)
		n.Sync()
		run.Expect(check, "")
	}
}

func TestBrokenSealsAreFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	n, own := run.Nodes[0], [16]byte{1}
	n.Seals.Emit(&facts.SealedDatagram{Sender: own, Receiver: own})
	run.Expect("seal", "its own session")
	n.Unseals.Emit(&facts.SealedDatagram{Number: 1, Receiver: own})
	run.ExpectOK()
	n.Unseals.Emit(&facts.SealedDatagram{Number: 1, Receiver: own})
	run.Expect("seal", "replayed")
	n.Unseals.Emit(&facts.SealedDatagram{Number: 2})
	run.Expect("seal", "another boot")
}

func TestChangeInTheMiddleOfAScriptIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	n := run.Fakes[0]
	n.Facts.Execute(0, 1, nil)
	n.InScript = true
	n.Apply(1, factstest.Set("a", "1"))
	run.ExpectOK()
	n.Apply(0, factstest.Delete("a"))
	run.Expect("script isolation", "in the middle of a script")
	n.Facts.Execute(0, 2, nil)
	n.Apply(2, factstest.Set("a", "2"))
	run.Expect("script isolation", "in the middle of a script")
	n.InScript = false
	n.Apply(0, factstest.Delete("a"))
	run.ExpectOK()
}

// In an open slot, the node deletes an expired key in its own name when a script names it.
func TestScriptMayNameAnExpiredKeyOfAnOpenSlot(t *testing.T) {
	for open, check := range map[bool]string{true: "", false: "script isolation"} {
		run := factstest.New(t, 1, 1).Start(Watch)
		n, key := run.Fakes[0], factstest.Set("a", "1")
		key.ExpireAt = factstest.Epoch - 1
		n.Apply(0, key)
		if open {
			run.Open(key.Slot)
		}
		n.Facts.Execute(0, 1, nil)
		n.InScript = true
		n.Apply(0, factstest.Delete("a"))
		run.Expect(check, "")
	}
}
