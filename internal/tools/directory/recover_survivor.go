package directory

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// survivor is what a node log says about its node and its cluster. The exported fields are the
// content of an export.
type survivor struct {
	// Source names the directory.
	Source string
	// Exported is the time of the export, and zero for a directory that is at hand.
	Exported time.Time
	// Damage describes the damage to the node log, and is empty if the log is intact.
	Damage string
	Node   wire.NodeID
	Boot   uint64
	// Committed is the newest configuration that the log shows to be committed.
	Committed configuration
	Raft      raftLog
}

// isBackup reports whether the log is that of a backup which its cluster has not readmitted. The
// gap in its boot numbers may have narrowed, if it has learned of later boots of its original.
func (r *survivor) isBackup() bool {
	known, _ := r.Committed.State.Node(r.Node)
	return r.Boot >= known.Boot+wal.BootSkip/2
}

// raftLog is a node's raft log. It is zero for a node outside the raft group.
//
// A voter logs the commit index only with its next entry, so the last change that it has applied
// looks like one that was never committed. Recovery therefore takes the whole log, as a new leader
// would.
type raftLog struct {
	// Term and Index identify the last entry.
	Term, Index uint64
	// Commit is the last entry that is known to be committed. Voters and Outgoing are the voters
	// as of that entry; see consensus.Status.
	Commit           uint64
	Voters, Outgoing []wire.NodeID
	// Changes are the entries that change the configuration, oldest first.
	Changes []loggedChange
	// End is the configuration after the last of them.
	End configuration
}

// loggedChange is an entry of a raft log that changes the configuration.
type loggedChange struct {
	Before topology.Stamp
	Text   string
}

// Decided implements core.Observer.
func (l *raftLog) Decided(change topology.Command, before, after *topology.State) {
	if after != before {
		l.Changes = append(l.Changes, loggedChange{Before: before.Stamp(), Text: change.String()})
		l.End.State = after
	}
}

// Executed implements core.Observer.
func (*raftLog) Executed(core.ClientID, uint64) {}

// Applied implements core.Observer.
func (*raftLog) Applied(core.ClientID, uint64, *keyspace.Mutation) {}

// after returns the changes that follow a configuration. There are none if the log does not lead
// through that configuration.
func (l *raftLog) after(state *topology.State) []loggedChange {
	stamp := state.Stamp()
	if i := slices.IndexFunc(l.Changes, func(c loggedChange) bool { return c.Before == stamp }); i >= 0 {
		return l.Changes[i:]
	}
	return nil
}

// newerThan is raft's comparison of two logs in an election.
func (l *raftLog) newerThan(other *raftLog) bool {
	return cmp.Or(cmp.Compare(l.Term, other.Term), cmp.Compare(l.Index, other.Index)) > 0
}

// nodeDirectory is a survivor whose directory is at hand.
type nodeDirectory struct {
	survivor
	directory storage.Directory
	// recovered holds the readable records of the node log, and record is its last node record.
	recovered core.Recovered
	record    core.Record
}

// logReader is storage.ReadLog or a function like it.
type logReader func(storage.Directory, storage.LogOptions) (last uint64, err error)

// readDirectory reads a node log without changing it. If damaged is set, it accepts the readable
// part of a damaged log.
func readDirectory(dir string, directory storage.Directory, read logReader, damaged bool) (*nodeDirectory, error) {
	r := &nodeDirectory{survivor: survivor{Source: dir}, directory: directory}
	last, err := read(directory, storage.LogOptions{Name: wal.NodeLogName, Recover: wal.CollectRecords(&r.recovered)})
	if err != nil {
		if _, ok := errors.AsType[*storage.DamageError](err); !ok || !damaged || len(r.recovered.Records) == 0 {
			return nil, wal.ExplainNodeLogError(dir, len(r.recovered.Records), err)
		}
		r.Damage = wal.DescribeError(dir, err).Error()
	}
	if last == 0 {
		return nil, fmt.Errorf("there is no node in %s", dir)
	}
	r.recovered.Position = last
	if err := r.replay(); err != nil {
		return nil, wal.ExplainNodeLogError(dir, len(r.recovered.Records), err)
	}
	if r.Damage != "" {
		r.Boot += wal.BootSkip
	}
	return r, nil
}

// replay fills in the survivor from the records.
func (r *nodeDirectory) replay() error {
	for _, data := range slices.Backward(r.recovered.Records) {
		if record, err := core.DecodeRecord(data); err == nil {
			r.record = record
			break
		}
	}
	options := core.DefaultOptions()
	options.Observer = &r.Raft
	node, err := r.start(options)
	if err != nil {
		return err
	}
	r.Node, r.Boot, r.Committed.State = node.ID(), node.Boot()-1, node.State()
	raft := node.Consensus()
	status := raft.Status()
	r.Raft.Commit, r.Raft.Voters, r.Raft.Outgoing = status.Applied, status.Voters, status.Outgoing
	r.Raft.Index = status.Last
	r.Raft.Term, _ = raft.TermAt(status.Last)
	raft.ApplyUncommitted()
	return nil
}

// start starts the node in memory so that it applies its log. Its effects are discarded.
func (r *nodeDirectory) start(options core.Options) (*core.Node, error) {
	options.Announce = core.Announce{ClientPort: 1, BusPort: 1}
	options.Random = random.New(rand.Uint64())
	if r.record.State != nil {
		options.Databases = r.record.State.Databases()
	}
	node, err := core.New(options, r.recovered)
	if err == nil {
		node.Step(core.Clock{}, &core.Start{})
	}
	return node, err
}

// write makes state the node's configuration, with the node as the only voter. It truncates a
// damaged log to its readable part.
func (r *nodeDirectory) write(state *topology.State) (err error) {
	log, err := storage.OpenLog(r.directory, storage.LogOptions{Name: wal.NodeLogName, Salt: wal.NewSalt(), CutDamage: r.Damage != ""})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, log.Close()) }()
	for _, record := range core.FoundingLog(r.Node, r.Boot, state) {
		if _, err := log.Append(record); err != nil {
			return err
		}
	}
	_, err = log.Sync()
	return err
}
