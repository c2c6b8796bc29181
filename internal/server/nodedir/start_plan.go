package nodedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// This file gathers the facts for the startRule, and prepares the directory for its outcome.

// Plan is how a boot gets its keys.
type Plan struct {
	facts  startFacts
	action startAction
	// File is the dump or the AOF to load, or "".
	File string
	// Dump and AOF are the paths of those files. Each is "" if the directory lacks it.
	Dump, AOF string
	// dumpID identifies Dump. It is "" if that cannot be read.
	dumpID DumpID
	// wroteDump is set if the node has written Dump itself.
	wroteDump bool
	// PredatesCluster is set if Dump is the one with which the node has taken over from nodes.conf.
	PredatesCluster bool
	// checked is set once checkDump has read all of Dump.
	checked bool
	// replacedLog is the directory to which a restore has moved a data log that has no keys of its
	// own, or "". It is removed once the new log is complete.
	replacedLog string
	// filesRemoved is set if the directory has had a dump or Redis's files, and now has no dump and
	// no AOF.
	filesRemoved bool
	// IgnoresLog is set if the data log has keys that this boot does not load.
	IgnoresLog bool
}

// errReplicaOfAsPrimary keeps a node from serving its own keys, and accepting writes, as the
// replica that it is meant to be. It could not join, because a join deletes no keys.
var errReplicaOfAsPrimary = errors.New("replicaof applies only to a new node, but this directory belongs to a primary. " +
	"To keep its keys, start without replicaof. To replace them with those of the other node, start with an empty directory")

// PlanStart applies the startRule, and sets Plan. It runs before the node logs its new boot.
func (d *Directory) PlanStart(recovered core.Recovered) (err error) {
	if err := wal.ClearUnfinishedDump(d.Logs); err != nil {
		return err
	}
	d.dumps.dropOutdatedStop(recovered)
	p := &d.Plan
	p.Dump, p.AOF = d.dumpToLoad(), d.redis.aof.Find()
	p.dumpID, _ = identifyDump(p.Dump) // loading reports an unreadable file
	p.PredatesCluster = d.TakeOver.applies && d.dumps.TakeOver.Dump == p.dumpID
	if p.facts, err = d.findStartFacts(recovered); err != nil {
		return err
	}
	switch p.action = p.facts.action(); p.action {
	case refuseStart:
		return d.redis.refusal(p.Dump, d.TakeOver.applies, p.facts.placedAOF && !p.facts.redisAppended)
	case refuseDump:
		return placedDumpError(p.Dump, recovered)
	case restoreDump:
		p.File = p.Dump
		if err := d.prepareRestore(recovered); err != nil {
			return err
		}
	case loadDump:
		p.File = p.Dump
	case loadAOF:
		p.File = p.AOF
	}
	if d.TakeOver.Waits && p.File != "" { // Redis may have run since an earlier boot made the log
		if err := wal.RemoveDataLog(d.Logs); err != nil {
			return wal.DescribeError(d.Config.Dir, err)
		}
	}
	p.IgnoresLog = p.facts.hasLog && !p.facts.appendOnly && p.action != restoreDump && p.facts.dump != dumpCurrent
	if !p.facts.dump.isUnlogged() || p.action != loadDump { // otherwise this boot continues from the last
		d.dumps.Diverged = p.IgnoresLog
	}
	own, isOwn := d.dumps.find(d.settings.DumpFile, p.dumpID)
	p.wroteDump = isOwn && !own.Loaded
	p.filesRemoved = p.Dump == "" && p.AOF == "" && (d.dumps.knows(d.settings.DumpFile) || d.redis.isMarked())
	d.dumps.forget(d.settings.DumpFile) // the loader records the dump that it loads
	if p.dumpIsCopy() {
		d.dumps.Own = append(d.dumps.Own, own)
	}
	d.dumps.Stop = nil
	d.warnOfIgnoredFiles()
	d.applyRedisSavePoints()
	return nil
}

// placedDumpError says how to choose between a dump and the data log.
func placedDumpError(path string, recovered core.Recovered) error {
	command := "embernode restore-cluster --flush"
	if state, _ := NewestConfiguration(recovered); state != nil {
		shard, _ := state.ShardOf(LastRecord(recovered).Node)
		if own := state.SlotsOf(shard.ID); own.Len() < state.AssignedSlots() {
			command += " --slots " + ShellWord(own.String())
		}
	}
	return fmt.Errorf("%s was put there while the node was down, but the node has its keys in its data log. "+
		"Move the file out of the directory, and start the node again. "+
		"To replace the keys with those of the file, then run: %s FILE HOST:PORT", path, command)
}

func isEmptyFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() == 0
}

// LoadsAOF reports whether File is the AOF.
func (p *Plan) LoadsAOF() bool { return p.action == loadAOF }

// dumpIsCopy reports whether the boot loads a data log that supersedes the dump.
func (p *Plan) dumpIsCopy() bool {
	return p.action == loadLog && (p.facts.dump == dumpCopy || p.facts.dump == dumpCurrent)
}

func (d *Directory) findStartFacts(recovered core.Recovered) (f startFacts, err error) {
	size, err := storage.LogSize(d.Logs, wal.DataLogName)
	if err != nil {
		return f, wal.ExplainDataLogError(d.Config.Dir, err)
	}
	p, stoppedCleanly := &d.Plan, d.dumps.Stop != nil
	f.appendOnly, f.hasAOF = d.settings.AppendOnly, p.AOF != ""
	if f.appendOnly {
		f.hasLog = size > 0 || hasHadDataLog(recovered)
	} else {
		f.hasLog = size > 0 && wal.HasKeys(d.Logs)
	}
	if d.Config.IsStandby() {
		state, hasPeers := NewestConfiguration(recovered)
		f.newReplica = state == nil || (!hasPeers && state.AssignedSlots() == 0)
		if isLonePrimary := !f.newReplica && !hasPeers; isLonePrimary && d.firstBoot {
			return f, errReplicaOfAsPrimary
		}
	}
	if d.TakeOver.Waits {
		f.hasLog, f.newReplica = false, d.TakeOver.Layout.IsReplica()
	}
	if p.Dump != "" {
		f.dump = d.dumps.stateOf(d.settings.DumpFile, p.dumpID, d.dumpHasAppeared(p.Dump))
	}
	if stoppedCleanly && d.Config.HasRedisName() && len(d.Config.SeedPeers) == 0 {
		state, hasPeers := NewestConfiguration(recovered)
		isAlone := state != nil && !hasPeers
		f.standsIn = isAlone && d.Config.PrefersDump()
		f.placedAOF = isAlone && !f.standsIn && d.redis.isPlacedAOF(d.dumps.Stop, p.Dump) && !d.redis.inUse(p.Dump)
	}
	if f.dump == dumpPlaced && !f.standsIn && isEmptyFile(p.Dump) {
		f.dump = dumpUnknown // a backup job leaves that if it cannot connect, or if the power fails
	}
	f.restoring = d.dumps.OldLog != "" && recovered.Position > 0 && (stoppedCleanly || size == 0)
	if err := d.inspectDump(&f, recovered); err != nil {
		return f, err
	}
	if !d.firstBoot {
		return f, nil
	}
	f.redisAppended, f.redisSaved = d.redis.hasNewAOF(), d.redis.isNewDump(p.Dump)
	if isNew := recovered.Position == 0 && size == 0; isNew && (f.redisAppended || f.redisSaved) {
		f.redisAppended, f.redisSaved = false, false
		return f, os.Remove(d.redis.marker()) // a new node adopts the files again
	}
	return f, nil
}

// inspectDump adds the facts that depend on the dump's keys, if they matter. Redis would load even
// an empty dump, but a node that has other keys must not come up without any.
func (d *Directory) inspectDump(f *startFacts, recovered core.Recovered) error {
	rivalsLog := f.standsIn && f.hasLog && (f.dump == dumpPlaced || f.dump == dumpDiverged && f.appendOnly)
	rivalsAOF := d.Config.PrefersDump() && f.appendOnly && f.hasAOF && !f.hasLog && f.dump != dumpNone
	if f.restoring || f.newReplica || !(rivalsLog || rivalsAOF) {
		return nil
	}
	keys, err := d.checkDump(recovered)
	switch {
	case err != nil:
		return err
	case rivalsAOF && keys == 0 && !d.redis.aof.IsOwn(d.Plan.Dump):
		return fmt.Errorf("%s has no keys, and Redis would load it instead of %s. Add --appendonly yes to load the AOF, "+
			"or move the AOF away", d.Plan.Dump, d.Plan.AOF)
	case rivalsAOF:
		f.dumpBeatsAOF = true
	case f.dump == dumpDiverged && keys > 0:
		return fmt.Errorf("%s and the data log may each have writes that the other lacks. To load the dump, as Redis would, %s. "+
			"To load the data log, move the dump away", d.Plan.Dump, movingOwnLogs)
	case f.dump == dumpPlaced && d.dumps.Stop.mayBeAccident(d.Plan.Dump, keys):
		f.dump = dumpStray
	}
	return nil
}

// warnOfIgnoredFiles warns of the data log and the AOF if the boot leaves them out, because they
// may have the keys that the operator expects. ReportUnloadedDump does that for the dump.
func (d *Directory) warnOfIgnoredFiles() {
	p := &d.Plan
	if p.IgnoresLog {
		d.log.Warn("ignoring the keys in the data log, because appendonly is no: start with appendonly yes to load them",
			"dir", d.Config.Dir)
	}
	switch {
	case p.AOF == "" || p.action == loadAOF || p.action == syncFromPrimary || d.redis.aof.IsOwn(p.Dump):
	case p.facts.dumpBeatsAOF:
		d.warnOfFile(p.AOF, "Redis would load the dump: to load the AOF, start a new node on these files with appendonly yes")
	case p.facts.hasLog:
		d.warnOfFile(p.AOF, "this node has a data log, which replaces the file: "+
			"remove the file, or load it by starting a node in a new directory that has only the file")
	default:
		d.warnOfFile(p.AOF, "appendonly is no: start with appendonly yes to load the AOF")
	}
}

// ReportRemovedFiles is called when the node has loaded its keys. Redis would have none once its dump
// and its AOF are removed, so the operator may expect that of this node.
func (d *Directory) ReportRemovedFiles(keys int) {
	if p := &d.Plan; p.filesRemoved && p.action == loadLog && keys > 0 {
		d.log.Warn("the dump and the AOF are gone, but this node has loaded its keys from its data log: "+
			"to delete them, send FLUSHALL to the shard's primary", "keys", keys, "dir", d.Config.Dir)
	}
}

// warnOfFile logs why the node does not load a file.
func (d *Directory) warnOfFile(path, reason string, details ...any) {
	if info, err := os.Stat(path); err == nil {
		details = slices.Concat([]any{"file", path, "written", info.ModTime().Format(time.RFC3339)}, details)
		d.log.Warn(fmt.Sprintf("not loading %s, because %s", filepath.Base(path), reason), details...)
	}
}

// ExplainLoadError turns an error in loading File into one line that tells the operator what to do.
func (p *Plan) ExplainLoadError(err error) error {
	if p.action == restoreDump {
		return fmt.Errorf("cannot load %s: %w. Put another dump there, or move the data log back from the newest %s*",
			p.File, err, oldLogPrefix)
	}
	return loadError(p.File, err)
}

func loadError(path string, err error) error {
	return fmt.Errorf("cannot load %s: %w. Nothing was changed; to start without its keys, move the file away", path, err)
}
