package engine

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"strings"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/storage"
)

// fillDirectory lets fill write to a directory that has no files, and removes its logs if that fails.
func fillDirectory(path string, fill func(storage.Directory) error) error {
	dir, err := disk.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.List()
	if err != nil || len(names) > 0 {
		return cmp.Or(err, errors.New("the directory is not empty"))
	}
	if err = fill(dir); err != nil {
		names, _ = dir.List() // what remains has no end, so it is no backup
		for _, name := range names {
			// Another program may have added a file meanwhile. The log's files end in ".new" at first.
			if final := strings.TrimSuffix(name, ".new"); isDataLogFile(final) || backupFile.MatchString(final) {
				_ = dir.Remove(name)
			}
		}
	}
	return err
}

// A logSource is a data log that is being copied.
type logSource struct {
	name string
	// read visits at least the records from first to last.
	read  func(first, last uint64, visit logVisitor) error
	index logIndex
	// labels, provenance and end describe its state, and chosen are the slots that a restore takes from it.
	labels     labels
	provenance provenance
	end        replication.Position
	chosen     slots.Set
}

// sourcesIn returns the parts of the backup in a directory, or else its data log.
func sourcesIn(name string, dir storage.Directory) (sources []*logSource, err error) {
	parts, err := backupParts(dir)
	for _, part := range parts {
		sources = append(sources, newNamedSource(name, dir, part))
	}
	if hasLog, _ := hasDataLog(dir); hasLog || len(parts) == 0 { // inspect reports an error
		sources = append(sources, newLogSource(name, dir))
	}
	return sources, err
}

func newLogSource(name string, dir storage.Directory) *logSource {
	return newNamedSource(name, dir, dataLogName)
}

func newNamedSource(name string, dir storage.Directory, logName string) *logSource {
	return &logSource{name: name, read: func(_, _ uint64, visit logVisitor) error {
		_, err := storage.ReadLog(dir, storage.LogOptions{Name: logName, Recover: visit})
		return err
	}}
}

// replay passes the log's state to take. It includes the entries that are not known to be committed,
// because the last acknowledged writes are among them.
func (s *logSource) replay(ctx context.Context, take func(record) error) error {
	replay, next := newReplay(s.index.base, take), s.index.base.first
	read := replay.reader(ctx)
	err := s.read(next, s.index.last, func(number uint64, encoded []byte) error {
		if number != next || number > s.index.last {
			return nil
		}
		next++
		return read(number, encoded)
	})
	if err != nil || next <= s.index.last {
		return cmp.Or(err, errors.New("its data log has changed meanwhile: stop its member first"))
	}
	err = replay.applyUpTo(math.MaxUint64)
	s.end = replay.applied
	return err
}

// writeSnapshot creates a data log with the records that produce passes to take, and the position
// that it returns.
func writeSnapshot(
	dir storage.Directory, name string, header logHeader, produce func(take func(record) error) (replication.Position, error),
) error {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // never fails
	sizes := defaultLogSizes
	options := sizes.options(binary.LittleEndian.Uint64(salt[:]))
	options.Name = name
	options.Reserve = 0
	log, err := storage.OpenLog(dir, options)
	if err != nil {
		return err
	}
	defer log.Close()
	write := func(r logRecord) error {
		_, err := log.Append(r.encode())
		if err == nil {
			_, err = log.Sync() // which also begins the next segment
		}
		return err
	}
	if err := write(logRecord{kind: fullSyncKind, header: header}); err != nil {
		return err
	}
	var page []byte
	at, err := produce(func(next record) error {
		if page = next.append(page); len(page) < sizes.page {
			return nil
		}
		full := page
		page = page[:0]
		return write(logRecord{kind: pageKind, data: full})
	})
	if err == nil {
		err = write(logRecord{kind: pageKind, data: appendArrived(page, allSlots)})
	}
	if err == nil {
		err = write(logRecord{kind: endKind, at: at})
	}
	return err
}
