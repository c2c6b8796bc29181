package node

import (
	"errors"
	"iter"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// slowDisk makes a log's Sync take virtual time, during which the node keeps appending. The sync
// may or may not cover those later records. The underlying simulated disk is instantaneous, so Sync
// runs as a coroutine that suspends in one of its file or directory syncs:
//
//	driver   begin ──────► events: the node appends ──────► end
//	Sync       └─► file.Sync, suspends          resumes ◄────┘ … returns
type slowDisk struct {
	storage.Directory
	// wait suspends the running Sync, and reports whether the process is still alive when it
	// resumes. It is nil while no Sync runs.
	wait func() bool
	// quick is the number of file and directory syncs that complete at once, before the slow one.
	quick int
	// early makes the slow sync take effect when it begins instead of when it ends.
	early bool
	// removed counts the files that were removed since the last call of takeRemoved.
	removed int
}

// errGone ends the Sync of a process that has died. It is never reported.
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

// Remove implements storage.Directory.
func (d *slowDisk) Remove(name string) error {
	d.removed++
	return d.Directory.Remove(name)
}

// takeRemoved returns the number of files that were removed since its last call.
func (d *slowDisk) takeRemoved() int {
	removed := d.removed
	d.removed = 0
	return removed
}

// Sync implements storage.Directory.
func (d *slowDisk) Sync() error { return d.take(d.Directory.Sync) }

// take runs a file or directory sync, and suspends if it is the slow one.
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

// slowSync runs a log's syncs. They all run in one coroutine, so that its stack grows only once.
type slowSync struct {
	// resume starts or resumes a sync, and reports whether it suspended. It is nil before the first
	// sync.
	resume func() (stopped, alive bool)
	// abandon ends the coroutine.
	abandon func()
	// log is the log being synced, or nil, and disk is its disk.
	log  *storage.Log
	disk *slowDisk
	// removal is what the sync removes.
	removal logdriver.Removal
	stopped bool

	outcome logdriver.Outcome
	err     error
}

// begin starts logdriver.SyncAndRelease.
func (s *slowSync) begin(log *storage.Log, removal logdriver.Removal, disk *slowDisk, source *random.Stream) {
	disk.early = source.Chance(random.Million / 2)
	disk.quick = 0
	if source.Chance(random.Million / 4) {
		disk.quick = 1 + source.IntN(5)
	}
	s.log = log
	s.removal = removal
	s.disk = disk
	if s.resume == nil {
		s.resume, s.abandon = iter.Pull(s.run)
	}
	s.stopped, _ = s.resume()
}

// run is the coroutine.
func (s *slowSync) run(yield func(stopped bool) bool) {
	for alive := true; alive; alive = yield(false) {
		s.disk.wait = func() bool { return yield(true) }
		s.outcome, s.err = logdriver.SyncAndRelease(s.log, s.removal)
		s.disk.wait = nil
	}
}

// busy reports whether a sync is running.
func (s *slowSync) busy() bool { return s.log != nil }

// end completes the running sync and returns its results.
func (s *slowSync) end() (logdriver.Outcome, error) {
	for s.stopped {
		s.stopped, _ = s.resume()
	}
	s.log = nil
	s.disk = nil
	return s.outcome, s.err
}

// close ends the coroutine after the process has died.
func (s *slowSync) close() {
	if s.abandon != nil {
		s.abandon()
		*s = slowSync{}
	}
}
