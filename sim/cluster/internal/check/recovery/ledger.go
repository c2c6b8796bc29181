package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// ledger is a boot's ledger, and the records of its data log that hold the mutations.
type ledger struct {
	*facts.Ledger
	logTrail
	// commands has the mutations that commands have made, in order.
	commands []commandPart
}

// commandPart is the offset of a mutation, and the instant of its command.
type commandPart struct {
	at     time.Duration
	offset int
}

// replay returns the data after the first size bytes of mutations.
func (l *ledger) replay(size int) (model.Contents, error) {
	c := l.Base.Clone()
	return c, c.Replay(l.Bytes[:size])
}

// of returns the ledger of the boot that wrote record or started with it.
func (l *ledger) of(record uint64) *ledger {
	for l != nil && record < l.checkpoints[0].record {
		l = l.before
	}
	return l
}

// checkBetweenCommands returns an error if an offset of a ledger lies within the mutations of one
// command.
func checkBetweenCommands(l *ledger, offset int) error {
	after, _ := slices.BinarySearchFunc(l.commands, offset, func(p commandPart, offset int) int {
		return cmp.Compare(p.offset, offset)
	})
	if after > 0 &&
		slices.ContainsFunc(l.commands[after:], func(p commandPart) bool { return p.at == l.commands[after-1].at }) {
		return fmt.Errorf("it has only a part of the mutations of the command executed at %v", l.commands[after-1].at)
	}
	return nil
}

// match finds the point in the ledgers at which the data log ended with record last. It returns
// that boot's ledger, the offset in it, and the data at that offset. It returns an error unless
// those data and the mutations in since together equal the node's data, and the offset passes
// checks. Several offsets may have the same data.
func (l *ledger) match(
	last uint64, since []byte, data *keyspace.Space, checks ...func(*ledger, int) error,
) (boot *ledger, kept int, base model.Contents, err error) {
	err = fmt.Errorf("that record was never written")
	boot = l.of(last)
	if boot == nil {
		return nil, 0, nil, err
	}
	var rejected error
	for _, end := range boot.candidates(last) {
		base, err = boot.replay(end.offset)
		if err != nil {
			return nil, 0, nil, err
		}
		fresh := facts.Ledger{Base: base, Bytes: since}
		err = fresh.Compare(data)
		if err != nil {
			continue
		}
		for _, check := range checks {
			err = cmp.Or(err, check(boot, end.offset))
		}
		if err == nil {
			return boot, end.offset, base, nil
		}
		rejected = err
	}
	return nil, 0, nil, cmp.Or(rejected, err)
}

// matchesBeforeOff reports whether the node's data also equal those from before its log was turned
// off, in a gap that was still open at record last. The order of events is: the log is turned off,
// clients write, a later write such as FLUSHALL makes the data the same as before, and the node
// restarts. The data then look complete, but the node has lost those log entries.
func (l *ledger) matchesBeforeOff(last uint64, since []byte, data *keyspace.Space) bool {
	return slices.ContainsFunc(l.candidates(last), func(end checkpoint) bool {
		if !l.wasOff(end.offset) {
			return false
		}
		base, err := l.replay(end.offset)
		fresh := facts.Ledger{Base: base, Bytes: since}
		return err == nil && fresh.Compare(data) == nil
	})
}
