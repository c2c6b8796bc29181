package wal

import (
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/storage"
)

// smallCopy is the size of the records before a full sync up to which a replay may hold their keys
// beside the new ones. A released old copy leaves at most one segment.
const smallCopy = 2 * storage.DefaultSegmentSize

// WithLookahead wraps the storage.LogOptions.Recover function of a data log, so that the replay
// needs memory for only one copy of the data; see datalog.Lookahead. If a full sync follows a large
// old copy, it reads the log a second time.
func WithLookahead(directory storage.Directory, recover func(uint64, []byte) error) func(uint64, []byte) error {
	var ahead *datalog.Lookahead
	var read int64
	return func(position uint64, record []byte) (err error) {
		read += int64(len(record))
		if read <= smallCopy || !datalog.BeginsFullSync(record) {
			return recover(position, record)
		}
		if ahead == nil {
			ahead, err = lookAhead(directory)
			if err != nil {
				return err
			}
		}
		return recover(position, ahead.Annotate(position, record))
	}
}

func lookAhead(directory storage.Directory) (*datalog.Lookahead, error) {
	var ahead datalog.Lookahead
	options := DataLogOptions()
	options.Recover = func(position uint64, record []byte) error {
		ahead.Read(position, record)
		return nil
	}
	_, err := storage.ReadLog(directory, options)
	return &ahead, err
}
