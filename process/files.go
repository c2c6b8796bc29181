package process

import (
	"errors"

	"github.com/ember-cluster/ember/storage"
)

// directory is the process's disk. It tracks open files so that they can be closed when the process
// ends.
type directory struct {
	storage.Directory
	instance *instance
}

// Create implements storage.Directory.
func (d directory) Create(name string) (storage.File, error) {
	return d.opened(d.Directory.Create(name))
}

// Open implements storage.Directory.
func (d directory) Open(name string) (storage.File, error) {
	return d.opened(d.Directory.Open(name))
}

func (d directory) opened(f storage.File, err error) (storage.File, error) {
	if err != nil {
		return nil, err
	}
	opened := &file{File: f, instance: d.instance}
	d.instance.files[opened] = struct{}{}
	return opened, nil
}

type file struct {
	storage.File
	instance *instance
}

// Close implements storage.File.
func (f *file) Close() error {
	delete(f.instance.files, f)
	return f.File.Close()
}

// errNoDirectory is returned by all disk operations if Options.Directory is empty.
var errNoDirectory = errors.New("the process has no directory: Options.Directory is empty")

// noDirectory is a storage.Directory on which every operation fails.
type noDirectory struct{}

func (noDirectory) Create(string) (storage.File, error) { return nil, errNoDirectory }
func (noDirectory) Open(string) (storage.File, error)   { return nil, errNoDirectory }
func (noDirectory) Remove(string) error                 { return errNoDirectory }
func (noDirectory) Rename(string, string) error         { return errNoDirectory }
func (noDirectory) List() ([]string, error)             { return nil, errNoDirectory }
func (noDirectory) Sync() error                         { return errNoDirectory }
