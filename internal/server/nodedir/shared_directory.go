package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// The nodes of a Redis Cluster can share a directory if each has its own cluster-config-file. The
// first of them gets the directory itself, where earlier releases and the tools look for its logs.
// Each other one gets a subdirectory, and keeps to that from then on.

// ownerFile has the cluster-config-file of the node that has the directory itself. A second start
// of that same node must fail, because a subdirectory would give it a new identity for good.
const ownerFile = wal.NodeLogName + ".owner"

// ownerTimeout is how long a node waits for the one that has locked the directory to write that.
const ownerTimeout = time.Second

// lockDirectory locks the configured directory, or changes the configuration to a subdirectory.
func (d *Directory) lockDirectory() (*disk.Directory, error) {
	moved := d.Config.InSubdirectory()
	if moved == nil {
		return disk.Open(d.Config.Dir)
	}
	path, name := filepath.Join(d.Config.Dir, ownerFile), filepath.Base(d.Config.NodesFile)
	if !exists(moved.Dir) && !d.belongsToStoppedNode(readOwner(path)) {
		directory, err := disk.Open(d.Config.Dir)
		if err == nil {
			_ = os.WriteFile(path, []byte(name+"\n"), 0o666) // without it, the others report the lock
		}
		if !errors.Is(err, storage.ErrLocked) || !hasOtherOwner(path, name) {
			return directory, err
		}
	}
	d.log.Info("using a subdirectory, because several nodes share this directory", "dir", moved.Dir)
	d.Config = moved
	return disk.Open(moved.Dir)
}

func hasOtherOwner(path, name string) bool {
	for end := time.Now().Add(ownerTimeout); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		if owner := readOwner(path); owner != "" && owner != name {
			return true
		}
	}
	return false
}

// readOwner returns the name in an ownerFile, or "" if the file is missing or incomplete.
func readOwner(path string) string {
	text, _ := os.ReadFile(path) // it may not exist yet
	if owner, isWhole := strings.CutSuffix(string(text), "\n"); isWhole {
		return owner
	}
	return ""
}

// belongsToStoppedNode reports whether the directory has the logs of another node, even if that
// holds no lock. Another name alone does not show that, because the operator may have changed
// cluster-config-file. The owner's file of Redis, or the subdirectory of a third node, does.
func (d *Directory) belongsToStoppedNode(owner string) bool {
	if owner == "" || owner == filepath.Base(d.Config.NodesFile) {
		return false
	}
	entries, _ := os.ReadDir(d.Config.Dir) // disk.Open reports an unreadable directory
	isSubdirectory := func(e os.DirEntry) bool { return e.IsDir() && strings.HasSuffix(e.Name(), config.SubdirectorySuffix) }
	return exists(filepath.Join(filepath.Dir(d.Config.NodesFile), owner)) || slices.ContainsFunc(entries, isSubdirectory)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// linkSharedDump gives a primary that takes over in a subdirectory the dump that Redis would load.
func (d *Directory) linkSharedDump() error {
	own, shared := d.DumpPath(), filepath.Join(d.Config.SharedDir(), d.settings.DumpFile)
	loadsKeysOfRedis := d.TakeOver.Waits && !d.TakeOver.Layout.IsReplica()
	if d.Config.SharedDir() == "" || !loadsKeysOfRedis || !IsDumpOfRedis(shared) {
		return nil
	}
	ownInfo, err := os.Stat(own)
	if errors.Is(err, fs.ErrNotExist) {
		if err := os.Link(shared, own); err != nil {
			return fmt.Errorf("copy %s to %s, where this node looks for its keys: %w", shared, own, err)
		}
		return nil
	}
	if info, sharedErr := os.Stat(shared); err == nil && sharedErr == nil && info.ModTime().After(ownInfo.ModTime()) {
		return fmt.Errorf("%s is newer than %s, which this node would load: move the outdated one away", shared, own)
	}
	return nil // loading reports an unreadable file
}
