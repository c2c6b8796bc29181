package nodedir

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/server/wal"
)

// A starting node must notice two things that an operator may have done while it was down: put a copy
// of the directory back, or put a dump into it. A node that is killed cannot describe the directory
// at its end, so it keeps a description current while it runs.

// seenRecord is the content of wal.SeenRecord. A node that finds none assumes that nothing has changed.
type seenRecord struct {
	// File is the identity of the record's own file. A copy of that file has another.
	File string `json:"file"`
	// NodeLog changes with the node log. The file is replaced whenever it does, so that a program such
	// as rsync, which skips unchanged files, does not skip this one when it puts an older node log back.
	NodeLog int64 `json:"node_log"`
	// Dump is what dumpHead has returned.
	Dump string `json:"dump"`
}

// watchInterval is how often a running node looks at its directory. If it is killed so soon after a
// backup job has begun to write the dump, its next start takes that dump for one that was put back.
const watchInterval = 100 * time.Millisecond

// watcher writes the seenRecord.
type watcher struct {
	mutex sync.Mutex
	// written is the record that this boot has last written, without File, or nil.
	written *seenRecord
}

// readSeen returns the record of the last boot, or nil.
func (d *Directory) readSeen() *seenRecord {
	if !d.firstBoot || d.InMemory {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(d.Config.Dir, wal.SeenRecord))
	var seen seenRecord
	if err != nil || json.Unmarshal(text, &seen) != nil {
		return nil
	}
	return &seen
}

// IsCopy reports whether the directory is a copy of the one in which the node has last run, or has been
// overwritten with one. It cannot tell a snapshot of the whole volume from the original.
func (d *Directory) IsCopy() bool {
	seen := d.readSeen()
	return seen != nil && seen.File != fileIdentity(filepath.Join(d.Config.Dir, wal.SeenRecord))
}

// dumpHasAppeared reports whether a dump is another than the one that the last boot has seen.
func (d *Directory) dumpHasAppeared(path string) bool {
	seen := d.readSeen()
	return seen != nil && seen.Dump != dumpHead(path)
}

// dumpHead identifies a dump by its first bytes, which have its time, and stay the same while it is
// being written. It returns "" if there is no such file to read.
func dumpHead(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return ""
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, dumpSample)) // loading reports an unreadable file
	return fmt.Sprintf("%x", sha256.Sum256(head))
}

// Watch keeps the record current until ctx ends. Call it only once the boot is durable, because the node
// log must then say whether the directory was a copy. dumpPath returns the current value of DumpPath.
func (d *Directory) Watch(ctx context.Context, dumpPath func() string) {
	if d.InMemory {
		return
	}
	for ctx.Err() == nil {
		d.look(dumpPath())
		select {
		case <-ctx.Done():
		case <-time.After(watchInterval):
		}
	}
	d.look(dumpPath())
}

// look updates the record. If it cannot, it removes it, because an outdated one could stop the next start.
func (d *Directory) look(dumpPath string) {
	w := &d.watcher
	w.mutex.Lock()
	defer w.mutex.Unlock()
	now := seenRecord{Dump: dumpHead(dumpPath)}
	if info, err := os.Stat(filepath.Join(d.Config.Dir, wal.NodeLogName+".end")); err == nil {
		now.NodeLog = info.ModTime().UnixNano()
	}
	if w.written != nil && *w.written == now {
		return
	}
	err := replaceFile(d.Logs, wal.SeenRecord, func(temporary string) ([]byte, error) {
		record := now
		record.File = fileIdentity(filepath.Join(d.Config.Dir, temporary))
		return json.Marshal(record)
	})
	if err == nil {
		w.written = &now
		return
	}
	if w.written == nil || w.written.Dump != now.Dump {
		w.written = nil
		_ = d.Logs.Remove(wal.SeenRecord) // the next look tries again
	}
}
