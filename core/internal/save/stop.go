package save

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/replies"
)

// This file stops a node:
//
//	SHUTDOWN or End ─► pass on the roles (departure.go) ─► save the keys, if needed ─► Stop

// stop is a shutdown that waits.
type stop struct {
	options step.StopOptions
	// replies are those of the SHUTDOWN commands. They are sent only if the shutdown is cancelled.
	replies []*replies.Reply
	// departure is nil once the node has passed on its roles.
	departure *departure
	// saving is set once writes are paused for the last save.
	saving bool
	// lastBegun is set once a save has begun after that.
	lastBegun bool
	// byDriver is set if the driver has asked for it. Only a failed save cancels it then.
	byDriver bool
	// emitted is set once it has ended in a Stop effect.
	emitted bool
}

// NeededBeforeStop reports whether the keys must be saved before the node stops.
func (s *Saver) NeededBeforeStop(options *step.StopOptions) bool {
	byDefault := len(s.points) > 0 || s.driverNeedsDump()
	wanted := options.Save || (byDefault && !options.NoSave)
	return wanted && s.writesDump() && s.store.Dumps.Possible() && s.dumpIsOutdated()
}

// dumpIsOutdated reports whether the dump may differ from the keys. Even a data log without keys
// may have deleted those of the dump.
func (s *Saver) dumpIsOutdated() bool {
	return s.unsaved() > 0 || (s.settings.AppendOnly && s.count == 0)
}

// Stop runs SHUTDOWN. While a script is suspended it implies NOW, because the script may never end.
func (s *Saver) Stop(options command.StopOptions) error {
	if err := s.stopRefusal(&options); err != nil {
		return err
	}
	if s.stop == nil {
		s.stop = &stop{departure: s.beginDeparture()}
	}
	pending := s.stop
	pending.options = options
	if options.Now || s.store.Held() {
		pending.departure = nil
	}
	s.advanceStop()
	if s.stop == nil && !pending.emitted {
		return command.ErrShutdown
	}
	// Only a cancelled shutdown is answered. No later reply may take the place of this one.
	pending.replies = append(pending.replies, s.clients.AnswerLater())
	return nil
}

// stopRefusal refuses SHUTDOWN while the data log has failed or is outdated, because some data then
// exist only in memory.
func (s *Saver) stopRefusal(options *step.StopOptions) error {
	switch {
	case options.Force, options.NoSave:
	case s.store.Log().Failure() != "" && s.store.Log().Kept() > 0:
		return command.ErrShutdown
	case s.store.Outdated():
		s.at.Log(step.LogEvent{Event: step.DataOutdated})
		return command.ErrShutdown
	}
	return nil
}

// End stops the node at the driver's request; see core.End.
func (s *Saver) End(handOver bool) {
	switch {
	case s.stop != nil:
		s.stop.byDriver = true
	case handOver:
		s.stop = &stop{byDriver: true, departure: s.beginDeparture()}
		s.advanceStop()
	default:
		s.stop = &stop{byDriver: true}
		s.beginLastSave()
	}
}

// Stops reports whether a shutdown waits.
func (s *Saver) Stops() bool { return s.stop != nil }

// AdvanceStop continues a shutdown that waits for the cluster.
func (s *Saver) AdvanceStop() {
	if s.stop == nil || s.stop.departure == nil || s.departs(s.stop.departure) {
		return
	}
	// The data log may have failed while SHUTDOWN waited.
	s.stop.departure = nil
	if !s.stop.byDriver && s.stopRefusal(&s.stop.options) != nil {
		s.cancelStop()
	}
	s.advanceStop()
}

// StopDeadline returns when AdvanceStop must run next, or Never.
func (s *Saver) StopDeadline() time.Duration {
	if s.stop == nil || s.stop.departure == nil {
		return step.Never
	}
	return s.stop.departure.checkAt
}

// advanceStop takes a shutdown as far as it can go in this step.
func (s *Saver) advanceStop() {
	if s.stop == nil || (s.stop.departure != nil && s.departs(s.stop.departure)) {
		return
	}
	s.stop.departure = nil
	switch {
	case s.stop.saving && !s.stop.options.NoSave:
		s.continueStop()
	case s.NeededBeforeStop(&s.stop.options):
		s.beginLastSave()
	default:
		s.emitStop()
	}
}

// beginLastSave pauses writes and stops the node once all keys are saved.
func (s *Saver) beginLastSave() {
	s.stop.saving = true
	s.host.Pause(false, step.Never)
	s.continueStop()
}

// continueStop stops the node if everything is saved. Otherwise it starts a save, because the one
// that just ended may have begun before the pause.
func (s *Saver) continueStop() {
	switch {
	case s.stop == nil || !s.stop.saving || s.dumping:
	case s.settings.AppendOnly:
		if !s.tryLastDump() {
			s.emitStop()
		}
	case s.unsaved() == 0, s.failed && s.stop.options.Force, !s.store.Dumps.Possible():
		s.emitStop()
	// A replica's keys go on changing, because its primary's writes are not paused.
	case s.stop.lastBegun && (s.failed || s.store.Status.Replica()):
		s.emitStop()
	default:
		s.stop.lastBegun = true
		if err := s.beginDump(); err != nil {
			s.cancelStop()
		}
	}
}

// stopNeedsDump reports whether a failed save cancels the shutdown that waits.
func (s *Saver) stopNeedsDump() bool {
	isAskedFor := s.reliesOnDump() || (s.stop.options.Save && !s.settings.AppendOnly)
	return isAskedFor && !s.stop.options.Force && s.store.Dumps.Possible()
}

// tryLastDump begins the one dump that a node with a data log attempts before it stops, and reports
// whether it has. It does not wait for a suspended script.
func (s *Saver) tryLastDump() bool {
	if s.stop.lastBegun || s.store.Held() || !s.NeededBeforeStop(&s.stop.options) {
		return false
	}
	s.stop.lastBegun = true
	s.until = 0 // this save replaces one that waits for the data log
	if s.stop.options.Save || s.driverNeedsDump() {
		return s.beginDump() == nil // no write follows, so the dump may use the data log's reserve
	}
	return s.beginAutomaticDump() == nil
}

func (s *Saver) driverNeedsDump() bool { return s.saveAtStop != nil && s.saveAtStop() }

// emitStop asks the driver to stop the node. It pauses all clients, because no dump would have the
// writes of the commands that follow in this step.
func (s *Saver) emitStop() {
	s.host.Pause(true, step.Never)
	s.at.Emit(step.Effect{Kind: step.Stop, Stop: s.stop.options})
	s.stop.emitted = true
	s.stop = nil
}

const (
	errNoShutdown command.Error = "ERR No shutdown in progress."
	errByDriver   command.Error = "ERR This shutdown was not begun by SHUTDOWN, and cannot be aborted"
)

// AbortStop runs SHUTDOWN ABORT.
func (s *Saver) AbortStop() error {
	switch {
	case s.stop == nil:
		return errNoShutdown
	case s.stop.byDriver:
		return errByDriver
	}
	s.cancelStop()
	return nil
}

// cancelStop resumes service. A primary that has handed over remains a replica.
func (s *Saver) cancelStop() {
	for _, reply := range s.stop.replies {
		reply.Answer(command.OutcomeReply(command.ErrShutdown), 0)
	}
	if s.stop.saving {
		s.host.Unpause()
	}
	s.stop = nil
	s.leavesAsPrimary = false
	s.store.Failovers.SetLeaving(false)
}
