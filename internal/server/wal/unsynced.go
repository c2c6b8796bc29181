package wal

import "github.com/ember-cluster/ember/storage"

// Unsynced returns a directory whose syncs do nothing. It is only for data that need not survive a
// crash of the machine, as in an application's tests.
func Unsynced(directory storage.Directory) storage.Directory { return unsyncedDirectory{directory} }

type unsyncedDirectory struct{ storage.Directory }

type unsyncedFile struct{ storage.File }

func (d unsyncedDirectory) Create(name string) (storage.File, error) {
	return unsynced(d.Directory.Create(name))
}

func (d unsyncedDirectory) Open(name string) (storage.File, error) {
	return unsynced(d.Directory.Open(name))
}

func (unsyncedDirectory) Sync() error { return nil }

func (unsyncedFile) Sync() error { return nil }

func unsynced(file storage.File, err error) (storage.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{file}, nil
}
