package topology

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// The encoding of a state:
//
//	┌────────┬─────────┬────────────┬─────────┬───────┬─────────┬─────────┬─────┐
//	│ format │ cluster │ generation │ version │ epoch │ section │ section │  …  │
//	│ 1 byte │ 16      │ 8          │ 8       │ 8     │ nodes   │ shards  │     │
//	└────────┴─────────┴────────────┴─────────┴───────┴─────────┴─────────┴─────┘
//
//	section: number (1 byte), format (1 byte), length (uvarint), that many bytes
//
// Sections appear in numerical order. All are required except migrations, revisions and excluded,
// which are omitted when empty, placements, which is present from Format3 on, and level, which is
// present above it. A reader rejects a state with an unknown section or format, because a partial
// configuration is worse than an old one. Numbers are uvarints unless a width is given. In an
// ascending list, a "gap" is a value minus the lowest value it could have: 0 for the first,
// otherwise the previous value plus one.
//
//	nodes       count, then for each: ID (20), host, hostname, zone (length and bytes each),
//	            client port (2), bus port (2), TLS port (2), boot. A ClientAddress may
//	            precede the host; see clientAddressFollows.
//	shards      count, then for each: ID (20), epoch, members, in-sync members, primary.
//	            Members are positions in the nodes section; in-sync members and the primary are
//	            positions among the members. A list of positions is a count and their gaps.
//	slots       runs that cover all slots: length, owner (0 if unassigned, else the shard's
//	            position plus one). Adjacent runs have different owners.
//	open slots  count, then for each: slot (gap), source and target (shard positions), version
//	voters      epoch, positions in the nodes section
//	settings    count, then for each: name, value (length and bytes each)
//	joins       count, then for each: token (16), node (20), aborted (1), version
//	tombstones  count, then for each: node (20), version
//	migrations  see appendMigrations
//	revisions   see appendRevisions
//	placements  see appendPlacements
//	excluded    positions in the nodes section
//	level       the format level (1)
const stateFormat = 3

// section is the number of a section in a state's encoding.
type section uint8

const (
	sectionNodes section = iota + 1
	sectionShards
	sectionSlots
	sectionOpenSlots
	sectionVoters
	sectionSettings
	sectionJoins
	sectionTombstones
	sectionEnd
	// sectionMigrations is present only if there are migrations, so that releases without
	// migrations can read every other state.
	sectionMigrations = sectionEnd
	// sectionRevisions is likewise present only if some shard has or had replicas.
	sectionRevisions = sectionEnd + 1
	// sectionPlacements is present once labels are enabled.
	sectionPlacements = sectionEnd + 2
	// sectionExcluded is present only if some node is excluded from voting.
	sectionExcluded = sectionEnd + 3
	// sectionLevel is present above Format3. It makes 995fe231 refuse the state.
	sectionLevel = sectionEnd + 4
)

// sectionFormat is the format of every section so far.
const sectionFormat = 1

// Limits on encoded sizes. As a uvarint, a position, count or length below 2^14 takes at most two
// bytes, and an epoch at most ten.
const (
	maxNodeBytes   = 20 + (2 + MaxHost) + (2 + MaxHost) + (2 + MaxZone) + 2 + 2 + 2 + 10
	maxShardBytes  = 20 + 10 + 2 + 2 + 2
	maxMemberBytes = 2 + 2
	minNodeBytes   = 20 + 3 + 2 + 2 + 2 + 1
	minShardBytes  = 20 + 1 + 2 + 2 + 1

	minOpenSlotBytes, maxOpenSlotBytes   = 1 + 1 + 1 + 1, 3 + 2 + 2 + 10
	minSettingBytes                      = 3
	minJoinBytes, maxJoinBytes           = 16 + 20 + 1 + 1, 16 + 20 + 1 + 10
	minTombstoneBytes, maxTombstoneBytes = 20 + 1, 20 + 10

	// MaxStateBytes is the maximum size of an encoded state.
	MaxStateBytes = headerBytes + (int(sectionEnd)+4)*(2+5) + 3*3 + MaxNodes*2 +
		MaxNodes*(maxNodeBytes+maxMemberBytes) + MaxShards*maxShardBytes + slots.Count*(2+2) +
		slots.Count*maxOpenSlotBytes + 10 + MaxVoters*2 + MaxSettings*(1+MaxSettingName+2+MaxSettingValue) +
		MaxJoins*maxJoinBytes + MaxTombstones*maxTombstoneBytes + 4*3 + maxMigrationsBytes + maxRevisionsBytes + maxPlacementsBytes
)

const (
	// headerBytes is the size of what precedes the sections.
	headerBytes = 1 + 16 + 8 + 8 + 8
	// usualNodeBytes estimates what a node adds to an encoding, for the capacity of buffers.
	usualNodeBytes = 96
)

// Append appends the state's encoding, which is canonical.
func (s *State) Append(dst []byte) []byte {
	dst = slices.Grow(dst, headerBytes+cmp.Or(len(s.sections), (2+len(s.nodes))*usualNodeBytes))
	dst = append(dst, stateFormat)
	dst = append(dst, s.Cluster[:]...)
	dst = wire.AppendUint64(dst, s.Generation)
	dst = wire.AppendUint64(dst, s.Version)
	dst = wire.AppendUint64(dst, s.epoch)
	if s.sections != nil {
		return append(dst, s.sections...)
	}
	body := make([]byte, 0, (2+len(s.nodes))*usualNodeBytes/2)
	for number := sectionNodes; number <= sectionLevel; number++ {
		if s.omits(number) {
			continue
		}
		body = s.appendSection(body[:0], number)
		dst = append(dst, byte(number), sectionFormat)
		dst = wire.AppendPrefixed(dst, body)
	}
	return dst
}

// omits reports whether the encoding leaves out an optional section, because it would be empty.
func (s *State) omits(number section) bool {
	switch number {
	case sectionMigrations:
		return len(s.migrations) == 0
	case sectionRevisions:
		return !s.hasRevisions()
	case sectionPlacements:
		return !s.Labeled()
	case sectionExcluded:
		return len(s.excluded) == 0
	case sectionLevel:
		return s.format <= Format3
	}
	return false
}

func (s *State) appendSection(dst []byte, number section) []byte {
	switch number {
	case sectionNodes:
		return s.appendNodes(dst)
	case sectionShards:
		return s.appendShards(dst)
	case sectionSlots:
		for _, run := range s.runs {
			dst = wire.AppendUvarint(dst, uint64(run.Len()))
			dst = wire.AppendUvarint(dst, uint64(run.shard+1))
		}
	case sectionOpenSlots:
		return s.appendOpenSlots(dst)
	case sectionVoters:
		return appendPositions(wire.AppendUvarint(dst, s.votersEpoch), s.voters, s.nodePosition)
	case sectionSettings:
		return appendSettings(dst, s.settings)
	case sectionJoins:
		return appendJoins(dst, s.joins)
	case sectionTombstones:
		return appendTombstones(dst, s.tombstones)
	case sectionMigrations:
		return s.appendMigrations(dst)
	case sectionRevisions:
		return s.appendRevisions(dst)
	case sectionPlacements:
		return s.appendPlacements(dst, slotmap.Map[Placement]{})
	case sectionExcluded:
		return appendPositions(dst, s.excluded, s.nodePosition)
	case sectionLevel:
		return append(dst, byte(s.format))
	}
	return dst
}

func (s *State) appendNodes(dst []byte) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(s.nodes)))
	for i := range s.nodes {
		dst = appendNode(dst, &s.nodes[i])
	}
	return dst
}

func appendNode(dst []byte, n *Node) []byte {
	dst = append(dst, n.ID[:]...)
	return wire.AppendUvarint(appendAddress(dst, n), n.Boot)
}

func (d *decoder) node() Node {
	n := Node{ID: d.NodeID()}
	d.address(&n)
	n.Boot = d.Uvarint()
	return n
}

func (s *State) appendShards(dst []byte) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(s.shards)))
	for i := range s.shards {
		shard := &s.shards[i]
		dst = append(dst, shard.ID[:]...)
		dst = wire.AppendUvarint(dst, shard.Epoch)
		dst = appendPositions(dst, shard.Members, s.nodePosition)
		among := func(id NodeID) int { return positionAmong(shard.Members, id) }
		dst = appendPositions(dst, shard.InSync, among)
		dst = wire.AppendUvarint(dst, uint64(among(shard.Primary)))
	}
	return dst
}

// appendPositions appends the positions of sorted IDs as gaps.
func appendPositions(dst []byte, ids []NodeID, position func(NodeID) int) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(ids)))
	next := 0 // the lowest position that the next ID can have
	for _, id := range ids {
		at := position(id)
		dst = wire.AppendUvarint(dst, uint64(at-next))
		next = at + 1
	}
	return dst
}

func (s *State) nodePosition(id NodeID) int {
	i, ok := s.nodeIndex(id)
	if !ok {
		panic(fmt.Sprintf("topology: %v is not a node of the state", id))
	}
	return i
}

// Decode accepts exactly what Append writes: the result passes Check and encodes to data again.
// Errors wrap a *wire.Error and, if well-formed data breaks an invariant, also a *CheckError.
func Decode(data []byte) (*State, error) {
	d := decoder{wire.NewReader(data)}
	s := &State{format: Format2, owners: new([slots.Count]uint16)}
	if d.Uint8() != stateFormat {
		d.Fail(wire.BadVersion)
	}
	s.Cluster = d.ClusterID()
	s.Generation = d.Uint64()
	s.Version = d.Uint64()
	s.epoch = d.Uint64()
	for number := sectionNodes; number < sectionEnd; number++ {
		d.section(s, number)
	}
	if d.follows(data, sectionMigrations) {
		d.section(s, sectionMigrations)
		if len(s.migrations) == 0 {
			d.Fail(wire.Malformed)
		}
	}
	if d.follows(data, sectionRevisions) {
		d.section(s, sectionRevisions)
		if !s.hasRevisions() {
			d.Fail(wire.Malformed)
		}
	}
	if d.follows(data, sectionPlacements) {
		d.section(s, sectionPlacements)
	}
	if d.follows(data, sectionExcluded) {
		d.section(s, sectionExcluded)
	}
	if s.Labeled() && d.follows(data, sectionLevel) {
		d.section(s, sectionLevel)
	}
	if err := d.Finish(); err != nil {
		return nil, err
	}
	if err := s.checkRecords(); err != nil {
		return nil, fmt.Errorf("%w: %w", &wire.Error{Kind: wire.Malformed, Offset: len(data)}, err)
	}
	s.index()
	return s, nil
}

// decoder extends wire.Reader with the parts of states and commands. Like the reader's, its methods
// return zero values after a failure, so loops terminate.
type decoder struct{ wire.Reader }

// follows reports whether the given section comes next in data, the decoder's input.
func (d *decoder) follows(data []byte, number section) bool {
	rest := data[len(data)-d.Len():]
	return len(rest) > 0 && section(rest[0]) == number
}

// below reads a number less than limit.
func (d *decoder) below(limit int) int {
	n := d.Uvarint()
	if limit <= 0 || n >= uint64(limit) {
		d.Fail(wire.Malformed)
		return 0
	}
	return int(n)
}

// section reads one section into s.
func (d *decoder) section(s *State, number section) {
	if section(d.Uint8()) != number || d.Uint8() != sectionFormat {
		d.Fail(wire.BadVersion)
	}
	length := d.Count(MaxStateBytes, 1)
	end := d.Len() - length
	d.body(s, number)
	if d.Len() != end {
		d.Fail(wire.Malformed)
	}
}

// body reads the contents of a section.
func (d *decoder) body(s *State, number section) {
	switch number {
	case sectionNodes:
		d.nodes(s)
	case sectionShards:
		d.shards(s)
	case sectionSlots:
		d.slots(s)
	case sectionOpenSlots:
		d.openSlots(s)
	case sectionVoters:
		s.votersEpoch = d.Uvarint()
		for _, at := range d.positions(len(s.nodes)) {
			s.voters = append(s.voters, s.nodes[at].ID)
		}
	case sectionSettings:
		s.settings = d.settings()
	case sectionJoins:
		s.joins = d.joins()
	case sectionTombstones:
		s.tombstones = d.tombstones()
	case sectionMigrations:
		d.migrations(s)
	case sectionRevisions:
		d.revisions(s)
	case sectionPlacements:
		d.placements(s, slotmap.Map[Placement]{})
	case sectionExcluded:
		d.excluded(s)
	case sectionLevel:
		s.format = d.format()
	}
}

func (d *decoder) nodes(s *State) {
	s.nodes = make([]Node, d.Count(MaxNodes, minNodeBytes))
	for i := range s.nodes {
		s.nodes[i] = d.node()
	}
}

func (d *decoder) shards(s *State) {
	s.shards = make([]Shard, d.Count(MaxShards, minShardBytes))
	for i := range s.shards {
		shard := &s.shards[i]
		shard.ID = d.shardID()
		shard.Epoch = d.Uvarint()
		for _, at := range d.positions(len(s.nodes)) {
			shard.Members = append(shard.Members, s.nodes[at].ID)
			s.nodes[at].Shard = shard.ID
		}
		for _, at := range d.positions(len(shard.Members)) {
			shard.InSync = append(shard.InSync, shard.Members[at])
		}
		primary := d.below(len(shard.Members))
		if d.Err() != nil {
			return
		}
		shard.Primary = shard.Members[primary]
	}
}

// positions reads ascending positions in a list of the given length. It returns nil on failure.
func (d *decoder) positions(length int) []int {
	all := make([]int, d.Count(length, 1))
	next := 0
	for i := range all {
		all[i] = next + d.below(length-next)
		next = all[i] + 1
	}
	if d.Err() != nil {
		return nil
	}
	return all
}

func (d *decoder) slots(s *State) {
	previous := -1
	for slot := 0; slot < slots.Count; {
		length := d.below(slots.Count - slot + 1)
		owner := d.below(len(s.shards) + 1)
		if length == 0 || owner == previous {
			d.Fail(wire.Malformed)
			return
		}
		alike := s.owners[slot : slot+length]
		alike[0] = uint16(owner)
		for filled := 1; filled < length; filled *= 2 {
			copy(alike[filled:], alike[:filled])
		}
		s.runs = append(s.runs, run{Range: slots.Range{First: slots.Slot(slot), Last: slots.Slot(slot + length - 1)}, shard: owner - 1})
		slot += length
		previous = owner
	}
	s.runsOf = s.owners
}

func appendAddress(dst []byte, n *Node) []byte {
	dst = n.Clients.append(dst)
	dst = wire.AppendPrefixed(dst, []byte(n.Host))
	dst = wire.AppendPrefixed(dst, []byte(n.Hostname))
	dst = wire.AppendPrefixed(dst, []byte(n.Zone))
	dst = wire.AppendUint16(dst, n.ClientPort)
	dst = wire.AppendUint16(dst, n.BusPort)
	return wire.AppendUint16(dst, n.TLSPort)
}

func (d *decoder) address(n *Node) {
	d.hosts(n)
	n.Hostname = string(d.Prefixed(MaxHost))
	n.Zone = string(d.Prefixed(MaxZone))
	n.ClientPort = d.Uint16()
	n.BusPort = d.Uint16()
	n.TLSPort = d.Uint16()
}

// The limits fit in an int on every architecture.
const _ = uint(math.MaxInt32 - MaxStateBytes)
