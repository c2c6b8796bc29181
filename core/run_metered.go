package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/stopwatch"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file counts commands for CLUSTER SLOT-STATS (package slotload). Its functions take the place
// of those in run.go and run_fast.go while the meter is on, so that other nodes pay nothing for it.

// multiBytes is the size of the request MULTI. It has no slot yet, so its EXEC counts it.
const multiBytes = len("*1\r\n$5\r\nMULTI\r\n")

// runMetered is run for a client's command.
func (n *Node) runMetered(c *clients.Client, p *clients.Request) {
	keys, slot, request := p.Keys, p.Slot, n.requestSize(p)
	if p.Spec == execSpec {
		keys = c.QueueKeys
		slot = c.QueueSlot
		request += multiBytes
	}
	if keys != clients.OneSlot {
		n.run(p.Spec, p.Args, p.Slot)
		return
	}
	if !p.Spec.Brief(len(p.Args)) || request > stopwatch.MaxGroupedBytes {
		n.endEarlierGroup()
	}
	before := n.readMeters()
	n.run(p.Spec, p.Args, p.Slot)
	n.chargeSlot(slot, request, before)
}

// executeMetered is executeSeries.
func (n *Node) executeMetered(r *batch.Input, series []clients.Request, brief bool) (executed int) {
	if len(series) == 0 {
		return 0
	}
	if !brief { // so the series has one command
		n.endEarlierGroup()
		request, before := n.requestSize(&series[0]), n.readMeters()
		executed = n.executeSeries(r, series, brief)
		n.chargeSlot(series[0].Slot, request, before)
		return executed
	}
	start := r.Executed
	executed = n.executeSeries(r, series, brief)
	series = series[:executed]
	meter := n.load // the loop need not load a copy's fields again after each store
	untimed := slices.Grow(meter.Untimed, len(series))
	added := untimed[len(untimed):][:len(series)]
	for i := range series {
		p := &series[i]
		load := meter.Of(p.Slot)
		load.In += int64(p.End - start)
		load.Out += int64(p.ReplySize)
		added[i] = p.Slot
		start = p.End
	}
	n.load.Untimed = untimed[:len(untimed)+len(added)]
	return executed
}

// meterReading is the state of the node before a command.
type meterReading struct {
	time               time.Duration
	replyEnd           int
	grouped, continued int
}

// requestSize returns the bytes of the next command that a client's input executes.
func (n *Node) requestSize(p *clients.Request) int { return p.End - n.batch.Inputs[p.Input].Executed }

// endEarlierGroup precedes a command that is timed alone, so that its reading has no earlier time.
func (n *Node) endEarlierGroup() {
	if n.stopwatch.Grouped() > 0 {
		n.stopwatch.EndGroup()
	}
}

func (n *Node) readMeters() meterReading {
	return meterReading{n.stopwatch.Last(), n.replyEnd(&n.out.Writer), n.stopwatch.Grouped(), len(n.continued)}
}

// chargeSlot adds what has happened since a reading to the load of a slot.
func (n *Node) chargeSlot(slot slots.Slot, requestSize int, before meterReading) {
	if !n.load.On() { // a transaction has turned it off
		return
	}
	load := n.load.Of(slot)
	load.Time += n.stopwatch.Last() - before.time
	load.In += int64(requestSize)
	load.Out += int64(max(n.replyEnd(&n.out.Writer)-before.replyEnd, 0))
	if n.stopwatch.Grouped() > before.grouped {
		n.load.Untimed = append(n.load.Untimed, slot)
	}
	if len(n.continued) > before.continued {
		n.continued[before.continued].metered = true
		n.continued[before.continued].slot = slot
	}
}

// resetMovedSlots clears the load of the slots that have joined or left the node's shard.
func (n *Node) resetMovedSlots(before *topology.State) {
	slotsIn := func(state *topology.State) slots.Set {
		shard, _ := state.ShardOf(n.view.Self)
		return state.SlotsOf(shard.ID)
	}
	had, has := slotsIn(before), slotsIn(n.State())
	n.load.Reset(had.Subtract(has).Union(has.Subtract(had)))
}
