package datalog

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

func encoded(r Record) []byte { return r.Append(nil) }

func setOf(key string) []byte {
	return (&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte("v")}).Append(nil)
}

// A record that has passed its checksum can still be wrong, if another program wrote it.
func TestReplayRefusesInconsistentRecords(t *testing.T) {
	const anyError = ""
	garbage := []byte{0xff}
	record := func(kind Kind, body []byte) []byte { return encoded(Record{Kind: kind, First: 1, Body: body}) }
	begin, entry := record(KindRewriteBegin, []byte{0}), Entry{Epoch: 1, Number: 1, Data: garbage}
	applied, boot, owned := AppliedPosition{Epoch: 1, Number: 1}, new(BootRecord).Append(nil), new(Ownership).Append(nil)
	backwardRange := slices.Concat(owned[:len(owned)-2], []byte{1}, wire.AppendUint16(wire.AppendUint16(nil, 2), 1), []byte{0})
	for name, test := range map[string]struct {
		records [][]byte
		want    string
	}{
		"later version":           {[][]byte{{byte(KindMutations), recordVersion + 1, 0, 0, 1}}, "of version 2"},
		"unknown bit of parts":    {[][]byte{{byte(KindMutations), recordVersion, 4, 0, 1}}, anyError},
		"short header":            {[][]byte{{byte(KindMutations), recordVersion}}, anyError},
		"damaged step":            {[][]byte{record(KindMutations, garbage)}, anyError},
		"damaged part":            {[][]byte{encoded(Record{Kind: KindMutations, GoesOn: true, First: 1, Body: garbage})}, anyError},
		"step without a start":    {[][]byte{encoded(Record{Kind: KindMutations, Continues: true, First: 1})}, "step that has not begun"},
		"entry without a start":   {[][]byte{encoded(Record{Kind: KindEntry, Continues: true})}, "entry that has not begun"},
		"damaged entry":           {[][]byte{record(KindEntry, entry.Append(nil)), record(KindApplied, applied.Append(nil))}, anyError},
		"short position":          {[][]byte{record(KindApplied, garbage)}, anyError},
		"unknown flag of a boot":  {[][]byte{record(KindBoot, append(boot[:3:3], bootIncomplete<<1))}, anyError},
		"backward range of slots": {[][]byte{record(KindOwnership, backwardRange)}, anyError},
		"empty start of rewrite":  {[][]byte{record(KindRewriteBegin, nil)}, anyError},
		"rewrite skips mutations": {[][]byte{encoded(Record{Kind: KindRewriteBegin, First: 5, Body: []byte{0}})}, "after mutation 4"},
		"empty end of rewrite":    {[][]byte{begin, record(KindRewriteEnd, nil)}, anyError},
		"end without a rewrite":   {[][]byte{record(KindRewriteEnd, []byte{0})}, "has not begun"},
		"short position of dump":  {[][]byte{begin, record(KindRewriteEnd, []byte{0, 1})}, anyError},
	} {
		replay := NewReplay(keyspace.New(1))
		for i, data := range test.records {
			err := replay.Read(uint64(i+1), data)
			if isLast := i == len(test.records)-1; isLast != (err != nil) || (isLast && !strings.Contains(err.Error(), test.want)) {
				t.Errorf("%s: record %d gives %v", name, i+1, err)
			}
		}
	}
}

func TestReplayNoticesMissingRecords(t *testing.T) {
	replay := NewReplay(keyspace.New(1))
	if err := replay.Read(1, BlankOwnership()); err != nil {
		t.Fatal(err)
	}
	if err := replay.Read(3, BlankOwnership()); err == nil {
		t.Error("record 3 may follow record 1")
	}
	if _, err := replay.End(2); err == nil {
		t.Error("the log may end at a record that was not read")
	}
}

func TestOwnershipKeepsItsStagedSlots(t *testing.T) {
	var want Ownership
	want.Owned.Add(1)
	want.Imported.Add(2)
	want.Staged.Add(3)
	got, err := DecodeOwnership(want.Append(nil))
	if all := got.Slots(); err != nil || got != want || !all.Contains(1) || !all.Contains(2) || !all.Contains(3) {
		t.Errorf("got %v, %v", got, err)
	}
}

// The first records are released, and the log ends before the rewrite that replaced them does.
func TestSalvageKeepsOnlyWholeKeys(t *testing.T) {
	pages := [][]byte{
		encoded(Record{Kind: KindRewriteBegin, First: 5, Body: []byte{0}}),
		encoded(Record{Kind: Page, First: 5, Body: setOf("copied")}),
		encoded(Record{Kind: KindMutations, First: 5, Body: setOf("written")}),
	}
	space := keyspace.New(1)
	replay := NewSalvage(space)
	readAll := func(first uint64, records ...[]byte) {
		for i, data := range records {
			if err := replay.Read(first+uint64(i), data); err != nil {
				t.Fatal(err)
			}
		}
	}
	has := func(key string) bool {
		_, found := space.Peek(slots.Of([]byte(key)), []byte(key))
		return found
	}
	fields := keyspace.Mutation{Kind: keyspace.Add, Slot: slots.Of([]byte("cut")), Key: []byte("cut")}
	fields.Value = keyspace.AppendElement(keyspace.BeginAdd(nil, keyspace.PlainSet), []byte("member"))
	readAll(7, append(pages, encoded(Record{Kind: Page, First: 6, Body: fields.Append(nil)}))...)
	if _, err := replay.End(10); err == nil || !has("copied") || !has("written") || has("cut") {
		t.Errorf("%v; the salvage has copied: %t, written: %t, cut: %t", err, has("copied"), has("written"), has("cut"))
	}

	space = keyspace.New(1)
	replay = NewSalvage(space)
	readAll(7, append(pages, encoded(Record{Kind: KindRewriteEnd, First: 6, Body: []byte{2}}))...)
	if _, err := replay.End(10); err != nil || space.Len() != 2 {
		t.Errorf("a finished rewrite gives %d keys, %v", space.Len(), err)
	}

	replay = NewSalvage(keyspace.New(1))
	readAll(1, encoded(Record{Kind: KindRewriteBegin, First: 1, Body: []byte{0}}))
	if _, err := replay.End(1); err == nil || !strings.Contains(err.Error(), "inside the dump") {
		t.Errorf("half a dump gives %v", err)
	}
}

func TestRecentEntriesHaveNoGap(t *testing.T) {
	var recovered RecoveredEntries
	var buffers entryBuffers
	recovered.remember(Entry{Epoch: 1, Number: 1}, maxRecent, &buffers)
	recovered.remember(Entry{Epoch: 1, Number: 9, After: 8}, maxRecent, &buffers)
	if len(recovered.Recent) != 1 || recovered.Recent[0].Number != 9 {
		t.Errorf("the recent entries are %v", recovered.Recent)
	}
}

func TestPageThatExceedsARecordIsSplit(t *testing.T) {
	space := keyspace.New(1)
	for _, key := range []string{"a", "b", "c"} {
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: make([]byte, 40)})
	}
	log := &Log{partSize: 1}
	log.Open(0, Numbers{})
	rewrite := NewRewrite(log, space)
	rewrite.Begin(true)
	for rewrite.cursor != nil {
		rewrite.writePage()
	}
	loaded := keyspace.New(1)
	replay, pages := NewReplay(loaded), 0
	for position, data, ok := log.Next(); ok; position, data, ok = log.Next() {
		if err := replay.Read(position, data); err != nil {
			t.Fatal(err)
		}
		if Kind(data[0]) == Page {
			pages++
		}
	}
	if pages < 3 || loaded.Digest() != space.Digest() {
		t.Errorf("%d pages hold %d keys", pages, loaded.Len())
	}
}

func TestSnapshotStopsAtAFailedWrite(t *testing.T) {
	full, writes := errors.New("the disk is full"), 0
	err := WriteSnapshot(keyspace.New(1), func(uint64, []byte) error {
		writes++
		return full
	})
	if !errors.Is(err, full) || writes != 1 {
		t.Errorf("%v after %d writes", err, writes)
	}
}
