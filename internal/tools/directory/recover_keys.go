package directory

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// salvage is the readable part of a data log.
type salvage struct {
	space *keyspace.Space
	// loss is why the node would reject the log, or nil if it is intact.
	loss error
	// consistent is set if space is a complete snapshot of some moment. Otherwise keys are missing,
	// but none is a part of its value.
	consistent bool
	// endsInGap is set if the last records are a full sync, or another rewrite with a gap, that has
	// not ended. space then has the keys from before it.
	endsInGap bool
	// found is the state with which to continue the log, if it is consistent.
	found datalog.Numbers
	// last is the position of the last readable record.
	last uint64
	// lost is the number of bytes after it.
	lost int64
}

// recoverKeys truncates each damaged data log to its readable part, and reports whether it found
// any.
func (c *recoverCommand) recoverKeys(out io.Writer, local []*nodeDirectory) (damaged bool, err error) {
	for _, r := range local {
		left, err := readKeys(r.directory)
		if err == nil && left.loss == nil {
			left.loss, err = r.checkDataLog()
		}
		if err != nil {
			return damaged, fmt.Errorf("cannot read the keys in %s: %w", r.Source, err)
		}
		if left.loss == nil {
			continue
		}
		damaged = true
		left.print(out, r.Source)
		if !c.Yes {
			continue
		}
		if err := r.skipBoot(); err != nil {
			return damaged, wal.ExplainNodeLogError(r.Source, 0, err)
		}
		// The node's dump may have keys that the log has lost, so the node must not replace it.
		if err := r.directory.Remove(wal.DumpRecord); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return damaged, wal.DescribeError(r.Source, err)
		}
		if err := left.write(r.directory); err != nil {
			return damaged, fmt.Errorf("cannot write the recovered keys in %s: %w", r.Source, err)
		}
		fmt.Fprintf(out, "\nDONE. The node in %s can be started.\n", r.Source)
	}
	return damaged, nil
}

// skipBoot logs a boot that never ran. A node trusts its data log to be complete only if the
// previous boot wrote it, so from now on it asks the other members of its shard whether they have
// more. This must be durable before the data log is cut. A damaged node log gets a higher boot
// number anyway.
func (r *nodeDirectory) skipBoot() (err error) {
	if r.Damage != "" {
		return nil
	}
	r.record.Boot++
	r.Boot++
	log, err := storage.OpenLog(r.directory, wal.NodeLogOptions())
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	if _, err := log.Append(r.record.Append(nil)); err != nil {
		return err
	}
	_, err = log.Sync()
	return err
}

// checkDataLog returns why the node would reject a readable data log, or nil if it accepts it.
func (r *nodeDirectory) checkDataLog() (refusal, err error) {
	settings := settings.Default()
	settings.AppendOnly = true
	options := core.DefaultOptions()
	options.DataLog, options.Settings = true, &settings
	node, err := r.start(options)
	if err != nil {
		return nil, err
	}
	give := func(event *core.DataRecords) {
		for _, effect := range node.Step(core.Clock{}, event) {
			if effect.Kind == core.Stop && refusal == nil {
				refusal = effect.Err
			}
		}
	}
	reading := wal.DataLogOptions()
	reading.Recover = func(position uint64, record []byte) error {
		give(&core.DataRecords{First: position, Records: [][]byte{record}})
		return refusal
	}
	last, err := storage.ReadLog(r.directory, reading)
	if err == nil {
		give(&core.DataRecords{First: last + 1, End: true, Last: last})
	}
	if refusal != nil {
		err = nil
	}
	return refusal, err
}

// readKeys reads the data log without changing it. Damage is reported in the result, not as an
// error.
func readKeys(directory storage.Directory) (*salvage, error) {
	left := &salvage{space: keyspace.New(rand.Uint64())}
	replay := datalog.NewSalvage(left.space)
	size, err := storage.LogSize(directory, wal.DataLogName)
	if err != nil {
		return nil, err
	}
	options := wal.DataLogOptions()
	options.Recover = func(position uint64, record []byte) error {
		size -= int64(len(record)) + wal.RecordOverhead
		left.last = position
		return replay.Read(position, record)
	}
	_, err = storage.ReadLog(directory, options)
	if err != nil && !wal.IsDamage(err) {
		return nil, err
	}
	left.loss, left.lost = err, max(size, 0)
	if left.last == 0 {
		left.consistent = err == nil
		return left, nil
	}
	left.found, err = replay.End(left.last)
	left.endsInGap = left.found.Void
	left.consistent, left.loss = err == nil, cmp.Or(left.loss, err)
	return left, nil
}

// print reports what can be recovered and what is lost.
func (l *salvage) print(out io.Writer, dir string) {
	reason := l.loss.Error()
	if damage, ok := errors.AsType[*storage.DamageError](l.loss); ok {
		reason = damage.Error()
	}
	fmt.Fprintf(out, "THE KEYS IN %s ARE DAMAGED\n\n  %s\n\n", dir, reason)
	fmt.Fprintf(out, "  recovered  %d keys, %s\n", l.space.Len(), l.state())
	fmt.Fprintf(out, "  lost       all later changes, at most %d bytes of the log\n", l.lost)
	fmt.Fprint(out, "\nIf you have a backup that is newer than the recovered keys, start the node from it instead.\n")
}

// state describes how complete the recovered keys are.
func (l *salvage) state() string {
	switch {
	case l.last == 0:
		return "because no record is readable"
	case l.endsInGap:
		return "the complete dataset from before an unfinished full sync or rewrite"
	case l.consistent:
		return fmt.Sprintf("the complete dataset as of record %d of the log", l.last)
	}
	return "but others are missing: the damage is inside the log's only snapshot"
}

// write replaces the data log with the recovered keys.
func (l *salvage) write(directory storage.Directory) (err error) {
	if l.last == 0 && wal.IsDamage(l.loss) {
		if err := wal.RemoveDataLog(directory); err != nil {
			return err
		}
	}
	options := wal.DataLogOptions()
	options.CutDamage = true
	log, err := storage.OpenLog(directory, options)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	if !l.consistent {
		write := func(_ uint64, record []byte) error {
			_, err := log.Append(record)
			return err
		}
		if err := datalog.WriteSnapshot(l.space, write); err != nil {
			return err
		}
		// Keys are missing, so the data matches no position in the shard's history.
		nowhere := datalog.Record{Kind: datalog.KindApplied, Body: new(datalog.AppliedPosition).Append(nil)}
		if _, err := log.Append(nowhere.Append(nil)); err != nil {
			return err
		}
	}
	// The log may end within a sequence of records, which must be closed before any other record.
	var continued datalog.Log
	continued.Open(l.last, l.found)
	for _, record, ok := continued.Next(); ok; _, record, ok = continued.Next() {
		if _, err := log.Append(record); err != nil {
			return err
		}
	}
	// Record that data was lost, so that the node accepts the shorter log.
	if _, err := log.Append(datalog.BlankOwnership()); err != nil {
		return err
	}
	_, err = log.Sync()
	return err
}
