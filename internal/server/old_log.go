package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/dumplog"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disk"
)

// A node that replaces a data log whose keys it has not loaded keeps it in the directory
// old-log-TIME. The node log stays, because it may have shared users and passwords.
//
// After a crash in a restore, the dumpRecord tells the next start where to go on:
//
//	OldLog  Stop  data log
//	set     set   any       It is the old log, or the rest of it: move it.
//	set     nil   none      The old log is moved: load the dump.
//	set     nil   some      It is the new log, and complete, because wal.DumpMarker is gone.

const oldLogPrefix = "old-log-"

// timeInName returns the present time for the name of a file.
func timeInName() string { return time.Now().UTC().Format("20060102T150405.000Z") }

// prepareRestore makes room for the data log that the loader makes from the dump.
func (s *Server) prepareRestore(recovered core.Recovered) error {
	record, dump := &s.dumps, s.plan.dump
	if !s.plan.facts.restoring {
		if !s.plan.checked {
			if _, err := s.checkDump(recovered); err != nil {
				return err
			}
		}
		record.OldLog = oldLogPrefix + timeInName()
		if err := record.write(); err != nil {
			return wal.DescribeError(s.config.Dir, err)
		}
	}
	target := filepath.Join(s.config.Dir, record.OldLog)
	if record.Stop != nil {
		if err := s.moveDataLog(target); err != nil {
			return fmt.Errorf("cannot move the data log to %s, in order to load %s: %w", target, dump, err)
		}
	}
	isReplaced := record.Stop != nil && record.Stop.LogReplaced && s.plan.facts.dump == dumpAhead
	if s.redis.isMarked() {
		if err := s.redis.mark(redisDumpID(dump)); err != nil {
			return err
		}
	}
	record.Stop = nil
	if err := record.write(); err != nil {
		return wal.DescribeError(s.config.Dir, err)
	}
	if isReplaced {
		s.plan.replacedLog = target
	} else {
		s.logOldLog("restoring the dump, as Redis would", target)
	}
	return nil
}

// removeReplacedLog is called when the node has loaded its keys. Without it, a job that turns
// appendonly off after each start would leave a log for each.
func (s *Server) removeReplacedLog() {
	if target := s.plan.replacedLog; target != "" {
		s.saving.Go(func() {
			if err := os.RemoveAll(target); err != nil {
				s.log.Warn("cannot remove a data log that the dump has replaced", "old_log", target, "error", err)
			}
		})
	}
}

// checkDump reads the whole dump, so that a damaged one changes nothing, and counts its keys.
func (s *Server) checkDump(recovered core.Recovered) (keys int, err error) {
	path := s.plan.dump
	file, err := os.Open(path)
	if err != nil {
		return 0, loadError(path, err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return 0, loadError(path, err)
	}
	last := lastRecord(recovered)
	if last.State == nil { // a new node takes the keys of all slots
		node := topology.Node{ID: wire.NodeID{1}, ClientPort: noPort, BusPort: noPort}
		last.State = topology.Solo(wire.ClusterID{1}, node, topology.ShardID{1})
	}
	converter := dumplog.Converter{
		Reader: rdb.NewFileReader(file, info.Size()), State: last.State, Node: last.Node, Databases: s.config.Databases(),
		Write: func(uint64, []byte) error { return nil },
	}
	if s.config.SkipModuleKeys == "yes" {
		converter.Reader.OnModuleKey = func([]byte, string) {}
	}
	if err := converter.Convert(time.Now().UnixMilli()); err != nil {
		return 0, loadError(path, err)
	}
	s.plan.checked = true
	return converter.Reader.Survey.Keys, nil
}

// moveDataLog moves what is left of the data log into a directory, which may exist.
func (s *Server) moveDataLog(target string) error {
	names, err := s.dumps.directory.List()
	if err != nil {
		return err
	}
	kept, err := disk.Open(target)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err == nil && wal.IsDataLogFile(name) {
			err = os.Rename(filepath.Join(s.config.Dir, name), filepath.Join(target, name))
		}
	}
	return cmp.Or(err, kept.Sync(), s.dumps.directory.Sync(), kept.Close())
}

// copyIgnoredLog keeps the data log before CONFIG SET appendonly yes overwrites it. It copies the
// files, so that a crash leaves the log whole. It does not run on the loop.
func (s *Server) copyIgnoredLog() error {
	target := filepath.Join(s.config.Dir, oldLogPrefix+timeInName())
	kept, err := disk.Open(target)
	if err != nil {
		return err
	}
	options := wal.DataLogOptions()
	options.Recover = s.loop.loader.skip
	_, err = storage.CopyLog(s.loop.logs[core.DataLog].Directory, kept, options, func() {})
	if err := cmp.Or(err, kept.Close()); err != nil {
		return fmt.Errorf("cannot keep its old keys in %s: %w", target, errors.Join(err, os.RemoveAll(target)))
	}
	s.logOldLog("replacing the data log, because appendonly was turned on", target)
	return nil
}

func (s *Server) logOldLog(event, target string) {
	s.log.Warn(event+": the earlier keys stay in old_log until you remove it, and the command turns them into a dump",
		"old_log", target, "command", "embernode export-rdb --dir "+shellWord(absolute(target))+" old.rdb")
}
