package datalog

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The data-driven tests drive one log and its disk:
//
//	log [always] [part=n]   creates an empty log
//	step                    writes one mutation per line ("set key value", "delete key",
//	                        "rename key name" or "flush") and prints the records for the disk
//	persisted to=n | fail | reopen last=n
//	waits key=k             prints the record for which a read of the key must wait
//	crash after=n           prints what recovery finds if the disk has n records
//
// All but the last two print the log's state.
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &script{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
	})
}

type script struct {
	log  *Log
	disk *device
}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	var shown strings.Builder
	number := func(name string) (n int) {
		d.ScanArgs(t, name, &n)
		return n
	}
	switch d.Cmd {
	case "log":
		s.log = &Log{}
		s.disk = &device{t: t, log: s.log}
		s.log.SetAlways(d.HasArg("always"))
		if d.HasArg("part") {
			s.log.SetPartSize(number("part"))
		}
		s.log.Open(0, Numbers{})
	case "step":
		for _, line := range strings.Split(d.Input, "\n") {
			mutation := readEffect(t, strings.Fields(line))
			s.log.Write(&mutation)
		}
		s.log.Seal()
		s.give(&shown)
	case "persisted":
		s.disk.persist(number("to"))
	case "fail":
		s.log.Fail("broken")
	case "reopen":
		last := number("last")
		s.disk.borrowed, s.disk.written = s.disk.borrowed[:last], s.disk.written[:last]
		s.log.Reopen(uint64(last))
		s.give(&shown)
	case "waits":
		var key string
		d.ScanArgs(t, "key", &key)
		if position := s.log.LastWrite([]byte(key)); position > 0 {
			return fmt.Sprintf("for record %d\n", position)
		}
		return "for nothing\n"
	case "crash":
		space, numbers := s.disk.load(number("after"))
		var keys []string
		space.Scan(0, 100, func(key []byte, value keyspace.Value) {
			keys = append(keys, fmt.Sprintf("%s = %s\n", key, value.Describe()))
		})
		slices.Sort(keys)
		return fmt.Sprintf("%snext mutation %d\n", strings.Join(keys, ""), numbers.Next)
	default:
		t.Fatalf("unknown command %s", d.Cmd)
	}
	if err := s.log.Check(); err != nil {
		t.Error(err)
	}
	return shown.String() + s.log.String() + "\n"
}

// give writes the log's pending records to the disk and prints them.
func (s *script) give(shown *strings.Builder) {
	before := len(s.disk.written)
	s.disk.take()
	for i, data := range s.disk.written[before:] {
		record, err := DecodeRecord(data)
		if err != nil {
			s.disk.t.Fatalf("%v", err)
		}
		fmt.Fprintf(shown, "record %d: effects from %d on", before+i+1, record.First)
		if record.Continues {
			shown.WriteString(", behind others of the step")
		}
		if record.GoesOn {
			shown.WriteString(", and more in the next")
		}
		shown.WriteString("\n")
		if _, err := EachMutation(record.Body, func(e *keyspace.Mutation) { fmt.Fprintf(shown, "  %.60v\n", *e) }); err != nil {
			s.disk.t.Fatalf("%v", err)
		}
	}
}

func readEffect(t *testing.T, words []string) keyspace.Mutation {
	kinds := map[string]keyspace.MutationKind{"set": keyspace.Set, "delete": keyspace.Delete, "rename": keyspace.Rename, "flush": keyspace.FlushAll}
	e := keyspace.Mutation{Kind: kinds[words[0]]}
	if e.Kind == 0 {
		t.Fatalf("unknown mutation %q", words)
	}
	if len(words) > 1 {
		e.Key = []byte(words[1])
		e.Slot = slots.Of(e.Key)
	}
	if len(words) > 2 {
		e.Value = []byte(words[2])
	}
	return e
}
