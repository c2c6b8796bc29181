package tools

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// keysLeft is what can be read of the keys in a directory.
type keysLeft struct {
	space *keyspace.Space
	// loss is why a node would not start on them, nil if it would.
	loss error
	// whole says that these are all keys as they were at one moment. Otherwise some are missing.
	whole bool
	// last is the position of the last record that can be read, and lost how many bytes there are behind it.
	last uint64
	lost int64
}

// recoverKeys has the nodes go on with what is left of their keys, where these are damaged. It reports whether any are.
func (c *recoverCommand) recoverKeys(out io.Writer, remnants []*remnant) (damaged bool, err error) {
	for _, r := range remnants {
		left, err := readKeys(r.directory)
		if err == nil && left.loss == nil {
			left.loss, err = r.refusesKeys()
		}
		if err != nil {
			return damaged, fmt.Errorf("the keys in %s cannot be read: %w", r.dir, err)
		}
		if left.loss == nil {
			continue
		}
		damaged = true
		left.tell(out, r.dir)
		if !c.Yes {
			continue
		}
		if err := r.skipBoot(); err != nil {
			return damaged, wal.ExplainNodeLogError(r.dir, 0, err)
		}
		if err := left.write(r.directory); err != nil {
			return damaged, fmt.Errorf("the keys in %s: %w", r.dir, err)
		}
		fmt.Fprintf(out, "\nDONE. The node in %s can be started.\n", r.dir)
	}
	if damaged && !c.Yes {
		return damaged, errUnchanged
	}
	return damaged, nil
}

// skipBoot logs a boot that never ran. A node trusts its data log to be complete only if the previous
// boot wrote it, so from now on it asks the other members of its shard whether they have more. This
// must be durable before the data log is cut. A damaged node log gets a higher boot number anyway.
func (r *remnant) skipBoot() (err error) {
	if r.damage != nil {
		return nil
	}
	var newest core.Record
	for _, data := range r.recovered.Records {
		if record, err := core.DecodeRecord(data); err == nil {
			newest = record
		}
	}
	newest.Boot++
	r.boot++
	log, err := storage.OpenLog(r.directory, wal.NodeLogOptions())
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	if _, err := log.Append(newest.Append(nil)); err != nil {
		return err
	}
	_, err = log.Sync()
	return err
}

// refusesKeys returns why the node does not take a log of keys for its own that is whole, nil if it does.
func (r *remnant) refusesKeys() (refusal, err error) {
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

// readKeys reads the log of the keys, and changes nothing. The error is one that is no damage.
func readKeys(directory storage.Directory) (*keysLeft, error) {
	left := &keysLeft{space: keyspace.New(rand.Uint64())}
	replay := shard.NewReplay(left.space)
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
		left.whole = err == nil
		return left, nil
	}
	_, err = replay.End(left.last)
	left.whole, left.loss = err == nil, cmp.Or(left.loss, err)
	return left, nil
}

// tell says what is left, and what is lost for good.
func (l *keysLeft) tell(out io.Writer, dir string) {
	reason := l.loss.Error()
	if damage, ok := errors.AsType[*storage.DamageError](l.loss); ok {
		reason = damage.Error()
	}
	fmt.Fprintf(out, "THE KEYS IN %s ARE DAMAGED\n\n  %s\n\n", dir, reason)
	fmt.Fprintf(out, "  left       %d keys, %s\n", l.space.Len(), l.state())
	fmt.Fprintf(out, "  lost       all changes behind that, at most %d bytes of the log\n", l.lost)
	fmt.Fprint(out, "\nIf there is a backup that is newer than what is left, start the node from that instead.\n")
}

// state says in words how good the keys are that are left.
func (l *keysLeft) state() string {
	switch {
	case l.last == 0:
		return "as nothing can be read"
	case l.whole:
		return fmt.Sprintf("all that there were at record %d of the log", l.last)
	}
	return "and others are missing: the damage lies within the only copy of all keys"
}

// write makes what is left what the node begins with.
func (l *keysLeft) write(directory storage.Directory) (err error) {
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
	if !l.whole {
		write := func(_ uint64, record []byte) error {
			_, err := log.Append(record)
			return err
		}
		if err := shard.WriteRound(l.space, write); err != nil {
			return err
		}
		// Keys are missing, so the data are at no position of the shard's history.
		nowhere := shard.Record{Kind: shard.KindPlace, Body: new(shard.Place).Append(nil)}
		if _, err := log.Append(nowhere.Append(nil)); err != nil {
			return err
		}
	}
	// The node knows that there was more.
	if _, err := log.Append(shard.Untied()); err != nil {
		return err
	}
	_, err = log.Sync()
	return err
}
