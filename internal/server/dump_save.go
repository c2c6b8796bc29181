package server

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/oserror"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// saveDump starts a goroutine that writes the dump and reports the result to the node. The loop
// calls it.
func (s *Server) saveDump() {
	if s.takeOver.Waits {
		s.log.Info("not saving a dump, because this node has never served, and the files of Redis have its keys")
		s.loop.mail.post(func() { s.loop.step(&core.DumpSaved{}) })
		return
	}
	path := s.directory.DumpPath()
	// A log that was turned on may have a gap until it is synced, which a clean stop ensures.
	logged := s.settings.AppendOnly && !s.loop.node.Outdated() && !s.loop.loader.turnedOn
	onKept := func(kept string) {
		s.loop.mail.post(func() { s.directory.ReportKeptDump(kept, s.loadCommand(kept)) })
	}
	s.saving.Go(func() {
		began, reason := time.Now(), ""
		size, err := s.writeDump(path, func(temporary string) error { return s.directory.ReplaceDump(temporary, path, logged, onKept) })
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
		})
	})
}

// onStopCancelled runs on the loop when the node refuses to stop, because it cannot save its keys.
func (s *Server) onStopCancelled() {
	hook := s.options.Hooks.StopCancelled
	if hook == nil {
		s.loop.fatal = fmt.Errorf("cannot save the dump: %w", cmp.Or(s.saveErr, errNoLastSave))
		s.loop.stopping = true
		return
	}
	s.log.Error("not stopping, because the latest writes are in no dump: remove the cause and send the signal again, " +
		"or send SHUTDOWN NOSAVE to lose them")
	hook(s.loop.stop)
}

// checkKeysSaved returns an error if a cache has stopped although its save has failed, unless the
// operator has accepted that.
func (s *Server) checkKeysSaved() error {
	accepted := s.loop.stopOptions.NoSave || s.loop.stopOptions.Force
	if s.saveErr == nil || s.settings.AppendOnly || accepted || !s.loop.node.SavesAtEnd() {
		return nil
	}
	return fmt.Errorf("the writes since the last successful save are lost: %w", s.saveErr)
}

// savedAllKeys reports whether the stop has left a dump with all keys.
func (s *Server) savedAllKeys() bool {
	savesAtStop := s.settings.Save != "" || s.directory.SavesForRedis()
	return savesAtStop && s.saved != "" && s.saved == s.directory.DumpPath() && !s.loop.node.SavesAtEnd()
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
