package server

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/nodedir"
)

// Before the node deletes all its keys although they may be the last copy, it saves them in its
// directory as discarded-TIME.rdb.
const (
	discardedPrefix = "discarded-"
	// maxDiscarded is how many of these files the node keeps. It removes the oldest.
	maxDiscarded = 3
)

// saveDiscarded implements core.Options.SaveDiscarded.
func (s *Server) saveDiscarded() {
	name := discardedPrefix + nodedir.TimeInName() + ".rdb"
	path := filepath.Join(s.config.Dir, name)
	s.saving.Go(func() {
		size, err := s.writeDump(path, func(temporary string) error { return cmp.Or(os.Rename(temporary, path), s.directory.Sync()) })
		if err != nil {
			s.log.Error("cannot save this node's keys, so it keeps them for now", "file", path, "error", err)
		} else {
			s.log.Warn("this node has saved the keys that it must delete: "+
				"to read them, copy the file to dump.rdb in an empty directory and start embernode --standalone there",
				"file", path, "bytes", size)
			s.pruneDiscarded(name)
		}
		s.loop.mail.post(func() { s.loop.step(&core.DiscardedSaved{Failed: err != nil}) })
	})
}

// pruneDiscarded removes the oldest files beyond maxDiscarded. It spares the one just written by
// name, because the clock may have been set back.
func (s *Server) pruneDiscarded(written string) {
	entries, _ := os.ReadDir(s.config.Dir) // sorted by name, and so by time
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		return !strings.HasPrefix(e.Name(), discardedPrefix) || !strings.HasSuffix(e.Name(), ".rdb") || e.Name() == written
	})
	for _, entry := range entries[:max(len(entries)-(maxDiscarded-1), 0)] {
		path := filepath.Join(s.config.Dir, entry.Name())
		if err := os.Remove(path); err != nil {
			s.log.Warn("cannot remove the oldest file of discarded keys", "file", path, "error", err)
		} else {
			s.log.Warn("removed the oldest file of discarded keys", "file", path, "files_kept", maxDiscarded)
		}
	}
}
