package store

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/shard"
)

// This file makes sure that a node with keys on disk never starts without them, or with another
// node's. The data log has a random ID, which its ownership records carry. The node log stores the
// same ID and a position that the data log has reached:
//
//	node log   ID 7f3a… ─persisted─►                              ID, position 2 … position 812
//	data log                         ownership, ID 7f3a… ─persisted─►
//
// The position is saved once per boot, after each rewrite, and with any other node record. A tool
// that assembles a data log on purpose, for example to salvage a damaged one, ends it with an
// ownership record that has no ID.

// ErrDataLost stops a node whose data log is not the one that it wrote, or lacks records.
var ErrDataLost = errors.New("the node's keys are not there")

// verifyLogID compares the loaded data log, which ends at last, with what the node log says of it.
func verifyLogID(d *membership.DataLogID, record *shard.Ownership, last uint64) error {
	switch unnamed := record.Log == [16]byte{}; {
	case d.ID == [16]byte{}, unnamed && (last > 0 || d.Position == 0):
		return nil
	case last == 0:
		return fmt.Errorf("%w: the data log is empty, but record %d was on disk: its files were deleted or moved", ErrDataLost, d.Position)
	case record.Log != d.ID:
		return fmt.Errorf("%w: the data log belongs to another node", ErrDataLost)
	case last < d.Position:
		return fmt.Errorf("%w: the data log ends at record %d, but record %d was on disk: its last files were deleted, or it is an older copy",
			ErrDataLost, last, d.Position)
	}
	return nil
}

// HasHadDataLog reports whether the node kept a data log when it last ran. If so, it must not start
// with keys from another source.
func (s *Store) HasHadDataLog() bool { return s.cluster.DataLog.ID != [16]byte{} }

// LinkLogs takes the next step in recording the data log's ID and position. The node log gets the
// ID first, so a crash in between leaves a data log that is empty or has no ID, which verifyLogID
// accepts.
func (s *Store) LinkLogs() {
	if s.Status.Loading || !s.options.DataLog || s.cluster.LogFailure() != nil || s.held {
		return
	}
	none := [16]byte{}
	switch d := &s.cluster.DataLog; {
	case !s.log.IsOpen():
		if d.ID != none {
			*d = membership.DataLogID{Cut: d.Cut}
			s.cluster.WriteRecord()
		}
	case d.ID == none:
		if d.ID = s.copies.record.Log; d.ID == none {
			s.random.Fill(d.ID[:])
		}
		s.cluster.WriteRecord()
	case s.copies.record.Log != d.ID:
		if s.cluster.RecordDurable() {
			s.copies.record.Log = d.ID
			s.writeOwnership()
		}
	case s.copies.recordAt > s.synced:
	default:
		if d.Position = s.synced; !s.positionSaved {
			s.positionSaved = true
			s.cluster.WriteRecord()
		}
	}
}
