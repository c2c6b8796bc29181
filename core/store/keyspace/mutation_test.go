package keyspace

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// examples has a mutation of each kind.
var examples = []Mutation{
	set("key", "value", 0),
	set("", "", 1),
	set("{tag}x", "12", 1<<62),
	{Kind: Append, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("more")},
	{Kind: Delete, Slot: slots.Of([]byte("key")), Key: []byte("key")},
	{Kind: ExpireAt, Slot: slots.Of([]byte("key")), Key: []byte("key"), ExpireAt: 1234},
	{Kind: Persist, Slot: slots.Of([]byte("key")), Key: []byte("key")},
	{Kind: FlushSlot, Slot: 16383},
	{Kind: FlushAll},
	{Kind: Overwrite, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("over"), Offset: 300},
	{Kind: Add, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("\x04\x01f\x02v1\x01g\x00")},
	{Kind: Add, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("\x05\xbf\xf0\x00\x00\x00\x00\x00\x00\x01m")},
	{Kind: Remove, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("\x01m")},
	{Kind: Insert, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("\x01a\x01b"), Offset: 300},
	{Kind: Cut, Slot: slots.Of([]byte("key")), Key: []byte("key"), Offset: 1, Count: 2},
	{Kind: Replace, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("c"), Offset: 1},
	{Kind: Rename, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("{key}2")},
	{
		Kind: ExpireFields, Slot: slots.Of([]byte("key")), Key: []byte("key"), ExpireAt: 258,
		Value: []byte("\x00\x00\x00\x00\x00\x00\x01\x02\x01f\x00\x00\x00\x00\x00\x00\x00\x00\x01g"),
	},
	{Kind: Copy, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("{key}2")},
	{Kind: RemoveRange, Slot: slots.Of([]byte("key")), Key: []byte("key"), Value: []byte("\xbf\xf0\x00\x00\x00\x00\x00\x00\x01m\xc0\x00\x00\x00\x00\x00\x00\x00\x00")},
	{Kind: SetFloor, ExpireAt: 1234},
	{Kind: SetFloor},
	directed(Rename, 1, []byte("key"), 300, []byte("key")),
	{Kind: Copy, Slot: 12539, Key: []byte("key"), Value: []byte("{key}2"), directed: true, destination: 12539},
	{Kind: PutLibrary, Value: []byte("code")},
	{Kind: DeleteLibrary, Value: []byte("name")},
}

// These bytes are stored in data logs. They must never change, so that every existing log stays
// readable.
func TestMutationEncodingIsPinned(t *testing.T) {
	for i, want := range []string{
		"\x01\x03key\x05value\x00",
		"\x01\x00\x00\x01",
		"\x01\x06{tag}x\x0212\x80\x80\x80\x80\x80\x80\x80\x80\x40",
		"\x02\x03key\x04more",
		"\x03\x03key",
		"\x04\x03key\xd2\x09",
		"\x05\x03key",
		"\x06\x3f\xff",
		"\x07",
		"\x08\x03key\x04over\xac\x02",
		"\x09\x03key\x09\x04\x01f\x02v1\x01g\x00",
		"\x09\x03key\x0b\x05\xbf\xf0\x00\x00\x00\x00\x00\x00\x01m",
		"\x0a\x03key\x02\x01m",
		"\x0b\x03key\x04\x01a\x01b\xac\x02",
		"\x0c\x03key\x01\x02",
		"\x0d\x03key\x01c\x01",
		"\x0e\x03key\x06{key}2",
		"\x10\x03key\x14\x00\x00\x00\x00\x00\x00\x01\x02\x01f\x00\x00\x00\x00\x00\x00\x00\x00\x01g",
		"\x11\x03key\x06{key}2",
		"\x16\x03key\x13\xbf\xf0\x00\x00\x00\x00\x00\x00\x01m\xc0\x00\x00\x00\x00\x00\x00\x00\x00",
		"\x18\xd2\x09",
		"\x18\x00",
		"\xce\x03key\x03key\x01\xac\x02",
		"\x51\x03key\x06{key}2",
		"\x1c\x04code",
		"\x1d\x04name",
	} {
		if got := examples[i].Append(nil); string(got) != want {
			t.Errorf("%v: %q, want %q", examples[i], got, want)
		}
		if e, _, err := DecodeMutation([]byte(want)); err != nil || e.String() != examples[i].String() {
			t.Errorf("%q is read as %v, %v", want, e, err)
		}
	}
}

func TestMutationString(t *testing.T) {
	for i, want := range []string{
		`set "key" "value"`, `set "" "" at 1`, `set "{tag}x" "12" at 4611686018427387904`, `append "key" "more"`,
		`delete "key"`, `expire "key" at 1234`, `persist "key"`, "flush slot 16383", "flush all",
		`overwrite "key" "over" from 300`,
		`add to hash "key" "f" "v1" "g" ""`, `add to zset "key" 0xbff0000000000000 "m"`, `remove from "key" "m"`,
		`insert into "key" at 300 "a" "b"`, `cut "key" from 1, 2 elements`, `replace "key" at 1 by "c"`, `rename "key" to "{key}2"`,
		`expire fields of "key" 258 "f" 0 "g" at 258`, `copy "key" to "{key}2"`,
		`remove from "key" all from 0xbff0000000000000 "m" to 0xc000000000000000 ""`,
	} {
		if got := examples[i].String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestDecodeMutationRejectsMalformedInput(t *testing.T) {
	for name, c := range map[string]struct {
		data string
		kind wire.ErrorKind
	}{
		"nothing":              {"", wire.Truncated},
		"kind 0":               {"\x00", wire.Malformed},
		"kind 15":              {"\x0f", wire.Malformed},
		"a directed Delete":    {"\x43\x00", wire.Malformed},
		"into database 1024":   {"\xce\x00\x00\x00\x80\x08", wire.Malformed},
		"no type":              {"\x09\x00\x00", wire.Malformed},
		"a string to add to":   {"\x09\x00\x03\x01\x01a", wire.Malformed},
		"a field alone":        {"\x09\x00\x03\x04\x01a", wire.Malformed},
		"a score of NaN":       {"\x09\x00\x0b\x05\xff\xff\xff\xff\xff\xff\xff\xff\x01a", wire.Malformed},
		"nothing to remove":    {"\x0a\x00\x00", wire.Malformed},
		"half a range":         {"\x16\x00\x09\xbf\xf0\x00\x00\x00\x00\x00\x00\x00", wire.Malformed},
		"no field to expire":   {"\x10\x00\x00", wire.Malformed},
		"a field too late":     {"\x10\x00\x0a\x00\x00\x40\x00\x00\x00\x00\x00\x01f", wire.Malformed},
		"another slot's name":  {"\x0e\x01a\x01b", wire.Malformed},
		"far beyond a list":    {"\x0d\x00\x00\x80\x80\x80\x80\x10", wire.TooLarge},
		"no key":               {"\x03", wire.Truncated},
		"key cut":              {"\x03\x05key", wire.Truncated},
		"key too long":         {"\x03\x81\x80\x80\x80\x04", wire.TooLarge},
		"no value":             {"\x02\x03key", wire.Truncated},
		"no expiry":            {"\x01\x00\x00", wire.Truncated},
		"never expiring":       {"\x04\x00\x00", wire.Malformed},
		"negative expiry":      {"\x04\x00\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01", wire.Malformed},
		"slot 16384":           {"\x06\x40\x00", wire.Malformed},
		"no offset":            {"\x08\x03key\x04over", wire.Truncated},
		"string too long":      {"\x08\x03key\x04over\xfd\xff\xff\xff\x03", wire.TooLarge},
		"long form of a count": {"\x03\x80\x00", wire.Malformed},
	} {
		e, size, err := DecodeMutation([]byte(c.data))
		var wireError *wire.Error
		if !errors.As(err, &wireError) || wireError.Kind != c.kind || size != 0 || e.Kind != 0 {
			t.Errorf("%s: %v, %d, %v; want %v", name, e, size, err, c.kind)
		}
	}
}

// FuzzDecodeMutation decodes arbitrary bytes as a log. Whatever decodes must re-encode to the same
// bytes and be safe to apply.
func FuzzDecodeMutation(f *testing.F) {
	var log []byte
	for _, e := range examples {
		f.Add(e.Append(nil))
		log = e.Append(log)
	}
	f.Add(log)
	f.Fuzz(func(t *testing.T, data []byte) {
		s := New(1)
		for len(data) > 0 {
			e, size, err := DecodeMutation(data)
			if err != nil {
				var wireError *wire.Error
				if !errors.As(err, &wireError) {
					t.Fatalf("an error of type %T: %v", err, err)
				}
				break
			}
			if again := e.Append(nil); !bytes.Equal(again, data[:size]) {
				t.Fatalf("%q decodes as %v, which encodes as %q", data[:size], e, again)
			}
			if e.Offset <= 1<<20 { // larger offsets only slow the fuzzer down
				s.Apply(e)
			}
			data = data[size:]
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
	})
}

// A mutation with the largest elements that a client may send, after some small ones, must be
// decodable. The test builds only its start: a truncation error shows that the length was accepted.
func TestDecodeMutationAcceptsTheLargestElements(t *testing.T) {
	for _, kind := range []MutationKind{Add, ChangeStream} {
		for length, want := range map[uint64]wire.ErrorKind{2*MaxStringLength + 64<<10: wire.Truncated, 3 * MaxStringLength: wire.TooLarge} {
			data := wire.AppendUvarint([]byte{byte(kind), 1, 'k'}, length)
			_, _, err := DecodeMutation(append(data, byte(Hash)))
			var failure *wire.Error
			if !errors.As(err, &failure) || failure.Kind != want {
				t.Errorf("kind %d, elements of %d bytes: %v, want %v", kind, length, err, want)
			}
		}
	}
}

// Earlier releases logged strings above MaxStringLength. The test never touches their bytes, so
// they take no memory.
func TestDecodeMutationAcceptsWhatEarlierReleasesLogged(t *testing.T) {
	const length = MaxStringLength + 1<<20
	data := make([]byte, length+32)
	element := wire.AppendUvarint(nil, length)
	for name, head := range map[string][]byte{
		"string":    append([]byte{byte(Set), 1, 'k'}, element...),
		"element":   append(wire.AppendUvarint([]byte{byte(Insert), 1, 'k'}, uint64(len(element)+length)), element...),
		"last part": wire.AppendUvarint([]byte{byte(Overwrite), 1, 'k', 1, 'v'}, length),
	} {
		clear(data[:32])
		copy(data, head)
		if _, _, err := DecodeMutation(data); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStreamChangeIsCutBetweenRecords(t *testing.T) {
	var change StreamChange
	var ends []int
	for _, group := range []string{"first", "second", "third"} {
		change.Acknowledge([]byte(group), []StreamID{{1, 1}, {2, 2}})
		ends = append(ends, len(change))
	}
	for limit := range len(change) + 1 {
		want := ends[0]
		for _, end := range ends {
			if end <= limit {
				want = end
			}
		}
		if first, rest := change.Cut(limit); len(first) != want || len(rest) != len(change)-want {
			t.Errorf("limit %d: parts of %d and %d bytes, want the first to have %d", limit, len(first), len(rest), want)
		}
	}
}

// sameMutation reports whether two mutations describe the same change. It formats them only if their
// fields differ, which a field that their kind does not use may.
func sameMutation(a, b Mutation) bool { return reflect.DeepEqual(a, b) || a.String() == b.String() }
