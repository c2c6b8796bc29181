package dev

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/core/store/settings"
)

// shareDump links dir's dump file and AOF, if any, into the directories of a new cluster. Each node
// loads the keys of its own slots from them.
func shareDump(dir string, nodes []string) error {
	for _, name := range []string{settings.Default().DumpFile, "appendonlydir", "appendonly.aof"} {
		shared, err := filepath.Abs(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if _, err := os.Stat(shared); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for _, node := range nodes {
			if err := os.Symlink(shared, filepath.Join(node, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
