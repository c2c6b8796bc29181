package server

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// measureInterval is how often the node learns the free space of its disk. In between it counts
// its own writes.
const measureInterval = time.Second

// reserveMarker names the file that exists while the node is at its reserve. It tells a restart at
// the reserve from a first start on a disk that is too full for one.
const reserveMarker = ".reserve-reached"

// reserveState is what the loop tells watchDiskSpace after each measurement.
type reserveState struct {
	// reached is set while the node is at its reserve, and off while it keeps none.
	reached, off atomic.Bool
}

// watchDiskSpace reports the free space to the node until ctx ends. It does not run on the loop,
// because asking a stalled disk may block.
func (s *Server) watchDiskSpace(ctx context.Context) {
	marker := filepath.Join(s.config.Dir, reserveMarker)
	_, err := os.Stat(marker)
	wasReached := err == nil
	var reserve reserveState
	reserve.reached.Store(wasReached)
	for marked, wait := wasReached, measureInterval; ; {
		wait = min(2*wait, measureInterval)
		if s.reportDiskSpace(wasReached, &reserve) {
			wait = measureInterval
		}
		if wait == measureInterval {
			s.tendBallast(!reserve.off.Load())
			s.directory.ForgetUnloadedDump("")
		}
		switch now := reserve.reached.Load(); {
		case now && !marked:
			marked = os.WriteFile(marker, nil, 0o600) == nil
		case !now && marked:
			marked = os.Remove(marker) != nil
		}
		select {
		case <-ctx.Done():
			return
		case <-s.loop.released:
			wait = time.Millisecond
		case <-time.After(wait):
		}
	}
}

// reportDiskSpace posts a measurement to the loop, which then updates reserve. It returns false,
// and measures nothing, while the data log has released segments to remove.
func (s *Server) reportDiskSpace(wasReached bool, reserve *reserveState) bool {
	l, data := s.loop, s.loop.logs[core.DataLog].Log
	appended, release, removed := data.Usage()
	if !removed {
		return false
	}
	space, ok := s.measureDisk(s.config.Dir)
	if !ok {
		return true
	}
	s.diskSpace.Store(new(space))
	if diskIsFull(space) { // the node may begin a rewrite, and gets the room when a write fails
		space.Free += ballast{s.config.Dir}.held()
	}
	l.mail.post(func() {
		reserve.off.Store(!s.settings.DiskReserve)
		appendedNow, releaseNow, _ := data.Usage()
		if releaseNow != release {
			return // that release causes another measurement
		}
		space.Free -= appendedNow - appended
		space.WasReached = wasReached
		l.step(&space)
		if l.loader.done {
			reserve.reached.Store(l.node.DiskReserveReached())
		}
	})
	return true
}

// reportDiskNeed says how much disk a node needs that has just loaded Redis's files into a data log.
// A volume that was large enough for Redis often is not.
func (s *Server) reportDiskNeed() {
	loaded := s.loop.loader
	fromRedis := s.directory.Plan.LoadsAOF() || nodedir.IsDumpOfRedis(loaded.dump)
	if !fromRedis || !s.settings.AppendOnly {
		return
	}
	space, ok := s.measureDisk(s.config.Dir)
	if !ok {
		return
	}
	logSize, _ := storage.LogSize(s.directory, wal.DataLogName) // the node has just written it
	others := space.Total - space.Free - logSize - ballast{s.config.Dir}.held()
	needed := others + logsPerData*max(s.loop.node.Space().Bytes(), logSize) + dumpsPerSave*max(loaded.size, logSize)
	details := []any{"needed_bytes", needed, "disk_total_bytes", space.Total}
	const rule = "three times the data, two more dumps, and the files that it has now"
	if needed > space.Total {
		s.log.Warn("the disk is too small, so this node may refuse writes: enlarge it, or set appendonly no. It needs room for "+rule,
			details...)
	} else {
		s.log.Info("the disk needs room for "+rule, details...)
	}
}

const (
	// logsPerData is the size of a disk on which a node refuses no write, in multiples of its data.
	logsPerData = 3
	// dumpsPerSave counts the node's last dump and the one that it is writing.
	dumpsPerSave = 2
)

// diskFields returns the latest measurement for INFO persistence, if there is one.
func (s *Server) diskFields() []command.Field {
	space := s.diskSpace.Load()
	if space == nil {
		return nil
	}
	return []command.Field{
		{Name: "disk_free_bytes", Value: strconv.FormatInt(space.Free, 10)},
		{Name: "disk_total_bytes", Value: strconv.FormatInt(space.Total, 10)},
	}
}

// diskMeasure returns the space of the file system that has a directory, or false if it is unknown.
type diskMeasure func(dir string) (core.DiskMeasured, bool)
