package client

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/oserror"
)

// fetchSnapshot runs --rdb. The path "-" is standard output.
func (s *session) fetchSnapshot(path string) error {
	from, header, err := s.requestSnapshot()
	if err != nil {
		return err
	}
	mark, hasMark := strings.CutPrefix(header, "$EOF:")
	size, err := strconv.ParseInt(strings.TrimPrefix(header, "$"), 10, 64)
	switch {
	case hasMark && mark != "":
		fmt.Fprintf(s.stderr, "SYNC sent to master, writing bytes of bulk transfer until EOF marker to '%s'\n", path)
	case err == nil && header[0] == '$' && size >= 0:
		fmt.Fprintf(s.stderr, "SYNC sent to master, writing %d bytes to '%s'\n", size, path)
	default:
		return fmt.Errorf("SYNC with master failed: %s", header)
	}
	err = s.writeFile(path, func(to io.Writer) (err error) {
		if hasMark {
			size, err = copyUntil(to, from, []byte(mark))
		} else {
			_, err = io.CopyN(to, from, size)
		}
		return err
	})
	if err == nil {
		fmt.Fprintf(s.stderr, "Transfer finished with success after %d bytes\n", size)
	}
	return err
}

// requestSnapshot sends SYNC, and returns the first line of the reply and a reader for the rest.
func (s *session) requestSnapshot() (from *bufio.Reader, header string, err error) {
	if err := s.connect(); err != nil {
		return nil, "", err
	}
	for _, option := range [][2]string{{"capa", "eof"}, {"rdb-only", "1"}} {
		fmt.Fprintln(s.stderr, "sending REPLCONF", option[0], option[1])
		switch _, err := s.node.Do("REPLCONF", option[0], option[1]); {
		case isReply(err): // an old server does without
			fmt.Fprintf(s.stderr, "REPLCONF %s error: %v\n", option[0], err)
		case err != nil:
			return nil, "", s.lose(err)
		}
	}
	if err := s.node.Send(respclient.AppendCommand(nil, "SYNC")); err != nil {
		return nil, "", s.lose(err)
	}
	from = bufio.NewReaderSize(s.node.Conn, 256<<10)
	for header == "" { // Redis sends empty lines while it prepares the file
		line, err := from.ReadSlice('\n')
		if err != nil {
			return nil, "", s.lose(err)
		}
		header = strings.TrimSpace(string(line))
	}
	return from, header, nil
}

// writeFile replaces a file's content with what fill writes, and syncs it.
func (s *session) writeFile(path string, fill func(io.Writer) error) error {
	if path == "-" {
		return describeTransfer(fill(s.stdout))
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return fmt.Errorf("Error opening '%s': %s", path, oserror.Reason(err))
	}
	err = fill(file)
	if info, statErr := file.Stat(); err == nil && statErr == nil && info.Mode().IsRegular() {
		err = file.Sync()
	}
	return describeTransfer(cmp.Or(err, file.Close()))
}

func describeTransfer(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF):
		return errors.New("Error: Server closed the connection before the end of the snapshot")
	}
	return fmt.Errorf("Error: the snapshot is incomplete: %w", err)
}

// copyUntil copies a stream that ends with mark, without the mark, and returns the number of bytes.
func copyUntil(to io.Writer, from *bufio.Reader, mark []byte) (size int64, err error) {
	for {
		if _, err := from.Peek(len(mark)); err != nil {
			return size, err
		}
		data, _ := from.Peek(from.Buffered())
		isLast := bytes.HasSuffix(data, mark)
		ready := len(data) - len(mark) + 1 // the rest may begin the mark
		if isLast {
			ready--
		}
		written, err := to.Write(data[:ready])
		if size += int64(written); err != nil || isLast {
			return size, err
		}
		_, _ = from.Discard(ready) // they are buffered
	}
}
