package save

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/settings"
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
	// leavesAsPrimary is set once a shutdown has found the node to be the primary.
	leavesAsPrimary bool
	// diskWaits are the SAVE commands that wait for the data log.
	diskWaits []diskWait
	// until is the data log position for which a save waits, or 0.
	until uint64
	// background is set during a BGSAVE that writes no file.
	background bool
	// began is when the current or last save started.
	began time.Duration
	// took is the duration of the last save.
	took time.Duration
	// failed is set if the last save failed.
	failed bool
	// count is the number of successful saves.
	count uint64
	// savedChanges is Counters.Changes when the last successful save began.
	savedChanges uint64
	// loaded counts the keys from the data log until a save has them.
	loaded uint64
	// point is the state at which the current or last save began.
	point savePoint

	// dumping is set while the driver writes an RDB file.
	dumping bool
	// dumpWaits are the SAVE commands that wait for the file.
	dumpWaits []diskWait

	// points is the parsed save setting.
	points []settings.SavePoint
	// NextCheck is when the points are checked next, or Never if they do not apply.
	NextCheck time.Duration
	// stop is the shutdown that waits, or nil.
	stop *stop

	host       Host
	saveDump   func()
	saveAtStop func() bool
	store      *shard.Store
	cluster    *membership.Node
	marks      *marks.Set
	clients    *clients.Table
	at         *step.Current
	context    *command.Context
	settings   *settings.Settings
	counters   *env.Counters
	dirty      *env.Dirty
}

// New returns a saver. saveDump and saveAtStop are those of core.Options, and may be nil.
func New(e *env.Env, host Host, store *shard.Store, table *clients.Table, saveDump func(), saveAtStop func() bool) Saver {
	return Saver{
		host: host, saveDump: saveDump, saveAtStop: saveAtStop, store: store, clients: table, cluster: e.Cluster, marks: e.Marks,
		at: e.At, context: e.Context, settings: e.Settings, counters: e.Counters, dirty: e.Dirty,
	}
}

// Start is called in the node's first step, which counts as a save.
func (s *Saver) Start() {
	s.context.LastSave = s.at.Wall
	s.began = s.at.Now
}

// Loaded is called when the node has loaded its keys. The dump may lack those from a data log.
func (s *Saver) Loaded(keys int) {
	if s.settings.AppendOnly {
		s.loaded = uint64(keys)
	}
}

// savePoint is the end of the data log and Counters.Changes at one time.
type savePoint struct{ position, changes uint64 }

// diskWait is a client whose SAVE waits for the data log to reach a position.
type diskWait struct {
	reply    *replies.Reply
	position uint64
}

// Persisted ends the save and answers the clients that the synced data log now covers.
func (s *Saver) Persisted() {
	if s.store.HasGap() {
		return
	}
	if s.until > 0 && s.until <= s.store.Synced() {
		s.endSave(false)
	}
	s.answerWaits(s.store.Synced(), nil)
}

func (s *Saver) beginSave() {
	s.began = s.at.Now
	s.point = savePoint{position: s.store.Log().Last(), changes: s.counters.Changes}
}

// endSave ends a save. Nothing else sets LASTSAVE, because backup scripts copy the file when it
// changes.
func (s *Saver) endSave(failed bool) {
	s.took = s.at.Now - s.began
	s.until = 0
	s.failed = failed
	s.background = false
	if !failed {
		s.count++
		s.context.LastSave = s.at.Wall
		s.savedChanges = s.point.changes
		s.loaded = 0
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
	s.dirty.Cluster = true // see shard.AckWaits.Answer
}

// Save starts a save (BGSAVE).
func (s *Saver) Save() error {
	if s.writesDump() {
		return s.beginDump()
	}
	if err := s.store.Unusable(); err != nil {
		return err
	}
	if s.background {
		return command.ErrSaving
	}
	s.background = true
	s.syncLog()
	return nil
}

// syncLog begins a save that writes no file, or extends the one that is running.
func (s *Saver) syncLog() {
	s.beginSave()
	if s.store.AllSynced() {
		s.endSave(false)
		return
	}
	s.until = s.point.position
	s.store.SyncSoon()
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
	if err := s.store.Unusable(); err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	s.syncLog()
	if s.until == 0 {
		ctx.Reply.Simple("OK")
		return
	}
	s.diskWaits = append(s.diskWaits, diskWait{s.clients.AnswerLater(), s.until})
}

// LogRestarted lowers the awaited positions to last, from where the data log continues.
func (s *Saver) LogRestarted(last uint64) {
	for i := range s.diskWaits {
		s.diskWaits[i].position = min(s.diskWaits[i].position, last)
	}
	s.until = min(s.until, last)
	s.point.position = min(s.point.position, last)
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
