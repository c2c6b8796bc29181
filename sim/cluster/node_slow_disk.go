package cluster

import (
	"errors"
	"iter"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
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

// logSync is the state of a log's syncs. They all run in one coroutine, so that its stack grows
// only once.
type logSync struct {
	syncing bool
	// resume starts or resumes a Sync, and reports whether it suspended. It is nil before the first
	// Sync.
	resume func() (stopped, alive bool)
	// abandon ends the coroutine.
	abandon func()
	// running is the log being synced, or nil, and below is its disk.
	running *storage.Log
	below   *slowDisk
	stopped bool

	position uint64
	err      error
	// release is the position of a deferred Release, or 0. It must wait because Sync needs
	// exclusive use of the log.
	release uint64
	// failureReported is set from when a failure is reported to the node until the log is reopened,
	// so that each failure causes one report and one reopen.
	failureReported bool
}

// begin starts a Sync of log.
func (s *logSync) begin(log *storage.Log, disk *slowDisk, source *random.Stream) {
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

// end completes the Sync and returns the durable position.
func (s *logSync) end(log *storage.Log) (position uint64, err error) {
	s.syncing = false
	if !s.finish() { // another log's Sync was running when this one should have begun
		return log.Sync()
	}
	return s.position, s.err
}

// busy reports whether a Sync is running.
func (s *logSync) busy() bool { return s.running != nil }

// finish completes a running Sync, and reports whether there was one.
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

// close ends the coroutine after the process has died.
func (s *logSync) close() {
	if s.abandon != nil {
		s.abandon()
		*s = logSync{}
	}
}
