package server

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

// startPlan is how a boot gets its keys.
type startPlan struct {
	facts  startFacts
	action startAction
	// file is the dump or the AOF to load, or "".
	file string
	// dump and aof are the paths of those files. Each is "" if the directory lacks it.
	dump, aof string
	// dumpID identifies dump. It is "" if that cannot be read.
	dumpID dumpID
	// wroteDump is set if the node has written dump itself.
	wroteDump bool
	// predatesCluster is set if dump is the one with which the node has taken over from nodes.conf.
	predatesCluster bool
	// checked is set once checkDump has read all of dump.
	checked bool
	// replacedLog is the directory to which a restore has moved a data log that has no keys of its
	// own, or "". It is removed once the new log is complete.
	replacedLog string
	// ignoresLog is set if the data log has keys that this boot does not load.
	ignoresLog bool
}

// errReplicaOfAsPrimary keeps a node from serving its own keys, and accepting writes, as the replica
// that it is meant to be. It could not join, because a join deletes no keys.
var errReplicaOfAsPrimary = errors.New("replicaof applies only to a new node, but this directory belongs to a primary. " +
	"To keep its keys, start without replicaof. To replace them with those of the other node, start with an empty directory")

// planStart sets s.plan. It runs before the node logs its new boot.
func (s *Server) planStart(logs storage.Directory, recovered core.Recovered) (err error) {
	if err := wal.ClearUnfinishedDump(logs); err != nil {
		return err
	}
	s.dumps.dropOutdatedStop(recovered)
	p := &s.plan
	p.dump, p.aof = s.dumpToLoad(), s.redis.aof.Find()
	p.dumpID, _ = identifyDump(p.dump) // loading reports an unreadable file
	p.predatesCluster = s.takeOver.applies && s.dumps.TakeOver.Dump == p.dumpID
	if p.facts, err = s.findStartFacts(logs, recovered); err != nil {
		return err
	}
	switch p.action = p.facts.action(); p.action {
	case refuseStart:
		return s.redis.refusal(p.dump, s.takeOver.applies, p.facts.placedAOF && !p.facts.redisAppended)
	case restoreDump:
		p.file = p.dump
		if err := s.prepareRestore(recovered); err != nil {
			return err
		}
	case loadDump:
		p.file = p.dump
	case loadAOF:
		p.file = p.aof
	}
	if s.takeOver.waits && p.file != "" { // Redis may have run since an earlier boot made the log
		if err := wal.RemoveDataLog(logs); err != nil {
			return wal.DescribeError(s.config.Dir, err)
		}
	}
	p.ignoresLog = p.facts.hasLog && !p.facts.appendOnly && p.action != restoreDump && p.facts.dump != dumpCurrent
	if !p.facts.dump.isUnlogged() || p.action != loadDump { // otherwise this boot continues from the last
		s.dumps.Diverged = p.ignoresLog
	}
	own, isOwn := s.dumps.find(s.settings.DumpFile, p.dumpID)
	p.wroteDump = isOwn && !own.Loaded
	s.dumps.forget(s.settings.DumpFile) // the loader records the dump that it loads
	if p.dumpIsCopy() {
		s.dumps.Own = append(s.dumps.Own, own)
	}
	s.dumps.Stop = nil
	s.warnOfIgnoredFiles()
	return nil
}

// dumpIsCopy reports whether the boot loads a data log that supersedes the dump.
func (p *startPlan) dumpIsCopy() bool {
	return p.action == loadLog && (p.facts.dump == dumpCopy || p.facts.dump == dumpCurrent)
}

func (s *Server) findStartFacts(logs storage.Directory, recovered core.Recovered) (f startFacts, err error) {
	size, err := storage.LogSize(logs, wal.DataLogName)
	if err != nil {
		return f, wal.ExplainDataLogError(s.config.Dir, err)
	}
	p, stoppedCleanly := &s.plan, s.dumps.Stop != nil
	f.appendOnly, f.hasAOF = s.settings.AppendOnly, p.aof != ""
	if f.appendOnly {
		f.hasLog = size > 0 || hasHadDataLog(recovered)
	} else {
		f.hasLog = size > 0 && wal.HasKeys(logs)
	}
	if s.config.IsStandby() {
		state, hasPeers := newestConfiguration(recovered)
		f.newReplica = state == nil || (!hasPeers && state.AssignedSlots() == 0)
		if isLonePrimary := !f.newReplica && !hasPeers; isLonePrimary && s.firstBoot {
			return f, errReplicaOfAsPrimary
		}
	}
	if s.takeOver.waits {
		f.hasLog, f.newReplica = false, s.takeOver.layout.IsReplica()
	}
	if p.dump != "" {
		f.dump = s.dumps.stateOf(s.settings.DumpFile, p.dumpID)
	}
	if stoppedCleanly && s.config.HasRedisName() && len(s.config.SeedPeers) == 0 {
		state, hasPeers := newestConfiguration(recovered)
		isAlone := state != nil && !hasPeers
		f.standsIn = isAlone && s.config.PrefersDump()
		f.placedAOF = isAlone && !f.standsIn && s.redis.isPlacedAOF(s.dumps.Stop, p.dump) && !s.redis.inUse(p.dump)
	}
	f.restoring = s.dumps.OldLog != "" && recovered.Position > 0 && (stoppedCleanly || size == 0)
	if err := s.inspectDump(&f, recovered); err != nil {
		return f, err
	}
	if !s.firstBoot {
		return f, nil
	}
	f.redisAppended, f.redisSaved = s.redis.hasNewAOF(), s.redis.isNewDump(p.dump)
	if isNew := recovered.Position == 0 && size == 0; isNew && (f.redisAppended || f.redisSaved) {
		f.redisAppended, f.redisSaved = false, false
		return f, os.Remove(s.redis.marker()) // a new node adopts the files again
	}
	return f, nil
}

// inspectDump adds the facts that depend on the dump's keys, if they matter. Redis would load even
// an empty dump, but a node that has other keys must not come up without any.
func (s *Server) inspectDump(f *startFacts, recovered core.Recovered) error {
	rivalsLog := f.standsIn && f.hasLog && (f.dump == dumpPlaced || f.dump == dumpDiverged && f.appendOnly)
	rivalsAOF := s.config.PrefersDump() && f.appendOnly && f.hasAOF && !f.hasLog && f.dump != dumpNone
	if f.restoring || f.newReplica || !(rivalsLog || rivalsAOF) {
		return nil
	}
	keys, err := s.checkDump(recovered)
	switch {
	case err != nil:
		return err
	case rivalsAOF && keys == 0 && !s.redis.aof.IsOwn(s.plan.dump):
		return fmt.Errorf("%s has no keys, and Redis would load it instead of %s. Add --appendonly yes to load the AOF, "+
			"or move the AOF away", s.plan.dump, s.plan.aof)
	case rivalsAOF:
		f.dumpBeatsAOF = true
	case f.dump == dumpDiverged && keys > 0:
		return fmt.Errorf("%s and the data log may each have writes that the other lacks. To load the dump, as Redis would, %s. "+
			"To load the data log, move the dump away", s.plan.dump, movingOwnLogs)
	case f.dump == dumpPlaced && s.dumps.Stop.mayBeAccident(s.plan.dump, keys):
		f.dump = dumpStray
	}
	return nil
}

// warnOfIgnoredFiles warns of the data log and the AOF if the boot leaves them out, because they
// may have the keys that the operator expects. reportUnloadedDump does that for the dump.
func (s *Server) warnOfIgnoredFiles() {
	p := &s.plan
	if p.ignoresLog {
		s.log.Warn("ignoring the keys in the data log, because appendonly is no: start with appendonly yes to load them",
			"dir", s.config.Dir)
	}
	switch {
	case p.aof == "" || p.action == loadAOF || p.action == syncFromPrimary || s.redis.aof.IsOwn(p.dump):
	case p.facts.dumpBeatsAOF:
		s.warnOfFile(p.aof, "Redis would load the dump: to load the AOF, start a new node on these files with appendonly yes")
	case p.facts.hasLog:
		s.warnOfFile(p.aof, "this node has a data log, which replaces the file: "+
			"remove the file, or load it by starting a node in a new directory that has only the file")
	default:
		s.warnOfFile(p.aof, "appendonly is no: start with appendonly yes to load the AOF")
	}
}

// warnOfFile logs why the node does not load a file.
func (s *Server) warnOfFile(path, reason string, details ...any) {
	if info, err := os.Stat(path); err == nil {
		details = slices.Concat([]any{"file", path, "written", info.ModTime().Format(time.RFC3339)}, details)
		s.log.Warn(fmt.Sprintf("not loading %s, because %s", filepath.Base(path), reason), details...)
	}
}
