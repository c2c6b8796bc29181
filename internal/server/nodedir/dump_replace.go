package nodedir

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ReplaceDump durably renames a new dump to path. Whenever the node crashes, the record has the
// dump that is there. Afterwards it has only the new one, because the user may bring the old back.
// logged says whether the data log continues from the new dump. onKept is called with the new name
// of a user's dump that was in the way.
func (d *Directory) ReplaceDump(temporary, path string, logged bool, onKept func(path string)) error {
	id, err := identifyDump(temporary)
	if err != nil {
		return err
	}
	saved := ownDump{Name: filepath.Base(path), ID: id, Logged: logged}
	d.dumps.OldLog = ""
	before := d.dumps.Own
	both := append(slices.Clone(before), saved)
	d.dumps.Own = both
	d.writeDumpRecord()
	d.dumps.Own = before
	if err := d.keepOthersDump(path, onKept); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	d.ForgetUnloadedDump(path)
	if err := d.Sync(); err != nil {
		d.dumps.Own = both
		return err
	}
	d.recordDump(saved)
	d.look(path) // the dump that was there may be put back
	return nil
}

var errRedisRuns = errors.New("another server still runs in this directory, and may use the dump: " +
	"stop that server, choose another dbfilename, or move the file away if it is not that server's")

// keepOthersDump renames the file at path, unless the node may replace it. It may replace what it
// has written, and what it has loaded in order to run without a data log, as Redis does.
func (d *Directory) keepOthersDump(path string, onKept func(path string)) (err error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir()) {
		return nil // renaming the new dump reports a directory
	}
	id, _ := identifyDump(path) // an unreadable file is not known to be the node's own
	own, isOwn := d.dumps.find(filepath.Base(path), id)
	switch {
	case isOwn && !own.Loaded:
		return nil
	case d.redis.inUse(path):
		return errRedisRuns
	case isOwn && !own.Logged:
		return nil
	}
	infix := keptInfix
	if isOwn && IsDumpOfRedis(path) {
		infix = redisInfix
	} else if isOwn {
		infix = ".loaded-"
	}
	if hasCopy(path, infix, id) { // a job that brings one file again and again must not fill the disk
		return nil
	}
	kept := path + infix + TimeInName()
	if err := os.Rename(path, kept); err != nil {
		return err
	}
	if isOwn {
		d.log.Info("renamed the dump from which this node has started", "file", kept)
	} else {
		onKept(kept)
	}
	return d.Sync() // otherwise a power loss may keep only the next rename
}

// hasCopy reports whether an earlier save has kept the content of a dump under a name with infix.
func hasCopy(path, infix string, id DumpID) bool {
	dir, prefix := filepath.Dir(path), filepath.Base(path)+infix
	entries, _ := os.ReadDir(dir) // without them, the file is kept
	return id != "" && slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		if !entry.Type().IsRegular() || !strings.HasPrefix(entry.Name(), prefix) {
			return false
		}
		kept := filepath.Join(dir, entry.Name())
		if keptID, _ := identifyDump(kept); keptID != id {
			return false
		}
		sum := hashFile(path) // the ID covers only the ends
		return sum != nil && bytes.Equal(sum, hashFile(kept))
	})
}

// hashFile returns the SHA-256 of a file, or nil if it cannot be read.
func hashFile(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return nil
	}
	return hash.Sum(nil)
}
