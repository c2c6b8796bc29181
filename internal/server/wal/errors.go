package wal

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/oserror"
	"github.com/ember-cluster/ember/storage"
)

// IsDamage reports whether err means that a log has lost durable records.
func IsDamage(err error) bool {
	_, damaged := errors.AsType[*storage.DamageError](err)
	return damaged
}

// unpackedAdvice names a cause that looks like damage: an archive replaces the files that it has,
// and leaves the segments that the node has added since.
const unpackedAdvice = "If an archive was unpacked over newer files, they are mixed now: unpack it into an empty directory instead"

// ExplainNodeLogError returns a one-line error that says why the node log cannot be used and what
// to do. readable is the number of records that could be read.
func ExplainNodeLogError(dir string, readable int, err error) error {
	_, damaged := errors.AsType[*storage.DamageError](err)
	lost := damaged && readable == 0 || errors.Is(err, core.ErrIdentityLost)
	err = DescribeError(dir, err)
	switch {
	case lost:
	case damaged:
		return fmt.Errorf("%w. %s. To see what can be recovered, run: embernode recover --damaged %s", err, unpackedAdvice, dir)
	default:
		return err
	}
	return fmt.Errorf("%w. The node has lost its identity: if its files were moved, restore them; "+
		"otherwise start a new node in an empty directory and remove this one with CLUSTER FORGET", err)
}

// ExplainDataLogError returns a one-line error that says why the keys cannot be loaded and what to
// do.
func ExplainDataLogError(dir string, err error) error {
	if errors.Is(err, core.ErrBootReused) {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if damage, damaged := errors.AsType[*storage.DamageError](err); damaged {
		err = fmt.Errorf("%s: offset %d: %s. %s", filepath.Join(dir, damage.File), damage.Offset, damage.Reason, unpackedAdvice)
	}
	if _, isErrno := oserror.Errno(err); isErrno { // the log may be intact
		return fmt.Errorf("cannot load the keys in %s: %w", dir, err)
	}
	if errors.Is(err, core.ErrDataLost) {
		return fmt.Errorf("cannot load the keys in %s: %w. %s. If files were moved, restore them; "+
			"to continue without them, run: embernode recover --damaged %[1]s", dir, err, unpackedAdvice)
	}
	return fmt.Errorf("cannot load the keys in %s: %w. To see what can be recovered, run: embernode recover --damaged %[1]s", dir, err)
}

// DescribeError adds the location to a log error.
func DescribeError(dir string, err error) error {
	if damage, damaged := errors.AsType[*storage.DamageError](err); damaged {
		return fmt.Errorf("the log is damaged: %s: offset %d: %s", filepath.Join(dir, damage.File), damage.Offset, damage.Reason)
	}
	return fmt.Errorf("log in %s: %w", dir, err)
}
