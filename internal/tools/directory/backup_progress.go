package directory

import (
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/storage"
)

// sizeOfLogs returns the approximate size of a node's logs.
func sizeOfLogs(dir string) (size int64) {
	entries, _ := os.ReadDir(dir) // the copy reports that
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == ".wal" {
			size += info.Size()
		}
	}
	return size
}

// meteredSource reports the progress of storage.CopyLog, by what that reads from a directory.
type meteredSource struct {
	storage.Directory
	progress *progress.Output
}

func (d meteredSource) Open(name string) (storage.File, error) {
	file, err := d.Directory.Open(name)
	if err != nil {
		return nil, err
	}
	return meteredFile{file, d.progress}, nil
}

type meteredFile struct {
	storage.File
	progress *progress.Output
}

func (f meteredFile) ReadAt(buffer []byte, offset int64) (int, error) {
	const passes = 2 // one verifies the log, and one copies it
	n, err := f.File.ReadAt(buffer, offset)
	f.progress.Add(n / passes)
	return n, err
}
