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
	topology.Mark
	// retryAt is when the end is proposed next, Never while that is under way.
	retryAt time.Duration
	// returned says that the source has all keys of a slot whose import is called off.
	returned bool
	// waiting are told of the end of an import, which is not proposed before the keys are back.
	waiting []membership.Outcome
}

// endInterval is the time between an end whose outcome is unknown and the next try.
const endInterval = time.Second

func (e *markEnds) indexOf(slot slots.Slot) int {
	return slices.IndexFunc(e.ends, func(end markEnd) bool { return end.Slot == slot })
}

// beginEnd notes that the end of a mark is being proposed, and whether it was before.
func (e *markEnds) beginEnd(mark topology.Mark) (end *markEnd, again bool) {
	i := e.indexOf(mark.Slot)
	if again = i >= 0; !again {
		i = len(e.ends)
		e.ends = append(e.ends, markEnd{Mark: mark})
	}
	e.ends[i].retryAt = Never
	return &e.ends[i], again
}

// dropEnd forgets an end: it is refused, or nobody has heard of it.
func (e *markEnds) dropEnd(mark topology.Mark) {
	e.ends = slices.DeleteFunc(e.ends, func(end markEnd) bool { return end.Mark == mark })
}

// endLater has an end proposed once more, unless it is decided by then.
func (n *Node) endLater(mark topology.Mark) {
	if i := n.markEnds.indexOf(mark.Slot); i >= 0 && n.ends[i].Mark == mark {
		n.ends[i].retryAt = n.at.Now + endInterval
	}
}

// errDeposed is the answer to who waits for the end of a slot's way at a node that has lost its shard's lead. It may have proposed that end before.
const errDeposed command.Error = "ERR Another node has taken over the shard that imports the slot: the outcome is unknown"

// refreshEnding follows a change of the configuration: a mark that has gone needs no end, and a node that is no primary any more makes none.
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
		var err error // without one it has come about in another way
		if mark, _ := n.State().MarkOf(end.Slot); mark == end.Mark {
			err = errDeposed
		}
		for _, done := range end.waiting {
			done(n.State().Version, err)
		}
	}
}

// hasMark reports whether a slot is on that way, from this node or to it.
func (n *Node) hasMark(mark topology.Mark) bool {
	now, marked := n.State().MarkOf(mark.Slot)
	return marked && now == mark && (n.importing.Contains(mark.Slot) || n.migrating.Contains(mark.Slot))
}

// advanceEnding has ends proposed once more whose outcome is not known.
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

// endingDeadline returns when an end is to be proposed once more.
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
