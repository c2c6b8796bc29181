package redis

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Stream is the part of a stream's state that does not depend on time. A consumer exists only
// through its pending entries.
type Stream struct {
	// LastID is the greatest ID ever added.
	LastID  StreamID
	Entries []StreamEntry // sorted by ID
	Groups  []StreamGroup // sorted by name
}

// StreamID is the ID of a stream entry: a time in milliseconds and a sequence number.
type StreamID struct{ Milliseconds, Sequence uint64 }

// StreamEntry is an entry of a stream.
type StreamEntry struct {
	ID StreamID
	// Elements holds alternating fields and values.
	Elements []string
}

// StreamGroup is a consumer group.
type StreamGroup struct {
	Name string
	// LastID is the last ID delivered to the group.
	LastID  StreamID
	Pending []StreamDelivery // sorted by ID
}

// StreamDelivery is a pending entry: one that a consumer has received but not acknowledged.
type StreamDelivery struct {
	ID       StreamID
	Consumer string
	// Times is the delivery count.
	Times int64
}

const streamKind collectionKind = "\x00x"

var lastStreamID = StreamID{math.MaxUint64, math.MaxUint64}

func (id StreamID) compare(other StreamID) int {
	return cmp.Or(cmp.Compare(id.Milliseconds, other.Milliseconds), cmp.Compare(id.Sequence, other.Sequence))
}

// String returns the ID in Redis's format.
func (id StreamID) String() string {
	return strconv.FormatUint(id.Milliseconds, 10) + "-" + strconv.FormatUint(id.Sequence, 10)
}

func (id StreamID) next() StreamID {
	if id.Sequence == math.MaxUint64 {
		return StreamID{id.Milliseconds + 1, 0}
	}
	return StreamID{id.Milliseconds, id.Sequence + 1}
}

// parseStreamID parses an ID. If the text has no sequence number, it uses sequence.
func parseStreamID(text string, sequence uint64) (id StreamID, ok bool) {
	first, second, whole := strings.Cut(text, "-")
	milliseconds, err := strconv.ParseUint(first, 10, 64)
	if err == nil && whole {
		sequence, err = strconv.ParseUint(second, 10, 64)
	}
	return StreamID{milliseconds, sequence}, err == nil
}

// A stream is encoded as the elements of a collection. A letter introduces each entry, group and
// pending entry:
//
//	last ID │ e ID count element … │ g name last ID │ p ID consumer times │ …

// Text encodes the stream as a value for [Revert].
func (s *Stream) Text() string { return streamKind.withElements(nil, nil, s.elements()).value }

func (s *Stream) elements() []string {
	all := []string{s.LastID.String()}
	for _, e := range s.Entries {
		all = append(append(all, "e", e.ID.String(), strconv.Itoa(len(e.Elements))), e.Elements...)
	}
	for _, g := range s.Groups {
		all = append(all, "g", g.Name, g.LastID.String())
		for _, d := range g.Pending {
			all = append(all, "p", d.ID.String(), d.Consumer, strconv.FormatInt(d.Times, 10))
		}
	}
	return all
}

// streamOf decodes a stream. It returns nil if there are no elements.
func streamOf(elements []string) *Stream {
	if len(elements) == 0 {
		return nil
	}
	s := &Stream{LastID: mustParseID(elements[0])}
	for rest := elements[1:]; len(rest) > 0; {
		switch rest[0] {
		case "e":
			end := 3 + int(mustParseInt(rest[2]))
			s.Entries = append(s.Entries, StreamEntry{mustParseID(rest[1]), rest[3:end:end]})
			rest = rest[end:]
		case "g":
			s.Groups = append(s.Groups, StreamGroup{Name: rest[1], LastID: mustParseID(rest[2])})
			rest = rest[3:]
		default:
			g := &s.Groups[len(s.Groups)-1]
			g.Pending = append(g.Pending, StreamDelivery{mustParseID(rest[1]), rest[2], mustParseInt(rest[3])})
			rest = rest[4:]
		}
	}
	return s
}

func mustParseID(text string) StreamID {
	id, ok := parseStreamID(text, 0)
	if !ok {
		panic("linearizability: invalid ID in an encoded stream: " + text)
	}
	return id
}

func mustParseInt(text string) int64 {
	number, ok := parseInteger(text)
	if !ok {
		panic("linearizability: invalid number in an encoded stream: " + text)
	}
	return number
}

// from returns the index of the first entry whose ID is at least id.
func (s *Stream) from(id StreamID) int {
	at, _ := slices.BinarySearchFunc(s.Entries, id, func(e StreamEntry, id StreamID) int { return e.ID.compare(id) })
	return at
}

// entry returns the entry with the given ID, or nil.
func (s *Stream) entry(id StreamID) *StreamEntry {
	if at := s.from(id); at < len(s.Entries) && s.Entries[at].ID == id {
		return &s.Entries[at]
	}
	return nil
}

// after returns up to limit entries with IDs greater than id, or all of them if limit is not
// positive.
func (s *Stream) after(id StreamID, limit int64) []StreamEntry {
	if id == lastStreamID {
		return nil
	}
	return limited(s.Entries[s.from(id.next()):], limit)
}

func limited[E any](all []E, limit int64) []E {
	if limit > 0 && limit < int64(len(all)) {
		return all[:limit]
	}
	return all
}

func (e *StreamEntry) reply() Reply {
	return Reply{Kind: Array, Items: []Reply{bulkReply(e.ID.String()), arrayReply(e.Elements)}}
}

func entriesReply(entries []StreamEntry) Reply {
	reply := Reply{Kind: Array}
	for i := range entries {
		reply.Items = append(reply.Items, entries[i].reply())
	}
	return reply
}

// onStream returns the run function of a command on one stream. The function do receives the
// stream, which it may modify, and the recorded reply. Either may be nil. It returns the reply and
// the new stream.
func onStream(do func(s *Stream, seen *Reply) (Reply, *Stream)) func(*step, world) {
	return func(x *step, w world) {
		pos := x.positions[0]
		elements, ok := streamKind.elements(w[pos])
		if !ok {
			x.emit(errorReply(errWrongType), w)
			return
		}
		reply, after := do(streamOf(elements), x.seen)
		x.emit(reply, x.withStream(w, pos, after))
	}
}

// withStream returns w with the key at pos set to s, or deleted if s is nil.
func (x *step) withStream(w world, pos int, s *Stream) world {
	if s == nil {
		return x.arena.with(w, pos, nil)
	}
	return x.arena.with(w, pos, streamKind.withElements(x.arena, w[pos], s.elements()))
}

// readingStream returns the parser of a command that reads one stream. The function look receives
// the arguments after the key.
func readingStream(look func(s *Stream, args []string) Reply) func([]string) command {
	return func(args []string) command {
		run := onStream(func(s *Stream, _ *Reply) (Reply, *Stream) { return look(s, args[1:]), s })
		return command{keys: args[:1], reads: true, run: run}
	}
}
