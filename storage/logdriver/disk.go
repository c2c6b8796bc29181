package logdriver

import "github.com/ember-cluster/ember/storage"

// The functions of this file wait for the disk. They do not use the Machine, so that the driver can
// go on appending meanwhile.

// Removal is what one sync removes: at most Segments segments, which have only records before
// Before.
type Removal struct {
	Before   uint64
	Segments int64
}

// Outcome is the result of a sync that has succeeded.
type Outcome struct {
	// Position is the position up to which the log is durable.
	Position uint64
	// More is set if released segments are left for the next sync.
	More bool
}

// SyncAndRelease makes the written records durable. Only then does it remove released records, so
// that the old copy of the data is never removed before the new one is safe.
func SyncAndRelease(log *storage.Log, removal Removal) (outcome Outcome, err error) {
	outcome.Position, err = log.Sync()
	outcome.More = err == nil
	for i := int64(0); outcome.More && i < removal.Segments; i++ {
		outcome.More, err = log.ReleaseOldest(removal.Before)
	}
	return outcome, err
}

// Reopen tries to reopen a failed log on a disk with room bytes of free space, and returns its last
// position. It succeeds only if all durable records are still there.
func Reopen(log *storage.Log, room int64) (last uint64, err error) {
	if err := log.Reopen(room); err != nil {
		return 0, err
	}
	// After a failed Release the storage has nothing to recover, so its Reopen has synced nothing.
	if _, err := log.Sync(); err != nil {
		return 0, err
	}
	return log.Last(), nil
}
