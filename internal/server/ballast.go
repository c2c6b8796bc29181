package server

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// The reserve is only free space, which another program can take. The node could then not even log
// FLUSHALL. It therefore also holds a ballast, a preallocated file without data, and deletes it
// when it needs the room itself. It does not do so as soon as the disk is full, because the other
// program may still be writing.

const (
	ballastName = ".ballast"
	// maxBallast bounds the ballast, which is a sixteenth of the disk. That is half the reserve's
	// margin, and so more than the rewrite of an empty keyspace requires.
	maxBallast = 128 << 20
)

// ballast is the ballast of a node's directory.
type ballast struct{ dir string }

func (b ballast) path() string { return filepath.Join(b.dir, ballastName) }

func ballastSize(space core.DiskMeasured) int64 { return min(space.Total/16, maxBallast) }

// held returns the size of the file, or 0 if there is none.
func (b ballast) held() int64 {
	info, err := os.Stat(b.path())
	if err != nil {
		return 0
	}
	return info.Size()
}

// diskIsFull reports whether less is free than a rewrite after FLUSHALL requires.
func diskIsFull(space core.DiskMeasured) bool { return space.Free < ballastSize(space)*3/4 }

// take creates the ballast if the disk has ample room, and if deleting the keys would free enough
// to matter.
func (b ballast) take(space core.DiskMeasured) {
	if b.held() > 0 {
		return
	}
	size, logSize := ballastSize(space), b.dataLogSize()
	if logSize < 2*size || space.Free < logSize+4*size {
		return
	}
	if preallocate(b.path(), size) != nil {
		b.drop() // the reserve still guards against the node's own writes
	}
}

// dataLogSize returns the size of the data log's segments.
func (b ballast) dataLogSize() (size int64) {
	entries, _ := os.ReadDir(b.dir) // the next measurement tries again
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && strings.HasPrefix(entry.Name(), wal.DataLogName+"-") {
			size += info.Size()
		}
	}
	return size
}

// drop deletes the ballast, and reports whether there was one.
func (b ballast) drop() bool { return os.Remove(b.path()) == nil }

// dropBallastIfFull is called when the node starts, and while one of its logs has failed.
func (s *Server) dropBallastIfFull() {
	if space, ok := s.measureDisk(s.config.Dir); ok && diskIsFull(space) && (ballast{s.config.Dir}).drop() {
		s.log.Warn("the disk is full: this node has deleted its ballast, so that keys can be deleted", "free_bytes", space.Free)
	}
}

// tendBallast takes or drops the ballast. wanted says whether the node keeps a reserve.
func (s *Server) tendBallast(wanted bool) {
	_, dataWorks := s.loop.logs[core.DataLog].End()
	_, nodeWorks := s.loop.logs[core.NodeLog].End()
	switch b := (ballast{s.config.Dir}); {
	case !wanted:
		b.drop()
	case !dataWorks || !nodeWorks:
		s.dropBallastIfFull()
	default:
		if space, ok := s.measureDisk(b.dir); ok {
			b.take(space)
		}
	}
}
