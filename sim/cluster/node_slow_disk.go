package cluster

import (
	"errors"
	"iter"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
)

// slowDisk is a node's disk on which a sync of a log takes time, and the node goes on meanwhile: it appends records, of which the sync may or may
// not make durable what the disk has got before the end. The simulated disk below does everything at once, so the log's Sync runs as a coroutine,
// which stops in one of the syncs of files and directories that it consists of:
//
//	driver   begins ─────► events: the node appends ─────► ends
//	Sync        └─► file.Sync, stops            goes on ◄───┘ … returns
type slowDisk struct {
	storage.Directory
	// wait stops the Sync that runs, and reports whether the node's process is still there when it goes on. Nil while none runs.
	wait func() bool
	// quick is how many syncs of files and directories are over at once before the one that takes the time. Early says that the disk does that one
	// when it begins, not at its end.
	quick int
	early bool
}

// errGone ends the Sync of a process that has gone meanwhile. Nobody hears of it.
var errGone = errors.New("cluster: the process of this log has ended")

// Create implements storage.Directory.
func (d *slowDisk) Create(name string) (storage.File, error) {
	return d.opened(d.Directory.Create(name))
}

// Open implements storage.Directory.
func (d *slowDisk) Open(name string) (storage.File, error) { return d.opened(d.Directory.Open(name)) }

func (d *slowDisk) opened(file storage.File, err error) (storage.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{file, d}, nil
}

// Sync implements storage.Directory.
func (d *slowDisk) Sync() error { return d.take(d.Directory.Sync) }

// take lets a sync of a file or of the directory take its time.
func (d *slowDisk) take(sync func() error) error {
	d.quick--
	if d.wait == nil || d.quick != -1 {
		return sync()
	}
	if d.early {
		err := sync()
		if !d.wait() {
			return errGone
		}
		return err
	}
	if !d.wait() {
		return errGone
	}
	return sync()
}

// slowFile is a file on a slowDisk.
type slowFile struct {
	storage.File
	disk *slowDisk
}

// Sync implements storage.File.
func (f slowFile) Sync() error { return f.disk.take(f.File.Sync) }

// logSync is the sync of a log that is under way. All Syncs of a log run in one coroutine, one after the other, whose stack grows once.
type logSync struct {
	syncing bool
	// resume lets a Sync begin or go on, and reports whether it has stopped on its way; abandon ends the coroutine. Nil before the first one.
	resume  func() (stopped, alive bool)
	abandon func()
	// running is the log whose Sync runs, on the disk below, from begins to ends. Nil while none does.
	running *storage.Log
	below   *slowDisk
	stopped bool

	position uint64
	err      error
	// release is a position before which the records are to be released when the Sync has ended, 0 if there is none: it has the log to itself.
	release uint64
	// knowsFailure is set once the node was told that the log has failed, until it is open again. Each failure is told once: behind that the log is
	// opened again, once.
	knowsFailure bool
}

// begins begins the Sync of a log on a disk.
func (s *logSync) begins(log *storage.Log, disk *slowDisk, source *random.Stream) {
	if s.busy() {
		return
	}
	disk.early, disk.quick = source.Chance(random.Million/2), 0
	if source.Chance(random.Million / 4) {
		disk.quick = 1 + source.IntN(5)
	}
	s.running, s.below = log, disk
	if s.resume == nil {
		s.resume, s.abandon = iter.Pull(s.run)
	}
	s.stopped, _ = s.resume()
}

// run is the coroutine.
func (s *logSync) run(yield func(stopped bool) bool) {
	for alive := true; alive; alive = yield(false) {
		s.below.wait = func() bool { return yield(true) }
		s.position, s.err = s.running.Sync()
		s.below.wait = nil
	}
}

// ends has the Sync come to its end, and returns up to where the log is durable.
func (s *logSync) ends(log *storage.Log) (position uint64, err error) {
	s.syncing = false
	if !s.finish() { // another log was synced when this one began
		return log.Sync()
	}
	return s.position, s.err
}

// busy reports whether a Sync runs.
func (s *logSync) busy() bool { return s.running != nil }

// finish lets a Sync that runs come to its end, and reports whether there was one.
func (s *logSync) finish() bool {
	if !s.busy() {
		return false
	}
	for s.stopped {
		s.stopped, _ = s.resume()
	}
	s.running, s.below = nil, nil
	return true
}

// vanish ends what is left of the Syncs of a process that has ended.
func (s *logSync) vanish() {
	if s.abandon != nil {
		s.abandon()
		*s = logSync{}
	}
}
