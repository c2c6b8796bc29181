package datalog

import (
	"bytes"
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// device is a fake disk that tracks the written records and which of them would survive a crash.
type device struct {
	t        rapid.TB
	log      *Log
	borrowed [][]byte // the log's own slices, by position from 1
	written  [][]byte // copies made when they were handed out
	durable  int
}

// take appends the log's pending records.
func (d *device) take() {
	for {
		position, record, ok := d.log.Next()
		if !ok {
			break
		}
		if position != uint64(len(d.written))+1 {
			d.t.Fatalf("record %d after %d", position, len(d.written))
		}
		d.borrowed = append(d.borrowed, record)
		d.written = append(d.written, bytes.Clone(record))
	}
	for i := d.durable; i < len(d.borrowed); i++ {
		if !bytes.Equal(d.borrowed[i], d.written[i]) {
			d.t.Fatalf("record %d has changed, and is not persisted", i+1)
		}
	}
}

// persist makes records durable up to a position.
func (d *device) persist(position int) {
	d.durable = max(d.durable, position)
	d.log.Persisted(uint64(position))
}

// load returns the data that the first records hold.
func (d *device) load(records int) (*keyspace.Space, Numbers) {
	space := keyspace.New(1)
	replay := NewReplay(space)
	for i, record := range d.written[:records] {
		if err := replay.Read(uint64(i)+1, record); err != nil {
			d.t.Fatal(err)
		}
	}
	numbers, err := replay.End(uint64(records))
	if err != nil {
		d.t.Fatal(err)
	}
	return space, numbers
}

func drawMutation(t *rapid.T) keyspace.Mutation {
	key := []byte(rapid.SampledFrom([]string{"a", "b", "{a}c", "d"}).Draw(t, "key"))
	value := bytes.Repeat([]byte{'v'}, rapid.SampledFrom([]int{0, 1, 30, 200, 5000}).Draw(t, "size"))
	e := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: value}
	switch rapid.IntRange(0, 5).Draw(t, "kind") {
	case 0:
		e.Kind = keyspace.Append
	case 1:
		e.Kind, e.Value = keyspace.Delete, nil
	case 2:
		e = keyspace.Mutation{Kind: keyspace.FlushAll}
	}
	return e
}

// TestRecoveryYieldsWholeSteps writes a log to a disk that fails and recovers, and truncates it
// after any record. Recovery must yield the data as of the last step whose records are all present.
func TestRecoveryYieldsWholeSteps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := &Log{}
		log.SetPartSize(rapid.SampledFrom([]int{1, 64, 300, 10_000, 0}).Draw(t, "part size"))
		log.SetAlways(rapid.Bool().Draw(t, "always"))
		log.Open(0, Numbers{})
		disk := &device{t: t, log: log}
		space := keyspace.New(1)
		states := map[uint64]uint64{0: space.Digest()} // by the last record of each step
		steps := map[uint64]uint64{0: 1}               // the number of the next mutation
		next := uint64(1)
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				if err := log.Check(); err != nil {
					t.Fatal(err)
				}
			},
			"step": func(t *rapid.T) {
				for range rapid.IntRange(0, 4).Draw(t, "effects") {
					e := drawMutation(t)
					log.Write(&e)
					space.Apply(e)
					next++
				}
				log.Seal()
				disk.take()
				states[log.Last()], steps[log.Last()] = space.Digest(), next
			},
			"persist": func(t *rapid.T) {
				if log.Failure() == "" {
					disk.persist(rapid.IntRange(disk.durable, len(disk.written)).Draw(t, "position"))
				}
			},
			"fail": func(*rapid.T) { log.Fail("broken") },
			"reopen": func(t *rapid.T) {
				if log.Failure() != "" {
					last := rapid.IntRange(disk.durable, len(disk.written)).Draw(t, "last")
					disk.borrowed, disk.written = disk.borrowed[:last], disk.written[:last]
					log.Reopen(uint64(last))
					disk.take()
				}
			},
			"crash": func(t *rapid.T) {
				cut := rapid.IntRange(0, len(disk.written)).Draw(t, "cut")
				whole := uint64(cut)
				for _, known := states[whole]; !known; _, known = states[whole] {
					whole--
				}
				loaded, numbers := disk.load(cut)
				if loaded.Digest() != states[whole] || numbers.Next != steps[whole] {
					t.Fatalf("%d records are not the data as of record %d, or the next mutation is %d, not %d", cut, whole, numbers.Next, steps[whole])
				}
				// Possibly after the first parts of a step.
				if cut == len(disk.written) && rapid.Bool().Draw(t, "go on") {
					*log = Log{partSize: log.partSize, always: log.always}
					log.Open(uint64(cut), numbers)
					space, next, disk.durable = loaded, numbers.Next, cut
					maps.DeleteFunc(states, func(position, _ uint64) bool { return position > uint64(cut) })
					states[uint64(cut)], steps[uint64(cut)] = loaded.Digest(), next
				}
			},
		})
	})
}

func TestStepsAreCommittedAsAWhole(t *testing.T) {
	log := &Log{}
	log.SetPartSize(100)
	log.SetAlways(true)
	log.Open(0, Numbers{})
	disk := &device{t: t, log: log}
	for i := range 4 {
		key := fmt.Appendf(nil, "key%d", i)
		log.Write(&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: make([]byte, 80)})
		if !log.Awaits(log.LastWrite(key)) {
			t.Errorf("%s is committed before its step is over", key)
		}
	}
	log.Seal()
	disk.take()
	if len(disk.written) != 4 {
		t.Fatalf("%d records, want 4", len(disk.written))
	}
	disk.persist(3)
	if log.LastWrite([]byte("key0")) == 0 || log.Committed() != 0 {
		t.Errorf("a step of which a part is not persisted is committed up to %d", log.Committed())
	}
	disk.persist(4)
	if log.LastWrite([]byte("key0")) != 0 || log.Committed() != 4 {
		t.Errorf("a persisted step is committed up to %d", log.Committed())
	}
}

func TestLastWriteOfEveryMutation(t *testing.T) {
	key, other := []byte("{a}1"), []byte("{a}2")
	slot := slots.Of(key)
	for name, mutation := range map[string]keyspace.Mutation{
		"set":        {Kind: keyspace.Set, Slot: slot, Key: key},
		"rename":     {Kind: keyspace.Rename, Slot: slot, Key: other, Value: key},
		"flush slot": {Kind: keyspace.FlushSlot, Slot: slot},
		"flush all":  {Kind: keyspace.FlushAll},
		"libraries":  {Kind: keyspace.SetLibraries},
		"library":    {Kind: keyspace.PutLibrary},
		"no library": {Kind: keyspace.DeleteLibrary},
	} {
		log := &Log{}
		log.SetAlways(true)
		log.Open(7, Numbers{})
		if log.LastWrite(key) != 0 {
			t.Errorf("%s: there is a write before the first", name)
		}
		log.Write(&mutation)
		if got := log.LastWrite(key); got != 8 {
			t.Errorf("%s: the key's last write is at %d, want 8", name, got)
		}
	}
}

func TestChunksAreReused(t *testing.T) {
	log := &Log{}
	log.Open(0, Numbers{})
	mutation := keyspace.Mutation{Kind: keyspace.Set, Key: []byte("a"), Slot: slots.Of([]byte("a")), Value: make([]byte, 1000)}
	second := func() {
		for range 5000 {
			log.Write(&mutation)
			log.Seal()
			log.Next()
		}
		log.Persisted(log.Last())
	}
	for range 8 {
		second()
	}
	if allocated := testing.AllocsPerRun(5, second); allocated > 10 {
		t.Errorf("%v allocations for 5000 records, when so many have been persisted before", allocated)
	}
}
