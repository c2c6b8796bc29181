package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// snapshot is one file of a backup, as a primary has sent it. core/export_slots.go describes the
// protocol.
type snapshot struct {
	backupFile
	progress *progress.Output
	cluster  string
	slots    slots.Set
	// opened identifies the migration, if the file has a part of an open slot.
	opened string
	// err is why the download failed. outage is set if a retry may succeed.
	err    error
	outage bool
}

// download writes the snapshot into dir, and sets err. option is slots or open-slot.
func (s *snapshot) download(r *remote.Dialer, dir, option string, wanted slots.Set) {
	file, err := os.OpenFile(filepath.Join(dir, s.Name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		s.err = err
		return
	}
	defer func() { s.err = cmp.Or(s.err, file.Close()) }()
	node, sum := remote.NewConnections(r), sha256.New()
	defer node.Close()
	var diskErr *fs.PathError
	s.err = node.Use(s.Node, func(client *respclient.Client) error {
		_, err := client.Do("REPLCONF", "capa", "eof", "rdb-only", "1", option, wanted.String())
		if err == nil {
			err = s.receive(client, io.MultiWriter(file, sum))
		}
		diskErr, _ = errors.AsType[*fs.PathError](err)
		return err
	})
	switch {
	case diskErr != nil:
		s.err = diskErr
	case s.err != nil:
		s.outage = remote.IsOutage(s.err)
	default:
		s.SHA256 = hex.EncodeToString(sum.Sum(nil))
		s.err = cmp.Or(syncFile(file), s.survey(file))
	}
}

// receive sends SYNC and copies the file.
func (s *snapshot) receive(client *respclient.Client, to io.Writer) error {
	if _, err := client.Conn.Write(resp.AppendCommand(nil, "SYNC")); err != nil {
		return err
	}
	from := bufio.NewReaderSize(client.Conn, readChunk)
	mark, err := s.readHeader(from)
	for err == nil {
		if err = client.Conn.SetDeadline(time.Now().Add(remote.CallTimeout)); err != nil {
			break
		}
		var data []byte
		if data, err = from.Peek(len(mark) + 1); err == io.EOF && bytes.Equal(data, mark) {
			return nil
		} else if err == nil {
			data, _ = from.Peek(from.Buffered() - len(mark)) // the rest may be the mark
			_, err = to.Write(data)
			s.Bytes += int64(len(data))
			s.progress.Add(len(data))
			_, _ = from.Discard(len(data)) // they are buffered
		}
	}
	return err
}

// readHeader reads the lines before the file, and returns the mark that ends it.
func (s *snapshot) readHeader(from *bufio.Reader) (mark []byte, err error) {
	line, err := from.ReadString('\n')
	if line = strings.TrimSpace(line); err != nil {
		return nil, err
	} else if text, refused := strings.CutPrefix(line, "-"); refused {
		return nil, respclient.ErrorReply(text)
	}
	words := strings.SplitN(line, " ", 4)
	if len(words) < 4 || words[0] != "+SLOTS" {
		return nil, fmt.Errorf("unexpected reply to SYNC: %.60q", line)
	}
	s.Taken, s.cluster, s.Slots = time.Now().UTC(), words[1], words[3]
	s.Part, s.opened, _ = strings.Cut(words[2], "@")
	if s.slots, err = slots.ParseSet(s.Slots); err != nil {
		return nil, err
	}
	mark, err = from.ReadBytes('\n')
	return bytes.TrimPrefix(bytes.TrimSpace(mark), []byte("$EOF:")), err
}

// survey reads the file back and counts its contents, so that no backup is unreadable. It refuses
// half-restored slots, because such a backup would displace the one that they come from.
func (s *snapshot) survey(file *os.File) (unfinished error) {
	libraries, err := rdb.ReadEntries(file, s.Bytes, func(e *rdb.Entry) error {
		s.Keys, s.LastDatabase = s.Keys+1, max(s.LastDatabase, e.Database)
		if bytes.HasPrefix(e.Key, []byte(survey.MarkerPrefix)) {
			unfinished = fmt.Errorf("%s is in the middle of a restore-cluster: finish it, or delete the key %q", s.Node, e.Key)
		}
		return nil
	})
	if s.Libraries = len(libraries); err != nil {
		return fmt.Errorf("the snapshot from %s is unreadable: %w", s.Node, err)
	}
	return unfinished
}

// readChunk is the size of one read of a snapshot.
const readChunk = 256 << 10
