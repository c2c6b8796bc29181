package logdriver

import "github.com/ember-cluster/ember/storage"

// The functions of this file wait for the disk. They do not use the Machine, so that the driver can
// go on appending meanwhile.

// SyncAndRelease makes the written records durable, and returns the durable position. Only then
// does it remove the records before a position, so that the old copy of the data is never removed
// before the new one is safe.
func SyncAndRelease(log *storage.Log, before uint64) (position uint64, err error) {
	position, err = log.Sync()
	if err != nil {
		return 0, err
	}
	return position, log.Release(before)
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
