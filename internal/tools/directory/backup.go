package directory

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
	"github.com/ember-cluster/ember/storage"
)

// backupCommand is `embernode backup`, which makes a point-in-time copy of a node's directory.
type backupCommand struct {
	Target string `arg:"" name:"target" help:"New or empty directory for the backup. To restore, start a node in it."`
	Dir    string `name:"dir" default:"./" placeholder:"PATH" help:"Directory of the node, which may be running. Default: the current directory."`
}

// Backup runs `embernode backup` and returns the exit status.
func Backup(args []string, stdout, stderr io.Writer) int {
	var c backupCommand
	return subcommand.Run("backup", &c, args, stdout, stderr,
		"Back up the directory of a running or stopped node. The backup contains every write made before this command started.")
}

func (c *backupCommand) Run(out io.Writer) (err error) {
	source, err := viewNode(c.Dir)
	if err != nil {
		return err
	}
	if err := CheckEmpty(c.Target); err != nil {
		return err
	}
	target, err := disk.Open(c.Target)
	if err != nil {
		return err
	}
	defer func() {
		if err = cmp.Or(err, target.Close()); err != nil {
			clearDirectory(c.Target) // no node may start from a partial copy
		}
	}()
	began := time.Now()
	shown := &progress.Output{Out: out}
	shown.Begin("copying", sizeOfLogs(c.Dir), progress.InBytes)
	survey, err := copyNode(meteredSource{source, shown}, target, c.Dir)
	shown.End()
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Copied the node in %s to %s: %d bytes of data in %.1f s.\n", c.Dir, c.Target, survey.bytes, time.Since(began).Seconds())
	if survey.records == 0 {
		fmt.Fprintln(out, "The backup contains no keys. With appendonly no, a node keeps its keys only in memory.")
	}
	return nil
}

// copyNode copies both logs of the node in dir, and syncs the copies.
func copyNode(source, target storage.Directory, dir string) (dataSurvey, error) {
	if err := copyNodeLog(source, target, dir); err != nil {
		return dataSurvey{}, err
	}
	return copyDataLog(source, target, dir)
}

// viewNode opens the directory of a possibly running node for reading.
func viewNode(path string) (storage.Directory, error) {
	directory, err := disk.OpenView(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no node in %s", path)
	}
	return directory, err
}

// CheckEmpty returns an error if a directory exists and is not empty.
func CheckEmpty(path string) error {
	entries, err := os.ReadDir(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty: it contains %s", path, filepath.Join(path, entries[0].Name()))
	}
	return nil
}

// clearDirectory empties the target directory, which contains only this command's files.
func clearDirectory(path string) {
	entries, _ := os.ReadDir(path) // best effort
	for _, entry := range entries {
		_ = os.Remove(filepath.Join(path, entry.Name()))
	}
}

// copyPause lets a running node finish the record that it is writing.
func copyPause() { <-time.After(20 * time.Millisecond) }

// copyNodeLog copies the node log and raises the copy's boot number by BootSkip. The original may
// restart many times before the backup is used, and peers must not confuse messages from those
// boots with the restored node's. The gap also tells the server that the copy is a backup.
func copyNodeLog(source, target storage.Directory, dir string) (err error) {
	var newest []byte
	options := wal.NodeLogOptions()
	options.Recover = func(_ uint64, record []byte) error {
		if _, err := core.DecodeRecord(record); err == nil {
			newest = bytes.Clone(record)
		}
		return nil
	}
	last, err := storage.CopyLog(source, target, options, copyPause)
	switch {
	case wal.IsDamage(err):
		return wal.DescribeError(dir, err)
	case err != nil:
		return copyError(dir, err)
	case last == 0:
		return fmt.Errorf("there is no node in %s", dir)
	case newest == nil:
		return wal.DescribeError(dir, core.ErrIdentityLost)
	}
	record, err := core.DecodeRecord(newest)
	if err != nil {
		panic("embernode: cannot decode a record that was decoded before: " + err.Error())
	}
	record.Boot += wal.BootSkip
	log, err := storage.OpenLog(target, wal.NodeLogOptions())
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	if _, err := log.Append(record.Append(nil)); err != nil {
		return err
	}
	_, err = log.Sync()
	return err
}

// dataSurvey summarizes a data log.
type dataSurvey struct {
	records, bytes int64
	// inGap is set if the log ends during the first rewrite after appendonly was turned on.
	inGap bool
}

// visit adds a record to the summary.
func (s *dataSurvey) visit(_ uint64, data []byte) error {
	s.records, s.bytes = s.records+1, s.bytes+int64(len(data))
	record, err := datalog.DecodeRecord(data)
	if err != nil {
		return err
	}
	switch record.Kind {
	case datalog.KindRewriteBegin:
		s.inGap = s.inGap || len(record.Body) > 0 && record.Body[0] != 0
	case datalog.KindRewriteEnd, datalog.KindRewriteAbort:
		s.inGap = false
	}
	return nil
}

// errKeysIncomplete means that the data log does not contain all keys yet.
var errKeysIncomplete = errors.New("the data log is incomplete, because the node is still writing its keys to disk: " +
	"try again when INFO shows aof_rewrite_in_progress:0")

// copyError describes an I/O error without blaming the source, because the target's disk may be the
// cause.
func copyError(dir string, err error) error { return fmt.Errorf("cannot copy %s: %w", dir, err) }

func copyDataLog(source, target storage.Directory, dir string) (dataSurvey, error) {
	var survey dataSurvey
	options := wal.DataLogOptions()
	options.Recover = survey.visit
	_, err := storage.CopyLog(source, target, options, copyPause)
	if wal.IsDamage(err) {
		return survey, wal.ExplainDataLogError(dir, err)
	}
	if err != nil {
		return survey, copyError(dir, err)
	}
	if survey.inGap {
		return survey, errKeysIncomplete
	}
	return survey, nil
}
