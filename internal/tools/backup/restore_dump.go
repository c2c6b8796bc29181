package backup

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// openDump verifies an RDB file, and describes it as a backup of all slots from no known cluster.
// Nothing says which slots the file is meant for, so it must have a key of the wanted ones.
func openDump(path string, info fs.FileInfo, wanted slots.Set) (*manifest, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := backupFile{Name: filepath.Base(path), Slots: slots.All().String(), Part: wholePart, Bytes: info.Size()}
	hasWanted := false
	_, err = rdb.ReadEntries(file, f.Bytes, func(e *rdb.Entry) error {
		f.Keys++
		f.LastDatabase = max(f.LastDatabase, e.Database)
		hasWanted = hasWanted || wanted.Contains(slots.Of(e.Key))
		return nil
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case !hasWanted && wanted != slots.All():
		return nil, fmt.Errorf("%s has no key in the slots %s", path, remote.Brief(wanted))
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return nil, err
	}
	return &manifest{
		Format: manifestFormat, Started: info.ModTime().UTC(), Slots: f.Slots, Files: []backupFile{f},
		SHA256: hex.EncodeToString(sum.Sum(nil)), dir: filepath.Dir(path),
	}, nil
}
