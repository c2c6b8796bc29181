package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// markEnds has the marks whose end this node has proposed, and whose outcome it does not know. A proposal that has timed out may still be decided, so the node
// goes by the worst of both, and proposes the end once more until there is an outcome. As a slot's source it ends the mark by giving the slot away (assigning.go), as
// its target by calling the import off (closing.go).
type markEnds struct {
	// ends have at most one for a slot. Invariant: the configuration has the marks, and this node is at one end of each.
	ends []markEnd
}

type markEnd struct {
	topology.OpenSlot
	// retryAt is when to propose again, or Never while a proposal is in flight.
	retryAt time.Duration
	// returned is set once the source has all keys of an aborted import.
	returned bool
	// waiting are the callbacks of an abort, which is not proposed until the keys are returned.
	waiting []membership.Outcome
}

// finishRetry is the delay before a proposal with an unknown outcome is repeated.
const endInterval = time.Second

func (e *markEnds) indexOf(slot slots.Slot) int {
	return slices.IndexFunc(e.ends, func(end markEnd) bool { return end.Slot == slot })
}

// begin records that a proposal to close a slot is in flight, and reports whether it is a retry.
func (e *markEnds) beginEnd(mark topology.OpenSlot) (end *markEnd, again bool) {
	i := e.indexOf(mark.Slot)
	if again = i >= 0; !again {
		i = len(e.ends)
		e.ends = append(e.ends, markEnd{Mark: mark})
	}
	e.ends[i].retryAt = Never
	return &e.ends[i], again
}

// drop forgets an attempt whose proposal was refused or never sent.
func (e *markEnds) dropEnd(mark topology.OpenSlot) {
	e.ends = slices.DeleteFunc(e.ends, func(end markEnd) bool { return end.Mark == mark })
}

// retryLater schedules another proposal, in case the slot is still open by then.
func (n *Node) endLater(mark topology.OpenSlot) {
	if i := n.markEnds.indexOf(mark.Slot); i >= 0 && n.ends[i].Mark == mark {
		n.ends[i].retryAt = n.at.Now + endInterval
	}
}

// errDeposed answers an abort at a node that is no longer the primary. It may have proposed the
// abort already.
const errDeposed command.Error = "ERR Another node has taken over the shard that imports the slot: the outcome is unknown"

// onConfig drops the attempts whose slot is no longer open, and all attempts if the node is no
// longer the primary.
func (n *Node) refreshEnding() {
	var over []markEnd
	n.ends = slices.DeleteFunc(n.ends, func(end markEnd) bool {
		has := n.hasMark(end.Mark)
		if !has {
			over = append(over, end)
		}
		return !has
	})
	for _, end := range over {
		var err error // nil if another proposal closed the slot
		if mark, _ := n.State().OpenSlotOf(end.Slot); mark == end.Mark {
			err = errDeposed
		}
		for _, done := range end.waiting {
			done(n.State().Version, err)
		}
	}
}

// isOpenHere reports whether that migration is still running, with this node as source or target.
func (n *Node) hasMark(mark topology.OpenSlot) bool {
	now, marked := n.State().OpenSlotOf(mark.Slot)
	return marked && now == mark && (n.importing.Contains(mark.Slot) || n.migrating.Contains(mark.Slot))
}

// advanceOpenSlots retries deferred assignments, purge checks, and proposals with an unknown
// outcome.
func (n *Node) advanceEnding() {
	if len(n.departures) > 0 {
		n.assignDeparted()
	}
	if len(n.inquiries) > 0 {
		n.answerInquiries()
	}
	if n.endingDeadline() > n.at.Now {
		return
	}
	for _, end := range slices.Clone(n.ends) {
		switch ignore := func(uint64, error) {}; {
		case end.retryAt > n.at.Now:
		case n.migrating.Contains(end.Slot):
			n.assignMarked(end.Mark, ignore)
		default:
			n.closeImport(end.Mark, ignore)
		}
	}
}

// deadline returns the time of the next retry, or Never.
func (n *Node) endingDeadline() time.Duration {
	deadline := Never
	for i := range n.ends {
		deadline = min(deadline, n.ends[i].retryAt)
	}
	return deadline
}

func (n *Node) checkEnding() error {
	for _, end := range n.ends {
		if !n.hasMark(end.Mark) {
			return fmt.Errorf("core: the way of slot %d is to be ended, which is not on it", end.Slot)
		}
	}
	return nil
}
