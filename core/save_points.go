package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
)

// pointSaving saves the keys of a node that has no log, as save asks for it: when enough has changed for long enough, and before the node ends.
// While there is a log, that has every change already.
type pointSaving struct {
	points []settings.SavePoint
	// nextLook is when the points are looked at next, Never if there are none.
	nextLook time.Duration
	// ending is how the node is to end once all keys are saved, nil if it is not. endReply is for the client that wants it, nil if that is no client.
	ending   *step.StopOptions
	endReply *replies.Reply
}

const (
	// savePointInterval is the time between two checks of the save points.
	lookInterval = time.Second
	// saveRetry is the time from the start of a failed save to the next attempt.
	saveRetry = 5 * time.Second
)

// onSavePointsChanged applies the save setting.
func (n *Node) followSavePoints() {
	n.points, n.nextLook = n.settings.SavePoints(), Never
	if len(n.points) > 0 && !n.settings.AppendOnly && n.dumps() {
		n.nextLook = n.at.Now
	}
	n.refreshDuties()
}

// refusesWrites reports whether the last save failed and stop-writes-on-bgsave-error applies.
func (n *Node) savesInVain() bool {
	return n.saveFailed && n.nextLook != Never && n.settings.StopWrites
}

// unsaved returns the number of changes since the last save.
func (n *Node) unsaved() uint64 { return n.counters.Changes - n.savedChanges }

// checkPoints starts a save if a save point is due.
func (n *Node) lookAtSavePoints() {
	n.nextLook = n.at.Now + lookInterval
	since := n.at.Now - n.saveBegun
	again := n.saveFailed && since >= saveRetry
	for _, point := range n.points {
		due := (again || since >= time.Duration(point.Seconds)*time.Second) && n.unsaved() >= max(uint64(point.Changes), 1)
		if (due || again && n.savesInVain()) && !n.dumpRuns && n.replay == nil {
			_ = n.beginDump() // if a save is running, the next check tries again
			return
		}
	}
}

// pointsDeadline returns when a save point may be due, or Never.
func (n *Node) savePointsDeadline() time.Duration {
	if n.nextLook == Never || n.dumpRuns || n.unsaved() == 0 && !n.savesInVain() {
		return Never
	}
	return n.nextLook
}

// SavesAtEnd reports whether the keys must be saved before the node stops. If so, the driver stops
// it with an End event.
func (n *Node) SavesAtEnd() bool { return n.savesFor(&step.StopOptions{}) }

func (n *Node) savesFor(options *step.StopOptions) bool {
	wanted := options.Save || len(n.points) > 0 && !options.NoSave
	return wanted && !n.settings.AppendOnly && n.dumps() && n.replay == nil && n.unsaved() > 0
}

// End asks for a clean stop, like SHUTDOWN. A Stop effect follows once all keys are saved. None
// follows if the save fails.
type End struct{}

func (*End) event() {}

// saveAndStop pauses writes and stops the node once all keys are saved.
func (n *Node) endSaved(options step.StopOptions, reply *replies.Reply) {
	if n.ending != nil {
		return
	}
	n.ending, n.endReply = &options, reply
	n.Pause(false, Never)
	n.goOnEnding()
}

// continueStop stops the node if everything is saved. Otherwise it starts a save, because the one
// that just ended may have begun before the pause.
func (n *Node) goOnEnding() {
	switch {
	case n.ending == nil || n.dumpRuns:
	case n.unsaved() == 0 || n.saveFailed && n.ending.Force:
		n.at.Emit(Effect{Kind: Stop, Stop: *n.ending})
	default:
		if err := n.beginDump(); err != nil {
			n.giveUpEnding()
		}
	}
}

// cancelStop resumes service because the keys cannot be saved.
func (n *Node) giveUpEnding() {
	if n.endReply != nil {
		n.endReply.Answer(command.OutcomeReply(command.ErrShutdown), 0)
		n.relaxed = true
	}
	n.ending, n.endReply = nil, nil
	n.Unpause()
}
