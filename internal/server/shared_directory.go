package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disk"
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
func (s *Server) lockDirectory() (*disk.Directory, error) {
	moved := s.config.InSubdirectory()
	if moved == nil {
		return disk.Open(s.config.Dir)
	}
	if _, err := os.Stat(moved.Dir); err != nil {
		path, name := filepath.Join(s.config.Dir, ownerFile), filepath.Base(s.config.NodesFile)
		directory, err := disk.Open(s.config.Dir)
		if err == nil {
			_ = os.WriteFile(path, []byte(name+"\n"), 0o666) // without it, the others report the lock
		}
		if !errors.Is(err, storage.ErrLocked) || !hasOtherOwner(path, name) {
			return directory, err
		}
	}
	s.log.Info("using a subdirectory, because several nodes share this directory", "dir", moved.Dir)
	s.config = moved
	return disk.Open(moved.Dir)
}

func hasOtherOwner(path, name string) bool {
	for end := time.Now().Add(ownerTimeout); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		text, _ := os.ReadFile(path) // it may not exist yet
		if owner, isWhole := strings.CutSuffix(string(text), "\n"); isWhole && owner != name {
			return true
		}
	}
	return false
}
