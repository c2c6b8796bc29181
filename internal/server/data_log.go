package server

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// configureData follows appendonly and appendfsync. The node calls it before they are in force, so it is told of a log that is open behind that.
func (l *loop) configureData(changed *settings.AppendSettings) {
	data := l.logs[core.DataLog].Log
	data.SetPolicy(wal.SyncPolicies[changed.AppendFsync])
	if turnedOn := changed.AppendOnly && !l.loading.keeps; turnedOn && l.loading.done {
		l.mail.post(l.beginData)
	}
	l.loading.keeps = changed.AppendOnly
}

// beginData has the node go on in the log of the keys, which it has been without. What that holds is out of date: the node writes all keys anew.
func (l *loop) beginData() {
	data := l.logs[core.DataLog]
	switch {
	case !l.loading.keeps || l.loading.opening:
		return
	case data.Storage != nil:
		// If it has failed, the node is told when it is open again.
		if last, works := data.End(); works {
			l.step(&core.LogReopened{Log: core.DataLog, Position: last})
		}
		return
	}
	l.loading.opening = true
	l.loading.reading.Go(func() {
		err := data.Open(l.loading.skip)
		l.mail.post(func() { l.openedData(err) })
	})
}

// openedData takes the log of the keys that has been opened while the node serves, or tries again later.
func (l *loop) openedData(err error) {
	l.loading.opening = false
	if l.stopping {
		return
	}
	if err == nil {
		l.startLog(core.DataLog)
		l.beginData()
		return
	}
	l.log.Error("the log of the keys cannot be opened: they are in memory only", "error", wal.DescribeError(l.loading.dir, err))
	time.AfterFunc(wal.MaxRetryDelay, func() { l.mail.post(l.beginData) })
}

// openDataLog returns the log of the keys. If it is to hold any and has none yet it is open: a new node serves at once. Otherwise it is read, or made
// of a dump, while the node runs.
func (s *Server) openDataLog(directory storage.Directory) (*wal.Log, error) {
	j := wal.New(directory, wal.DataLogOptions(), wal.SyncPolicies[s.settings.AppendFsync])
	if err := wal.ClearUnfinishedDump(directory); err != nil {
		return nil, err
	}
	size, err := storage.LogSize(directory, wal.DataLogName)
	if err == nil && size == 0 && s.settings.AppendOnly && s.dumpToLoad() == "" {
		err = j.Open(nil)
	}
	if err != nil {
		return nil, wal.ExplainDataLogError(s.config.Dir, err)
	}
	return j, nil
}
