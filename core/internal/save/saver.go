package save

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
)

// Host is the node, as the saver sees it.
type Host interface {
	// RefusalChanged is called when the result of RefusesWrites may have changed.
	RefusalChanged()
	// Pause and Unpause are those of command.Server.
	Pause(all bool, duration time.Duration)
	Unpause()
}

// Saver owns the saves of a node.
type Saver struct {
	// diskWaits are the SAVE commands that wait for the data log.
	diskWaits []diskWait
	// until is the data log position for which a BGSAVE waits, or 0.
	until uint64
	// began is when the current or last save started.
	began time.Duration
	// took is the duration of the last save.
	took time.Duration
	// failed is set if the last save failed.
	failed bool
	// count is the number of successful saves.
	count uint64
	// savedChanges is Counters.Changes as of LASTSAVE.
	savedChanges uint64
	// next becomes LASTSAVE once the log is synced up to its position.
	next savePoint

	// dumping is set while the driver writes an RDB file.
	dumping bool
	// dumpPoint is the state at which that file began.
	dumpPoint savePoint
	// dumpWaits are the SAVE commands that wait for the file.
	dumpWaits []diskWait

	// points is the parsed save setting.
	points []settings.SavePoint
	// NextCheck is when the points are checked next, or Never if they do not apply.
	NextCheck time.Duration
	// stop is the shutdown that waits, or nil.
	stop *stop

	host     Host
	saveDump func()
	store    *store.Store
	cluster  *membership.Node
	marks    *marks.Set
	clients  *clients.Table
	at       *step.Current
	context  *command.Context
	settings *settings.Settings
	counters *env.Counters
	dirty    *env.Dirty
}

// New returns a saver. saveDump is core.Options.SaveDump, and may be nil.
func New(e *env.Env, host Host, store *store.Store, table *clients.Table, saveDump func()) Saver {
	return Saver{
		host: host, saveDump: saveDump, store: store, clients: table, cluster: e.Cluster, marks: e.Marks,
		at: e.At, context: e.Context, settings: e.Settings, counters: e.Counters, dirty: e.Dirty,
	}
}

// Start is called in the node's first step, which counts as a save.
func (s *Saver) Start() { s.context.LastSave, s.began = s.at.Wall, s.at.Now }

type savePoint struct {
	position, changes uint64
	wall              int64
}

// diskWait is a client whose SAVE waits for the data log to reach a position.
type diskWait struct {
	reply    *replies.Reply
	position uint64
}

// Persisted advances LASTSAVE and answers the saves that the synced data log now covers.
func (s *Saver) Persisted() {
	switch {
	case s.store.HasGap():
		return
	case s.store.AllSynced():
		s.MarkAllSaved()
	case s.next.position <= s.store.Synced():
		s.context.LastSave, s.savedChanges = s.next.wall, s.next.changes
		s.next = s.now()
	}
	if s.until > 0 && s.until <= s.store.Synced() {
		s.endSave(false)
	}
	s.answerWaits(s.store.Synced(), nil)
}

// MarkAllSaved records that all data are on disk.
func (s *Saver) MarkAllSaved() {
	s.next = s.now()
	s.context.LastSave, s.savedChanges = s.next.wall, s.next.changes
}

func (s *Saver) now() savePoint {
	return savePoint{position: s.store.Log().Last(), changes: s.counters.Changes, wall: s.at.Wall}
}

func (s *Saver) endSave(failed bool) {
	s.took, s.until, s.failed = s.at.Now-s.began, 0, failed
	if !failed {
		s.count++
	}
	s.host.RefusalChanged()
}

// answerWaits answers the clients that wait for position or an earlier one.
func (s *Saver) answerWaits(position uint64, outcome error) {
	s.diskWaits = slices.DeleteFunc(s.diskWaits, func(w diskWait) bool {
		if w.position > position {
			return false
		}
		w.reply.Answer(command.OutcomeReply(outcome), 0)
		s.dirty.Cluster = true
		return true
	})
}

// Fail fails the saves that wait for the data log.
func (s *Saver) Fail(reason error) {
	if s.until > 0 {
		s.endSave(true)
	}
	s.answerWaits(math.MaxUint64, reason)
	s.dirty.Cluster = true // see store.AckWaits.Answer
}

// Save starts a save (BGSAVE).
func (s *Saver) Save() error {
	if s.writesDump() {
		return s.beginDump()
	}
	if err := s.store.Unusable(); err != nil {
		return err
	}
	if s.until > 0 {
		return command.ErrSaving
	}
	s.began = s.at.Now
	if s.store.AllSynced() {
		s.MarkAllSaved()
		s.endSave(false)
	} else {
		s.until = s.store.Log().Last()
		s.store.SyncSoon()
	}
	return nil
}

// Saved answers the current client once all data are saved (SAVE).
func (s *Saver) Saved(ctx *command.Context) {
	if s.writesDump() {
		if err := s.beginDump(); err != nil {
			ctx.Reply.Error(err.Error())
		} else {
			s.awaitDump()
		}
		return
	}
	switch err := s.store.Unusable(); {
	case err != nil:
		ctx.Reply.Error(err.Error())
	case s.store.AllSynced():
		s.MarkAllSaved()
		ctx.Reply.Simple("OK")
	default:
		s.diskWaits = append(s.diskWaits, diskWait{s.clients.AnswerLater(), s.store.Log().Last()})
		s.store.SyncSoon()
	}
}

// LogRestarted lowers the awaited positions to last, from where the data log continues.
func (s *Saver) LogRestarted(last uint64) {
	for i := range s.diskWaits {
		s.diskWaits[i].position = min(s.diskWaits[i].position, last)
	}
	s.until, s.next = min(s.until, last), s.now()
}

// Progress describes the saves, for INFO.
type Progress struct {
	// Running is set during a save, and Failed if the last one failed.
	Running, Failed bool
	// Count is the number of successful saves, and Unsaved that of the changes since the last.
	Count, Unsaved uint64
	// Began is when the current or last save started, and Took is the duration of the last one.
	Began, Took time.Duration
}

// Progress returns the state of the saves.
func (s *Saver) Progress() Progress {
	return Progress{Running: s.until > 0 || s.dumping, Failed: s.failed, Count: s.count, Unsaved: s.unsaved(), Began: s.began, Took: s.took}
}
