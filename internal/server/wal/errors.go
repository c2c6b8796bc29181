package wal

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/oserror"
	"github.com/ember-cluster/ember/storage"
)

// ExplainNodeLogError returns a one-line error that says why the node log cannot be used and what
// to do. readable is the number of records that could be read.
func ExplainNodeLogError(dir string, readable int, err error) error {
	_, damaged := errors.AsType[*storage.DamageError](err)
	lost := damaged && readable == 0 || errors.Is(err, core.ErrIdentityLost)
	err = DescribeError(dir, err)
	switch {
	case lost:
	case damaged:
		return fmt.Errorf("%w. What is left of it, and how to go on: embernode recover --damaged %s", err, dir)
	default:
		return err
	}
	return fmt.Errorf("%w. The node has lost its identity: if its files have been moved, bring them back; "+
		"if not, start a new node in an empty directory and have the others forget this one (CLUSTER FORGET)", err)
}

// ExplainDataLogError returns a one-line error that says why the keys cannot be loaded and what to
// do.
func ExplainDataLogError(dir string, err error) error {
	if errors.Is(err, core.ErrBootReused) {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if damage, damaged := errors.AsType[*storage.DamageError](err); damaged {
		err = fmt.Errorf("%s: offset %d: %s", filepath.Join(dir, damage.File), damage.Offset, damage.Reason)
	}
	if _, isErrno := oserror.Errno(err); isErrno { // the log may be intact
		return fmt.Errorf("the keys in %s cannot be loaded: %w", dir, err)
	}
	if errors.Is(err, core.ErrDataLost) {
		return fmt.Errorf("the keys in %s cannot be loaded: %w. If files have been moved, bring them back; to go on without: embernode recover --damaged %[1]s", dir, err)
	}
	return fmt.Errorf("the keys in %s cannot be loaded: %w. What is left of them, and how to go on: embernode recover --damaged %[1]s", dir, err)
}

// DescribeError adds the location to a log error.
func DescribeError(dir string, err error) error {
	if damage, damaged := errors.AsType[*storage.DamageError](err); damaged {
		return fmt.Errorf("the log is damaged: %s: offset %d: %s", filepath.Join(dir, damage.File), damage.Offset, damage.Reason)
	}
	return fmt.Errorf("log in %s: %w", dir, err)
}
