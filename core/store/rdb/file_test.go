package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// withChecksum appends a file's checksum.
func withChecksum(file string) []byte {
	return binary.LittleEndian.AppendUint64([]byte(file), addChecksum(0, []byte(file)))
}

// read reads a file and returns its string keys and their values.
func read(file []byte) (found map[string]string, survey Survey, err error) {
	found = map[string]string{}
	space := keyspace.New(7)
	r := NewFileReader(bytes.NewReader(file), int64(len(file)))
	r.Wall, r.Wanted = testWall, slots.All()
	err = r.Read(func(e *keyspace.Mutation) error {
		space.Apply(*e)
		if e.Kind == keyspace.Set {
			found[string(e.Key)] = string(e.Value)
		}
		return nil
	})
	if r.Survey.Keys != space.Len() && err == nil {
		err = errors.New("the survey's key count is wrong")
	}
	return found, r.Survey, err
}

// Files of old and new servers differ in the opcodes between the keys.
func TestFilesOfAllVersionsAreRead(t *testing.T) {
	for name, test := range map[string]struct {
		file []byte
		want Survey
	}{
		"2.4, without a checksum": {[]byte("REDIS0003\xfe\x00\x00\x01a\x01b\xfd\x00\x00\x00\x01\x00\x01c\x01d\xff"), Survey{Keys: 1, Expired: 1}},
		"4.0, with hints and access data": {
			withChecksum("REDIS0008\xfa\x09redis-ver\x054.0.9\xfe\x00\xfb\x01\x00\xf9\x05\x00\x01a\x01b\xf8\x07\xfc\xff\xff\xff\xff\xff\xff\xff\x7f\x00\x01c\x01d\xff"),
			Survey{Writer: "redis 4.0.9", Keys: 2},
		},
		"7.0, with a function and module data": {
			withChecksum("REDIS0010\xf7\x81\x00\x00\x00\x00\x00\x00\x00\x01\x02\x01\x05\x03abc\x00\xf5\x04code\xfe\x00\x00\x01a\x01b\xff"), Survey{Keys: 1, Functions: 1},
		},
		"Valkey 9, with hints on slots, and a checksum that was left out": {
			[]byte("VALKEY080\xfa\x0avalkey-ver\x059.0.0\xfe\x00\xf4\x05\x01\x00\x00\x01a\x01b\xff\x00\x00\x00\x00\x00\x00\x00\x00"), Survey{Writer: "valkey 9.0.0", Keys: 1},
		},
		"an empty list, as old servers saved": {withChecksum("REDIS0009\xfe\x00\x01\x01l\x00\x00\x01a\x01b\xff"), Survey{Keys: 1}},
	} {
		found, survey, err := read(test.file)
		if err != nil || survey != test.want || found["a"] != "b" {
			t.Errorf("%s: %q, %+v, %v", name, found, survey, err)
		}
	}
}

// The error for an unsupported or corrupt file names the problem and its offset.
func TestUnsupportedFilesAreRejected(t *testing.T) {
	for want, file := range map[string]string{
		"at byte 9: the data extends past the end":  "REDIS0010",
		"at byte 9: not an RDB file":                "REDISabcd and so on",
		"at byte 20: the stored checksum":           "REDIS0010\xfe\x00\xff12345678",
		"database 0. Use standalone mode":           "REDIS0010\xfe\x01\x00\x01a\x01b\xff",
		"keys in database 5":                        "REDIS0010\xfe\x05\x00\x01a\x01b\xff",
		"key \"j\" belongs to the module ReJSON-RL": "REDIS0010\xfe\x00\x07\x01j\x81" + moduleID("ReJSON-RL") + "\x00\xff",
		"key \"a\" has the unknown type 200":        "REDIS0010\xfe\x00\xc8\x01a\x01b\xff",
		"at byte 14: the data extends past the end": "REDIS0010\xfe\x00\x00\x7f\xffa",
		"invalid data":                              "REDIS0010\xfe\x00\x02\x01s\x01\xc3\x01\x09\x00\xff",
	} {
		_, _, err := read([]byte(file))
		var applyErr *FileError
		if !errors.As(err, &applyErr) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}

func TestKeysOfModulesCanBeSkipped(t *testing.T) {
	// The expiry time belongs to the skipped key.
	moduleKey := "\xfc\x01\x00\x00\x00\x00\x00\x00\x00\x07\x01j\x81" + moduleID("ReJSON-RL") + "\x02\x07\x05\x02{}\x00"
	file := withChecksum("REDIS0010\xfe\x00" + moduleKey + "\x00\x01a\x01b\xff")
	r := NewFileReader(bytes.NewReader(file), int64(len(file)))
	r.Wall, r.Wanted = testWall, slots.All()
	var events []string
	r.OnModuleKey = func(key []byte, module string) { events = append(events, "skip "+string(key)+" of "+module) }
	err := r.Read(func(e *keyspace.Mutation) error {
		events = append(events, "load "+string(e.Key))
		return nil
	})
	if got := strings.Join(events, ", "); err != nil || got != "skip j of ReJSON-RL, load a" {
		t.Errorf("got %q, %v", got, err)
	}
}

// moduleID returns the ID of a module type's first version.
func moduleID(name string) string {
	id := uint64(0)
	for i := range name {
		id = id<<6 | uint64(strings.IndexByte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_", name[i]))
	}
	return string(binary.BigEndian.AppendUint64(nil, id<<10|1))
}

// FuzzFile reads arbitrary bytes after a file header. Whatever is accepted must produce a valid
// keyspace.
func FuzzFile(f *testing.F) {
	for _, seed := range []string{
		"\x00\x01a\x01b", "\x01\x01l\x02\x01a\x01b", "\x04\x01h\x01\x01f\x01v", "\x05\x01z\x01\x01m\x00\x00\x00\x00\x00\x00\xf8\x3f", "\xf7\x01\x02\x01\x05\x03abc\x00",
		"\x0f\x01s\x00\x00\x00\x00\x00", "\x18\x01h\x00\x80\x9f\x15\x9e\x01\x00\x00\x01\x01\x01f\x01v", "\x12\x01l\x01\x01\x03abc", "\xfc\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01a\x01b",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		file := append([]byte("REDIS0010\xfe\x00"), body...)
		file = append(append(file, opEnd), make([]byte, 8)...)
		space := keyspace.New(7)
		r := NewFileReader(bytes.NewReader(file), int64(len(file)))
		r.Wanted.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		err := r.Read(func(e *keyspace.Mutation) error {
			if _, _, err := keyspace.DecodeMutation(e.Append(nil)); err != nil {
				t.Fatalf("%v cannot be written into a log: %v", e, err)
			}
			space.Apply(*e)
			return nil
		})
		if err := space.Check(); err != nil {
			t.Fatal(err)
		}
		if _, refused := errors.AsType[*FileError](err); err != nil && !refused {
			t.Fatal(err)
		}
	})
}

func TestLibrariesAreAppliedOnce(t *testing.T) {
	libraries := strings.Repeat("\xf5\x04code", 100)
	file := withChecksum("REDIS0010" + libraries + "\xfe\x00\x00\x01a\x01b\xff")
	applied := ""
	err := NewFileReader(bytes.NewReader(file), int64(len(file))).Read(func(m *keyspace.Mutation) error {
		if m.Kind == keyspace.SetLibraries {
			applied += string(m.Value)
		}
		return nil
	})
	if err != nil || applied != libraries {
		t.Errorf("%d bytes of libraries make mutations of %d: %v", len(libraries), len(applied), err)
	}
}
