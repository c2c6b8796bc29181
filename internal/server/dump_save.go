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
	"github.com/ember-cluster/ember/internal/oserror"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// saveDump writes all keys into the dump, beside the loop, and tells the node when it is there. The loop calls it.
func (s *Server) saveDump() {
	path := s.dumpPath()
	s.saving.Go(func() {
		began, reason := time.Now(), ""
		size, err := s.writeDump(path)
		if err != nil {
			reason = fmt.Sprintf("the keys cannot be saved: %s", oserror.Reason(err))
			s.log.Error("the keys cannot be saved", "file", path, "error", err)
		} else {
			s.log.Info("the keys are saved", "file", path, "bytes", size, "seconds", roundSeconds(time.Since(began)))
		}
		s.loop.mail.post(func() {
			s.loop.step(&core.DumpSaved{Reason: reason})
			if err != nil && s.loop.finalSave && s.options.StopIfSaveFails {
				s.loop.refusal, s.loop.stopping = fmt.Errorf("the keys cannot be saved: %w", err), true
			}
		})
	})
}

// writeDump writes a file with all keys, durably, in the place of the one that there was.
func (s *Server) writeDump(path string) (size int64, err error) {
	if wal.IsReservedName(filepath.Base(path)) {
		return 0, fmt.Errorf("%s is a file of the node itself: dbfilename has to be another", path)
	}
	temporary := path + ".saving"
	file, err := os.Create(temporary)
	if err != nil {
		return 0, err
	}
	size, err = s.copyKeys(file)
	if err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = os.Rename(temporary, path)
	}
	if err != nil {
		_ = os.Remove(temporary) // the first error counts
		return 0, err
	}
	return size, s.directory.Sync()
}

// errUnsaved says that the node has ended the sending of its keys.
var errUnsaved = errors.New("all keys were deleted meanwhile, or the node ends")

// copyKeys has the node send all keys, as any client may, and writes what it sends but for the mark at the end.
func (s *Server) copyKeys(to io.Writer) (size int64, err error) {
	operator, err := s.newOperator()
	if err != nil {
		return 0, err
	}
	defer operator.Close()
	for _, option := range [][]string{{"capa", "eof"}, {"rdb-only", "1"}} {
		if _, err := operator.Do("REPLCONF", option[0], option[1]); err != nil {
			return 0, err
		}
	}
	if _, err := operator.Conn.Write(resp.AppendCommand(nil, []byte(operator.Prefix+"SYNC"))); err != nil {
		return 0, err
	}
	received := make([]byte, 0, dumpBuffer)
	mark := []byte(nil)
	for {
		n, err := operator.Conn.Read(received[len(received):cap(received)])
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
				return size, errUnsaved
			}
			return size, nil
		}
		if ready := len(received) - len(mark); mark != nil && ready > 0 { // the rest may be the mark
			written, err := to.Write(received[:ready])
			size += int64(written)
			if err != nil {
				return size, err
			}
			received = received[:copy(received, received[ready:])]
		}
	}
}

// dumpBuffer is how much is written at once.
const dumpBuffer = 256 << 10

// newOperator connects one inside of the process, to which nothing is forbidden.
func (s *Server) newOperator() (*respclient.Client, error) {
	inner, outer, err := clientio.SocketPair()
	if err != nil {
		return nil, err
	}
	s.loop.clients.Adopt(outer, clientio.Origin{Path: "embernode", Trusted: true})
	o := &respclient.Client{Conn: inner}
	if s.config.Names.Any() {
		o.Prefix = s.config.Names.Own
	}
	return o, nil
}
