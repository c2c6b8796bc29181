package keyspace

import "encoding/binary"

// streamMeta is the entry value of a stream. A stream's entries and consumer groups are all stored
// in dictionaries, so that nothing grows as a single allocation:
//
//	entry    header │ key │ meta │ last ID │ max deleted ID │ entries added │ field names
//	                        ├──► entries    ID ──► fields and values
//	                        └──► groups     name ──► last ID, entries read
//	                                          ├──► consumers  name ──► seen and active times
//	                                          │                 └──► pending  ID ──► nothing
//	                                          └──► pending    ID ──► consumer, time, count
//
// An entry that was delivered but not acknowledged is pending. It is indexed under both its group
// and its consumer, because commands query both. Unlike other collections, a stream may be empty,
// because its IDs must outlive its entries.
type streamMeta struct {
	// meta has the same layout as in other large collections. Its root holds the entries, and its
	// members the groups.
	meta
	StreamState
	// names is the root of the dictionary of field name lists; see stream_fields.go.
	names uint32
}

// StreamState is a stream's metadata, apart from its entries and groups.
type StreamState struct {
	// LastID is the greatest ID ever added. New entries must have a greater one.
	LastID StreamID
	// MaxDeletedID is the greatest ID deleted individually, as by XDEL.
	MaxDeletedID StreamID
	// Added counts all entries ever added.
	Added uint64
}

const (
	namesAt         = metaBytes + 2*idBytes + 8
	streamMetaBytes = namesAt + 4
)

// read decodes the state from an encoded streamMeta.
func (s *StreamState) read(value []byte) {
	value = value[:streamMetaBytes]
	s.LastID, s.MaxDeletedID = getID(value[metaBytes:]), getID(value[metaBytes+idBytes:])
	s.Added = binary.LittleEndian.Uint64(value[metaBytes+2*idBytes:])
}

// readNames returns the names field of an encoded streamMeta.
func readNames(value []byte) uint32 { return binary.LittleEndian.Uint32(value[namesAt:]) }

func (r *streamMeta) read(value []byte) {
	r.meta, r.names = readMeta(value), readNames(value)
	r.StreamState.read(value)
}

func (r *streamMeta) write(value []byte) {
	value = value[:streamMetaBytes]
	r.meta.write(value)
	putID(value[metaBytes:], r.LastID)
	putID(value[metaBytes+idBytes:], r.MaxDeletedID)
	binary.LittleEndian.PutUint64(value[metaBytes+2*idBytes:], r.Added)
	binary.LittleEndian.PutUint32(value[namesAt:], r.names)
}

// UnknownRead is a group's count of entries read when that cannot be determined.
const UnknownRead = -1

// groupRecord is the value of a group in the dictionary of groups.
type groupRecord struct {
	consumers, pending uint32
	lastID             StreamID
	// read is how many entries the group has read, or UnknownRead.
	read int64
	// bytes is the size of the group's nodes and external strings, excluding its own row.
	bytes int64
}

// nestedBytes is the size of the two tree roots that start each value of a nesting dictionary.
const nestedBytes = 8

const groupRecordBytes = nestedBytes + idBytes + 16

func readGroup(value []byte) groupRecord {
	return groupRecord{
		consumers: binary.LittleEndian.Uint32(value), pending: binary.LittleEndian.Uint32(value[4:]), lastID: getID(value[nestedBytes:]),
		read:  int64(binary.LittleEndian.Uint64(value[nestedBytes+idBytes:])),
		bytes: int64(binary.LittleEndian.Uint64(value[nestedBytes+idBytes+8:])),
	}
}

func (g *groupRecord) write(value *[groupRecordBytes]byte) []byte {
	binary.LittleEndian.PutUint32(value[:], g.consumers)
	binary.LittleEndian.PutUint32(value[4:], g.pending)
	putID(value[nestedBytes:], g.lastID)
	binary.LittleEndian.PutUint64(value[nestedBytes+idBytes:], uint64(g.read))
	binary.LittleEndian.PutUint64(value[nestedBytes+idBytes+8:], uint64(g.bytes))
	return value[:]
}

// consumerRecord is a value in a group's dictionary of consumers. Its second nested tree is always
// empty.
type consumerRecord struct {
	pending uint32
	// seen is when the consumer last asked for entries, and active when it last received any, or
	// -1. Both are in Unix milliseconds.
	seen, active int64
}

const consumerRecordBytes = nestedBytes + 16

func readConsumer(value []byte) consumerRecord {
	return consumerRecord{
		pending: binary.LittleEndian.Uint32(value),
		seen:    int64(binary.LittleEndian.Uint64(value[nestedBytes:])), active: int64(binary.LittleEndian.Uint64(value[nestedBytes+8:])),
	}
}

func (c *consumerRecord) write(value *[consumerRecordBytes]byte) []byte {
	binary.LittleEndian.PutUint32(value[:], c.pending)
	binary.LittleEndian.PutUint64(value[nestedBytes:], uint64(c.seen))
	binary.LittleEndian.PutUint64(value[nestedBytes+8:], uint64(c.active))
	return value[:]
}

// A value in a group's dictionary of pending entries is the delivery time (8 B), the delivery count
// (8 B) and the consumer's name.
const pendingBytes = 16

func appendPending(value []byte, delivered int64, deliveries uint64, consumer []byte) []byte {
	value = binary.LittleEndian.AppendUint64(value, uint64(delivered))
	value = binary.LittleEndian.AppendUint64(value, deliveries)
	return append(value, consumer...)
}

// nested returns the roots of the trees that a leaf's values own.
func (s *store) nested(data []byte) (roots []uint32) {
	r := run{store: s, kind: Stream, data: data}
	if r.head()&(flagPairs|flagNests) != flagPairs|flagNests {
		return nil
	}
	r.each(r.start(), func(row Row) bool {
		value := row.ValueText(nil)
		for at := 0; at < nestedBytes; at += 4 {
			if root := binary.LittleEndian.Uint32(value[at:]); root != 0 {
				roots = append(roots, root)
			}
		}
		return true
	})
	return roots
}
