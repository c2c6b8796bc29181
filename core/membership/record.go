package membership

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A node's log has records of two kinds. Those about the node itself are whole, so that the last one wins:
//
//	┌──────┬─────────┬─────────┬──────┬────────────────────┬─────────────────┬───────────────┬───────────────────┐
//	│ kind │ version │ node id │ boot │ attempt to join    │ spent raft ids  │ configuration │ log of the data   │
//	│ 1 B  │ 1 B     │ 20 B    │ 8 B  │ 0, or 2 and itself │ count, 32 B each│ length + data │ nothing if none   │
//	└──────┴─────────┴─────────┴──────┴────────────────────┴─────────────────┴───────────────┴───────────────────┘
//
// The record of a fenced node (conflict.go) has a 3, the other cluster's id and an address before
// the attempt to join. Earlier versions refuse such a record instead of serving.
//
// The others are those of package consensus, which have an order of their own. They count if they are of the cluster that the last
// record about the node names: whoever joins another cluster leaves its own log behind.
//
//	┌──────┬─────────┬────────────┬─────────────────────────────┐
//	│ kind │ version │ cluster id │ record of package consensus │
//	│ 1 B  │ 1 B     │ 16 B       │ to the end                  │
//	└──────┴─────────┴────────────┴─────────────────────────────┘
const (
	recordKindNode      = 1
	recordKindConsensus = 2
	recordVersion       = 3
)

// What a record about a node says of an attempt to join.
const (
	noAttempt           = 0
	shortAttemptFollows = 1 // as earlier versions wrote it
	attemptFollows      = 2
	fenceFollows        = 3 // and then one of the others
)

// Record is what a node keeps on disk about itself.
type Record struct {
	// Node is the identity, drawn once and kept for the life of the disk.
	Node wire.NodeID
	// Boot counts the starts of this node. It rises before anything is said under the new number, so that what a peer
	// heard from an earlier life can be told from what it hears from this one.
	Boot uint64
	// attempt is the join that is under way, nil if there is none.
	attempt *attempt
	// fence is nil unless another cluster has a member at the node's address.
	fence *fence
	// raftIDs are those that the node has had in clusters which it has left: it never speaks under them again.
	raftIDs []spentID
	// dataLog is the log of the data that belongs to the node, zero if there is none.
	dataLog DataLogID
	// State is a configuration that the node had in force, or was to put into force.
	State *topology.State
}

// Recovered is what a node's log held at its start.
type Recovered struct {
	// Position is that of the last record which the log has ever had, 0 if it is new. It says how the records to come are numbered.
	Position uint64
	// Records are those that the log still has, in order.
	Records [][]byte
}

// ErrIdentityLost is the cause of New's refusal of a log that has had records and has lost them, and with them who its node is. Such a node
// must not begin as a new one: what it was is still known to others. Test with errors.Is.
var ErrIdentityLost = errors.New("the records that say who the node is are gone")

// FoundingLog returns the records of a node that was always in a cluster with this configuration, whose voters have decided nothing
// since: what a log is to hold so that the node's next start is not that of a new node. So many starts of it went before.
func FoundingLog(node wire.NodeID, boot uint64, state *topology.State) [][]byte {
	record := Record{Node: node, Boot: boot, State: state}
	records := [][]byte{record.Append(nil)}
	config := DefaultConsensus()
	config.Generation = state.Generation
	if founding := consensus.FoundingRecord(config, state.Voters(), node, &agreement{state: state}); founding != nil {
		records = append(records, appendConsensusRecord(nil, state.Cluster, founding))
	}
	return records
}

// load decodes the last record about the node, nil if there is none, and the records of its consensus group.
func (r Recovered) load() (last *Record, group [][]byte, err error) {
	newest := -1
	for i, data := range r.Records {
		kind, err := recordKind(data)
		if err != nil {
			return nil, nil, err
		}
		if kind == recordKindNode {
			newest = i
		}
	}
	switch {
	case r.Position == 0 && len(r.Records) == 0:
		return nil, nil, nil
	case newest < 0:
		return nil, nil, ErrIdentityLost
	}
	record, err := DecodeRecord(r.Records[newest])
	if err != nil {
		return nil, nil, err
	}
	for _, data := range r.Records {
		if kind, _ := recordKind(data); kind == recordKindConsensus {
			reader := wire.NewReader(data[2:])
			if cluster := reader.ClusterID(); reader.Err() != nil {
				return nil, nil, fmt.Errorf("membership: log record: %w", reader.Err())
			} else if cluster == record.State.Cluster {
				group = append(group, reader.Bytes(reader.Len()))
			}
		}
	}
	return &record, group, nil
}

// recordKind returns what a record is about. The error names one that was written by another version.
func recordKind(data []byte) (kind byte, err error) {
	reader := wire.NewReader(data)
	kind, version := reader.Uint8(), reader.Uint8()
	if reader.Err() != nil {
		return 0, fmt.Errorf("membership: log record: %w", reader.Err())
	}
	if version != recordVersion || kind != recordKindNode && kind != recordKindConsensus {
		return 0, fmt.Errorf("membership: log record of kind %d, version %d: this version reads kinds %d and %d, version %d only",
			kind, version, recordKindNode, recordKindConsensus, recordVersion)
	}
	return kind, nil
}

// Append appends the record's binary form to dst.
func (r *Record) Append(dst []byte) []byte {
	dst = append(dst, recordKindNode, recordVersion)
	dst = append(dst, r.Node[:]...)
	dst = wire.AppendUint64(dst, r.Boot)
	if r.fence != nil {
		dst = appendAddress(append(append(dst, fenceFollows), r.fence.cluster[:]...), r.fence.peer)
	}
	if r.attempt != nil {
		dst = r.attempt.append(append(dst, attemptFollows))
	} else {
		dst = append(dst, noAttempt)
	}
	dst = appendSpent(dst, r.raftIDs)
	dst = wire.AppendPrefixed(dst, r.State.Append(nil))
	if r.dataLog.ID != [16]byte{} {
		dst = r.dataLog.append(dst)
	}
	return dst
}

// appendConsensusRecord appends the binary form of a record of a cluster's consensus group.
func appendConsensusRecord(dst []byte, cluster wire.ClusterID, record []byte) []byte {
	dst = append(dst, recordKindConsensus, recordVersion)
	dst = append(dst, cluster[:]...)
	return append(dst, record...)
}

// DecodeRecord reads one record about a node. Its errors name what is wrong: a record that the log's checksum has let pass was written
// by another version, or is not a node's.
func DecodeRecord(data []byte) (Record, error) {
	kind, err := recordKind(data)
	if err != nil {
		return Record{}, err
	}
	if kind != recordKindNode {
		return Record{}, fmt.Errorf("membership: log record of kind %d is not about a node", kind)
	}
	reader := wire.NewReader(data[2:])
	record := Record{Node: reader.NodeID(), Boot: reader.Uint64()}
	follows := reader.Uint8()
	if follows == fenceFollows {
		record.fence = &fence{cluster: reader.ClusterID(), peer: readAddress(&reader)}
		follows = reader.Uint8()
	}
	switch follows {
	case noAttempt:
	case shortAttemptFollows, attemptFollows:
		record.attempt = readAttempt(&reader, follows == shortAttemptFollows)
	default:
		reader.Fail(wire.Malformed)
	}
	record.raftIDs = readSpent(&reader)
	encoded := reader.Prefixed(topology.MaxStateBytes)
	if reader.Len() > 0 {
		record.dataLog = readDataLogID(&reader)
	}
	if err := reader.Finish(); err != nil {
		return Record{}, fmt.Errorf("membership: log record: %w", err)
	}
	state, err := topology.Decode(encoded)
	if err != nil {
		return Record{}, fmt.Errorf("membership: configuration in the log: %w", err)
	}
	if _, ok := state.Node(record.Node); !ok {
		return Record{}, fmt.Errorf("membership: configuration in the log lacks its own node %v", record.Node)
	}
	record.State = state
	return record, nil
}

// DataLogID is what the records about a node say of the log of its data.
type DataLogID struct {
	// Id is zero if the node has none, or does not rely on it (appendonly no).
	ID [16]byte
	// Position is that of a record which was on the disk.
	Position uint64
	// Cut says that the log may lack the end of what the node has told others to have: its disk has taken no records for a while.
	Cut bool
}

// append appends the binary form: identity (16), position as a uvarint, and a 1 if the log is cut.
func (d *DataLogID) append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, d.ID[:]...), d.Position)
	if d.Cut {
		dst = append(dst, 1)
	}
	return dst
}

func readDataLogID(r *wire.Reader) (d DataLogID) {
	copy(d.ID[:], r.Bytes(len(d.ID)))
	d.Position = r.Uvarint()
	if d.Cut = r.Len() > 0; d.Cut && r.Uint8() != 1 {
		r.Fail(wire.Malformed)
	}
	return d
}
