package server

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// configureData applies appendonly and appendfsync. The node calls it before adopting the new
// settings, so opening the log is deferred through the mailbox.
func (l *loop) configureData(changed *settings.AppendSettings) {
	data := l.logs[core.DataLog].Log
	data.SetPolicy(logdriver.Policies[changed.AppendFsync])
	if turnedOn := changed.AppendOnly && !l.loader.appendOnly; turnedOn && l.loader.done {
		l.loader.turnedOn = true
		l.mail.post(l.resumeDataLog)
	}
	l.loader.appendOnly = changed.AppendOnly
}

// resumeDataLog makes the node use the data log after appendonly was turned on. The log's contents
// are stale, so the node starts a rewrite.
func (l *loop) resumeDataLog() {
	data := l.logs[core.DataLog]
	switch {
	case !l.loader.appendOnly || l.loader.opening:
		return
	case data.Storage != nil:
		// If the log has failed, the syncer notifies the node when it has reopened it.
		if last, ok := data.End(); ok {
			l.step(&core.LogReopened{Log: core.DataLog, Position: last})
		}
		return
	}
	l.loader.opening = true
	l.loader.reading.Go(func() {
		err := l.loader.openStaleLog()
		l.mail.post(func() { l.onDataLogOpened(err) })
	})
}

// openStaleLog opens the data log without loading it.
func (ld *loader) openStaleLog() error {
	if ld.keepLog != nil {
		if err := ld.keepLog(); err != nil {
			return err
		}
		ld.keepLog = nil
	}
	return ld.loop.logs[core.DataLog].Open(ld.skip)
}

// onDataLogOpened starts a data log that was opened at run time, or schedules a retry.
func (l *loop) onDataLogOpened(err error) {
	l.loader.opening = false
	if l.stopping {
		return
	}
	if err == nil {
		l.startLog(core.DataLog)
		l.resumeDataLog()
		return
	}
	l.log.Error("cannot open the data log: the keys are only in memory", "error", wal.DescribeError(l.loader.dir, err))
	time.AfterFunc(logdriver.MaxRetryDelay, func() { l.mail.post(l.resumeDataLog) })
}

// openDataLog returns the data log. If appendonly is on and there is nothing to load, the log is
// opened now so that a new node can serve immediately. Otherwise the loader opens it, or creates it
// from a dump, while the node runs.
func (s *Server) openDataLog(directory storage.Directory) (*wal.Log, error) {
	dataLog := wal.New(directory, wal.DataLogOptions(), logdriver.Policies[s.settings.AppendFsync])
	if space, ok := s.measureDisk(s.config.Dir); ok {
		dataLog.FitDisk(space.Total)
	}
	if queue := s.options.Host.QueueLimit; queue > 0 {
		dataLog.SyncAfter(int64(queue / 8)) // the node takes its disk for slow at a quarter
	}
	size, err := storage.LogSize(directory, wal.DataLogName)
	if err == nil && size == 0 && s.settings.AppendOnly && s.directory.Plan.Dump == "" {
		err = dataLog.Open(nil)
	}
	if err != nil {
		return nil, wal.ExplainDataLogError(s.config.Dir, err)
	}
	return dataLog, nil
}

// readDataLog implements core.Options.ReadLog. It goes through the mailbox, so that the step's
// records are written first.
func (s *Server) readDataLog(request, first uint64, bytes int) {
	l := s.loop
	log := l.logs[core.DataLog].Storage
	read := func() {
		records, err := log.Read(first, bytes)
		event := &core.DataRead{Request: request, Records: records}
		if err != nil && !errors.Is(err, storage.ErrNoRecord) {
			event.Reason = err.Error()
		}
		l.mail.post(func() { l.step(event) })
	}
	l.mail.post(func() {
		if !l.stopping {
			l.loader.reading.Go(read)
		}
	})
}
