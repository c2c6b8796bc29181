package consensus

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// The records that a machine hands to its caller for the node's log. Numbers are uvarints.
//
//	append      1, term, vote, commit, first index, entries
//	            entries: a count, then for each its term, kind (1) and data (length and bytes).
//	            They replace all entries from the first index on. Term, vote and commit are
//	            always the current ones.
//	checkpoint  2, generation, raft ID, term, vote, commit, snapshot, entries after the snapshot
//	            snapshot: index, term, the four ID lists, auto-leave, body (length and bytes)
//	            body: the group, then the state machine's state (length and bytes)
//	observer    3, generation, the node's highest raft ID in that generation
//
// A checkpoint or observer record supersedes all earlier records, so the log can be released up to
// it once it is durable. Replay skips append records until it meets the first such record. Recovery
// truncates a log after its last intact record, so every prefix of the log must be a state that the
// machine has been in.
const (
	recordAppend byte = iota + 1
	recordCheckpoint
	recordObserver
)

// Record is a record to append to the node's log.
type Record struct {
	// Position numbers this machine's records, starting at 1. Pass it to Persisted.
	Position uint64
	Bytes    []byte
	// Restart is set if this record supersedes all earlier ones, which may be released once it is
	// durable.
	Restart bool
}

// durable is the state described by a machine's records.
type durable struct {
	// generation is the group generation that the other fields belong to.
	generation uint64
	// id is the machine's raft ID, or 0 for an observer. highestID is the highest it has ever had.
	id, highestID uint64
	log           *entryLog
}

func newDurable(generation uint64) *durable {
	return &durable{generation: generation, log: newEntryLog()}
}

// commitAll marks the entries on a sole voter's disk as committed, since that disk is a quorum. It
// stops at a configuration change, because later entries may need other voters.
func (d *durable) commitAll() {
	commit := d.log.snapshotIndex()
	for _, e := range d.log.from(commit + 1) {
		commit = e.GetIndex()
		if e.GetType() == pb.EntryConfChangeV2 {
			break
		}
	}
	d.log.hard = &pb.HardState{
		Term: d.log.hard.Term, Vote: d.log.hard.Vote, Commit: new(max(commit, d.log.hard.GetCommit())),
	}
}

func appendHard(dst []byte, hard *pb.HardState) []byte {
	dst = wire.AppendUvarint(dst, hard.GetTerm())
	dst = wire.AppendUvarint(dst, hard.GetVote())
	return wire.AppendUvarint(dst, hard.GetCommit())
}

func readHard(r *wire.Reader) *pb.HardState {
	return &pb.HardState{Term: new(readBounded(r)), Vote: new(readBounded(r)), Commit: new(readBounded(r))}
}

// appendEntries encodes consecutive entries without their indexes.
func appendEntries(dst []byte, entries []*pb.Entry) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(entries)))
	for _, e := range entries {
		dst = wire.AppendUvarint(dst, e.GetTerm())
		dst = append(dst, encodedType(e.GetType(), e.GetData()))
		dst = wire.AppendPrefixed(dst, e.GetData())
	}
	return dst
}

// minEntryBytes is the encoded size of an entry without data.
const minEntryBytes = 3

// readEntries decodes up to maxCount entries that start at index first. It copies their data.
func readEntries(r *wire.Reader, first uint64, maxCount int) []*pb.Entry {
	count := r.Count(maxCount, minEntryBytes)
	if count == 0 {
		return nil
	}
	if first == 0 || first > MaxIndex-uint64(count) {
		r.Fail(wire.Malformed)
		return nil
	}
	entries := make([]*pb.Entry, count)
	for i := range entries {
		term, encoded, data := readBounded(r), r.Uint8(), r.Prefixed(maxPayload)
		kind := pb.EntryNormal
		if encoded == byte(pb.EntryConfChangeV2) {
			kind = pb.EntryConfChangeV2
		}
		if encoded != encodedType(kind, data) {
			r.Fail(wire.Malformed)
		}
		entries[i] = &pb.Entry{
			Term: new(term), Index: new(first + uint64(i)), Type: kind.Enum(), Data: slices.Clone(data),
		}
	}
	return entries
}

func appendSnapshot(dst []byte, snapshot *pb.Snapshot) []byte {
	meta := snapshot.GetMetadata()
	dst = wire.AppendUvarint(dst, meta.GetIndex())
	dst = wire.AppendUvarint(dst, meta.GetTerm())
	dst = appendConf(dst, meta.GetConfState())
	return wire.AppendPrefixed(dst, snapshot.GetData())
}

func readSnapshot(r *wire.Reader, maxBytes int) *pb.Snapshot {
	meta := &pb.SnapshotMetadata{Index: new(readBounded(r)), Term: new(readBounded(r)), ConfState: readConf(r)}
	return &pb.Snapshot{Metadata: meta, Data: slices.Clone(r.Prefixed(maxBytes))}
}

// appendBody appends the data of a snapshot.
func appendBody(dst []byte, g *group, machine StateMachine) []byte {
	dst = g.append(dst)
	return wire.AppendPrefixed(dst, machine.AppendState(nil))
}

// readBody decodes a snapshot's data into the group and the state machine's state, which aliases
// the data.
func readBody(snapshot *pb.Snapshot, maxState int) (*group, []byte, error) {
	r := wire.NewReader(snapshot.GetData())
	g := readGroup(&r, snapshot.GetMetadata())
	state := r.Prefixed(maxState)
	if err := r.Finish(); err != nil {
		return nil, nil, err
	}
	return g, state, nil
}

func (d *durable) appendRecord(first uint64, entries []*pb.Entry) []byte {
	dst := appendHard([]byte{recordAppend}, d.log.hard)
	dst = wire.AppendUvarint(dst, first)
	return appendEntries(dst, entries)
}

func (d *durable) checkpointRecord() []byte {
	dst := wire.AppendUvarint([]byte{recordCheckpoint}, d.generation)
	dst = wire.AppendUvarint(dst, d.id)
	dst = appendHard(dst, d.log.hard)
	dst = appendSnapshot(dst, d.log.snapshot)
	return appendEntries(dst, d.log.from(d.log.snapshotIndex()+1))
}

func (d *durable) observerRecord() []byte {
	return wire.AppendUvarint(wire.AppendUvarint([]byte{recordObserver}, d.generation), d.highestID)
}

// replay recovers the durable state from a log's records. State from a generation before config's
// is discarded, because raft IDs start over in each generation. The error identifies an invalid
// record.
func replay(config Config, records [][]byte) (*durable, error) {
	d := newDurable(0)
	started := false
	for i, record := range records {
		if len(record) > 0 && record[0] == recordAppend && !started {
			continue
		}
		if err := d.replayRecord(config, record); err != nil {
			return nil, fmt.Errorf("consensus: log record %d of %d: %w", i+1, len(records), err)
		}
		started = true
	}
	switch {
	case d.generation > config.Generation:
		return nil, fmt.Errorf("consensus: the log has generation %d, newer than the configured %d",
			d.generation, config.Generation)
	case d.generation < config.Generation:
		return newDurable(config.Generation), nil
	}
	return d, nil
}

func (d *durable) replayRecord(config Config, record []byte) error {
	r := wire.NewReader(record)
	switch kind := r.Uint8(); kind {
	case recordAppend:
		d.replayAppend(&r)
	case recordCheckpoint:
		d.replayCheckpoint(&r, config)
	case recordObserver:
		*d = *newDurable(r.Uvarint())
		d.highestID = readBounded(&r)
	default:
		r.Fail(wire.BadVersion)
	}
	if err := r.Finish(); err != nil {
		return err
	}
	return d.log.check()
}

func (d *durable) replayAppend(r *wire.Reader) {
	hard, first := readHard(r), r.Uvarint()
	entries := readEntries(r, first, maxEntriesInRecord)
	if (len(entries) > 0 && (first <= d.log.snapshotIndex() || first > d.log.last()+1)) || d.id == 0 {
		r.Fail(wire.Malformed)
	}
	if r.Err() != nil {
		return
	}
	d.log.hard = hard
	d.log.add(entries)
}

func (d *durable) replayCheckpoint(r *wire.Reader, config Config) {
	generation := r.Uvarint()
	id, hard := readBounded(r), readHard(r)
	snapshot := readSnapshot(r, config.maxSnapshot())
	entries := readEntries(r, snapshot.GetMetadata().GetIndex()+1, maxEntriesInRecord)
	// New validates the members when it restores a snapshot, but index 0 means that there is none.
	meta := snapshot.GetMetadata()
	hasStrayMembers := meta.GetIndex() == 0 && meta.GetConfState().Equivalent(newGroup().conf) != nil
	if id == 0 || hasStrayMembers {
		r.Fail(wire.Malformed)
	}
	if r.Err() != nil {
		return
	}
	*d = durable{generation: generation, id: id, highestID: id, log: newEntryLog()}
	d.log.hard = hard
	d.log.install(snapshot)
	d.log.add(entries)
}
