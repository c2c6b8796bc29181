package nodedir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/dumplog"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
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

// TimeInName returns the present time for the name of a file.
func TimeInName() string { return time.Now().UTC().Format("20060102T150405.000Z") }

// prepareRestore makes room for the data log that the loader makes from the dump.
func (d *Directory) prepareRestore(recovered core.Recovered) error {
	record, dump := &d.dumps, d.Plan.Dump
	if !d.Plan.facts.restoring {
		if !d.Plan.checked {
			if _, err := d.checkDump(recovered); err != nil {
				return err
			}
		}
		record.OldLog = oldLogPrefix + TimeInName()
		if err := record.write(); err != nil {
			return wal.DescribeError(d.Config.Dir, err)
		}
	}
	target := filepath.Join(d.Config.Dir, record.OldLog)
	if record.Stop != nil {
		if err := d.moveDataLog(target); err != nil {
			return fmt.Errorf("cannot move the data log to %s, in order to load %s: %w", target, dump, err)
		}
	}
	isReplaced := record.Stop != nil && record.Stop.LogReplaced && d.Plan.facts.dump == dumpAhead
	if d.redis.isMarked() {
		if err := d.redis.mark(redisDumpID(dump)); err != nil {
			return err
		}
	}
	record.Stop = nil
	if err := record.write(); err != nil {
		return wal.DescribeError(d.Config.Dir, err)
	}
	if isReplaced {
		d.Plan.replacedLog = target
	} else {
		d.logOldLog("restoring the dump, as Redis would", target)
	}
	return nil
}

// RemoveReplacedLog is called when the node has loaded its keys. Without it, a job that turns
// appendonly off after each start would leave a log for each.
func (d *Directory) RemoveReplacedLog() {
	if target := d.Plan.replacedLog; target != "" {
		if err := os.RemoveAll(target); err != nil {
			d.log.Warn("cannot remove a data log that the dump has replaced", "old_log", target, "error", err)
		}
	}
}

// checkDump reads the whole dump, so that a damaged one changes nothing, and counts its keys.
func (d *Directory) checkDump(recovered core.Recovered) (keys int, err error) {
	path := d.Plan.Dump
	file, err := os.Open(path)
	if err != nil {
		return 0, loadError(path, err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return 0, loadError(path, err)
	}
	last := LastRecord(recovered)
	if last.State == nil { // a new node takes the keys of all slots
		node := topology.Node{ID: wire.NodeID{1}, ClientPort: anyPort, BusPort: anyPort}
		last.State = topology.Solo(wire.ClusterID{1}, node, topology.ShardID{1})
	}
	converter := dumplog.Converter{
		Reader: rdb.NewFileReader(file, info.Size()), State: last.State, Node: last.Node, Databases: d.Config.Databases(),
		Write: func(uint64, []byte) error { return nil },
	}
	if d.Config.SkipModuleKeys == "yes" {
		converter.Reader.OnModuleKey = func([]byte, string) {}
	}
	if err := converter.Convert(time.Now().UnixMilli()); err != nil {
		return 0, loadError(path, err)
	}
	d.Plan.checked = true
	return converter.Reader.Survey.Keys, nil
}

// moveDataLog moves what is left of the data log into a directory, which may exist.
func (d *Directory) moveDataLog(target string) error {
	names, err := d.dumps.directory.List()
	if err != nil {
		return err
	}
	kept, err := disk.Open(target)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err == nil && wal.IsDataLogFile(name) {
			err = os.Rename(filepath.Join(d.Config.Dir, name), filepath.Join(target, name))
		}
	}
	return cmp.Or(err, kept.Sync(), d.dumps.directory.Sync(), kept.Close())
}

// CopyIgnoredLog keeps the data log before CONFIG SET appendonly yes overwrites it. It copies the
// files, so that a crash leaves the log whole. It does not run on the loop. visit is called for
// each record, and can abort the copy.
func (d *Directory) CopyIgnoredLog(visit func(position uint64, record []byte) error) error {
	target := filepath.Join(d.Config.Dir, oldLogPrefix+TimeInName())
	kept, err := disk.Open(target)
	if err != nil {
		return err
	}
	options := wal.DataLogOptions()
	options.Recover = visit
	_, err = storage.CopyLog(d.Logs, kept, options, func() {})
	if err := cmp.Or(err, kept.Close()); err != nil {
		return fmt.Errorf("cannot keep its old keys in %s: %w", target, errors.Join(err, os.RemoveAll(target)))
	}
	d.logOldLog("replacing the data log, because appendonly was turned on", target)
	return nil
}

func (d *Directory) logOldLog(event, target string) {
	d.log.Warn(event+": the earlier keys stay in old_log until you remove it, and the command turns them into a dump",
		"old_log", target, "command", "embernode export-rdb --dir "+ShellPath(target)+" old.rdb")
}
