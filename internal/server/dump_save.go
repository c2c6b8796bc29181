package server

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/oserror"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// saveDump starts a goroutine that writes the dump and reports the result to the node. The loop
// calls it.
func (s *Server) saveDump() {
	if s.takeOver.waits {
		s.log.Info("not saving a dump, because this node has never served, and the files of Redis have its keys")
		s.loop.mail.post(func() { s.loop.step(&core.DumpSaved{}) })
		return
	}
	path := s.dumpPath()
	// A log that was turned on may have a gap until it is synced, which a clean stop ensures.
	logged := s.settings.AppendOnly && !s.loop.node.Outdated() && !s.loop.loader.turnedOn
	s.saving.Go(func() {
		began, reason := time.Now(), ""
		size, err := s.writeDump(path, func(temporary string) error { return s.replaceDump(temporary, path, logged) })
		if err != nil {
			reason = fmt.Sprintf("cannot save the dump: %s", oserror.Reason(err))
			s.log.Error("cannot save the dump", "file", path, "error", err)
		} else {
			s.log.Info("dump saved", "file", path, "bytes", size, "seconds", roundSeconds(time.Since(began)))
		}
		s.loop.mail.post(func() {
			if s.saveErr = err; err == nil {
				if s.saved == "" {
					s.adoptRedisFiles()
				}
				s.saved = path
			}
			s.loop.step(&core.DumpSaved{Reason: reason})
			if err != nil && !s.settings.AppendOnly && s.loop.finalSave && s.options.StopIfSaveFails {
				s.loop.fatal, s.loop.stopping = fmt.Errorf("cannot save the dump: %w", err), true
			}
		})
	})
}

// savedAllKeys reports whether the stop has left a dump with all keys.
func (s *Server) savedAllKeys() bool {
	savesAtStop := s.settings.Save != "" || s.savesForRedis()
	return savesAtStop && s.saved != "" && s.saved == s.dumpPath() && !s.loop.node.SavesAtEnd()
}

// writeDump writes all keys to a temporary file and syncs it. install then moves that to path.
func (s *Server) writeDump(path string, install func(temporary string) error) (size int64, err error) {
	if wal.IsReservedName(filepath.Base(path)) || s.config.UsesFile(path) {
		return 0, fmt.Errorf("%s is reserved for the node's own files: choose another dbfilename", path)
	}
	temporary := path + ".saving"
	file, err := createLike(temporary, path)
	if err != nil {
		return 0, err
	}
	size, err = s.copyKeys(file)
	if err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = install(temporary)
	}
	if err != nil {
		_ = os.Remove(temporary) // the first error is the one to report
		return 0, err
	}
	return size, nil
}

// createLike creates a file with the permissions of model, if that exists.
func createLike(path, model string) (*os.File, error) {
	if left, err := os.Lstat(path); err == nil && left.Mode().IsRegular() {
		_ = os.Remove(path) // a crash has left it, perhaps read-only
	}
	old, err := os.Stat(model)
	if err != nil || !old.Mode().IsRegular() {
		return os.Create(path)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, old.Mode().Perm()&0o700)
	if err != nil {
		return nil, err
	}
	if created, err := os.Lstat(path); err == nil && created.Mode().IsRegular() {
		takeOwner(file, old)
		_ = file.Chmod(old.Mode().Perm()) // some file systems have no permissions
	}
	return file, nil
}

// replaceDump durably renames a new dump to path. Whenever the node crashes, the record has the
// dump that is there. Afterwards it has only the new one, because the user may bring the old back.
func (s *Server) replaceDump(temporary, path string, logged bool) error {
	id, err := identifyDump(temporary)
	if err != nil {
		return err
	}
	saved := ownDump{Name: filepath.Base(path), ID: id, Logged: logged}
	s.dumps.OldLog = ""
	before := s.dumps.Own
	both := append(slices.Clone(before), saved)
	s.dumps.Own = both
	s.writeDumpRecord()
	s.dumps.Own = before
	if err := s.keepOthersDump(path); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	s.forgetUnloadedDump(path)
	if err := s.directory.Sync(); err != nil {
		s.dumps.Own = both
		return err
	}
	s.recordDump(saved)
	return nil
}

var errRedisRuns = errors.New("another server still runs in this directory, and may use the dump: " +
	"stop that server, choose another dbfilename, or move the file away if it is not that server's")

// keepOthersDump renames the file at path, unless the node may replace it. It may replace what it
// has written, and what it has loaded in order to run without a data log, as Redis does.
func (s *Server) keepOthersDump(path string) (err error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && info.IsDir()) {
		return nil // renaming the new dump reports a directory
	}
	id, _ := identifyDump(path) // an unreadable file is not known to be the node's own
	own, isOwn := s.dumps.find(filepath.Base(path), id)
	switch {
	case isOwn && !own.Loaded:
		return nil
	case s.redis.inUse(path):
		return errRedisRuns
	case isOwn && !own.Logged:
		return nil
	}
	infix := keptInfix
	if isOwn && isDumpOfRedis(path) {
		infix = redisInfix
	} else if isOwn {
		infix = ".loaded-"
	}
	if hasCopy(path, infix, id) { // a job that brings one file again and again must not fill the disk
		return nil
	}
	kept := path + infix + timeInName()
	if err := os.Rename(path, kept); err != nil {
		return err
	}
	if isOwn {
		s.log.Info("renamed the dump from which this node has started", "file", kept)
	} else {
		s.loop.mail.post(func() { s.reportKeptDump(kept) })
	}
	return s.directory.Sync() // otherwise a power loss may keep only the next rename
}

// hasCopy reports whether an earlier save has kept the content of a dump under a name with infix.
func hasCopy(path, infix string, id dumpID) bool {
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

// errDumpAborted means that the node closed the connection before the dump was complete.
var errDumpAborted = errors.New("aborted, because all keys were deleted, memory is short or the node is stopping")

// copyKeys requests a dump with SYNC, as any client can, and writes it without the EOF mark.
func (s *Server) copyKeys(to io.Writer) (size int64, err error) {
	client, err := s.dialSelf()
	if err != nil {
		return 0, err
	}
	defer client.Close()
	for _, option := range [][]string{{"capa", "eof"}, {"rdb-only", "1"}} {
		if _, err := client.Do("REPLCONF", option[0], option[1]); err != nil {
			return 0, err
		}
	}
	if _, err := client.Conn.Write(resp.AppendCommand(nil, []byte(client.Prefix+"SYNC"))); err != nil {
		return 0, err
	}
	received := make([]byte, 0, dumpBuffer)
	mark := []byte(nil)
	for {
		n, err := client.Conn.Read(received[len(received):cap(received)])
		received = received[:len(received)+n]
		if mark == nil {
			header, rest, whole := bytes.Cut(received, []byte("\r\n"))
			if len(received) > 0 && received[0] != '$' && whole {
				return size, respclient.ErrorReply(header[1:])
			}
			if whole {
				_, text, _ := bytes.Cut(header, []byte(":"))
				mark = bytes.Clone(text)
				received = received[:copy(received, rest)]
			}
		}
		if err != nil {
			if mark == nil || !bytes.Equal(received, mark) {
				return size, errDumpAborted
			}
			return size, nil
		}
		// the rest may be the mark
		if ready := len(received) - len(mark); mark != nil && ready > 0 {
			written, err := to.Write(received[:ready])
			size += int64(written)
			if err != nil {
				return size, err
			}
			received = received[:copy(received, received[ready:])]
		}
	}
}

// dumpBuffer is the size of one write to the dump file.
const dumpBuffer = 256 << 10

// dialSelf opens an in-process connection that bypasses authentication and client limits.
func (s *Server) dialSelf() (*respclient.Client, error) {
	inner, outer, err := clientio.SocketPair()
	if err != nil {
		return nil, err
	}
	s.loop.clients.Adopt(outer, clientio.Origin{Path: "embernode", Trusted: true})
	client := &respclient.Client{Conn: inner}
	if s.config.Names.Any() {
		client.Prefix = s.config.Names.Own
	}
	return client, nil
}
