package storage_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// A logMachine drives a log on a simulated disk through crashes and faults, and compares it with a
// list of records.
type logMachine struct {
	disk *disksim.Disk
	log  *storage.Log
	workload
	// promised is set while the disk has never lost synced data. Then no durable record may be lost
	// and no damage reported. Otherwise the only guarantee is that a wrong record is never
	// returned.
	promised bool
}

func newLogMachine(seed uint64) *logMachine {
	return &logMachine{disk: newDisk(seed), promised: true}
}

func machineOptions() storage.LogOptions {
	return storage.LogOptions{Name: "test", Salt: 3, SegmentSize: 700, Reserve: 256}
}

func (m *logMachine) append(t *rapid.T) {
	record := fmt.Sprintf("%d/%d", len(m.appended)+1, rapid.IntRange(0, 3).Draw(t, "which"))
	record += string(make([]byte, rapid.IntRange(0, 300).Draw(t, "zeros")))
	m.appended = append(m.appended, record)
	position, err := m.log.Append([]byte(record))
	if err != nil {
		m.resume(t)
		return
	}
	if position != uint64(len(m.appended)) {
		t.Fatalf("appended at %d, want %d", position, len(m.appended))
	}
}

func (m *logMachine) sync(t *rapid.T) {
	upTo, err := m.log.Sync()
	if err != nil {
		m.resume(t)
		return
	}
	if upTo != uint64(len(m.appended)) {
		t.Fatalf("synced up to %d of %d", upTo, len(m.appended))
	}
	m.durable = upTo
}

func (m *logMachine) release(t *rapid.T) {
	before := rapid.Uint64Range(0, m.durable+1).Draw(t, "before")
	m.released = max(m.released, before)
	if m.log.Release(before) != nil {
		m.resume(t)
	}
}

func (m *logMachine) crash(t *rapid.T) {
	m.disk.Crash()
	m.reopen(t)
}

func (m *logMachine) fault(t *rapid.T) {
	switch rapid.IntRange(0, 3).Draw(t, "fault") {
	case 0:
		m.disk.SetFaults(disksim.Faults{})
	case 1:
		m.disk.SetFaults(disksim.Faults{SyncErrors: random.Million / 5})
	case 2:
		m.disk.SetFaults(disksim.Faults{WriteErrors: random.Million / 5})
	case 3:
		m.disk.SetFaults(disksim.Faults{Capacity: rapid.Int64Range(1, 5000).Draw(t, "capacity")})
	}
}

func (m *logMachine) lie(t *rapid.T) {
	m.promised = false
	m.disk.SetFaults(disksim.Faults{LyingSyncs: random.Million / 2})
}

func (m *logMachine) rot(t *rapid.T) {
	if _, _, ok := m.disk.Rot(); ok {
		m.promised = false
	}
}

// resume continues a failed log, either in the same process, perhaps while the disk is still
// failing, or in a new one.
func (m *logMachine) resume(t *rapid.T) {
	if rapid.Bool().Draw(t, "healed") {
		m.disk.SetFaults(disksim.Faults{})
	}
	for range rapid.IntRange(0, 3).Draw(t, "attempts") {
		err := m.log.Reopen(0)
		if _, damaged := err.(*storage.DamageError); damaged {
			m.lost(t, err)
			return
		}
		if err == nil {
			faults := m.disk.Faults()
			m.disk.SetFaults(disksim.Faults{})
			var records []string
			options := machineOptions()
			options.Recover = func(_ uint64, record []byte) error {
				records = append(records, string(record))
				return nil
			}
			if _, err := storage.ReadLog(m.disk, options); err != nil {
				m.lost(t, err)
				return
			}
			m.compare(t, m.log, records)
			m.disk.SetFaults(faults)
			return
		}
	}
	m.reopen(t)
}

// lost starts over after damage, which is allowed only if the disk has lost synced data.
func (m *logMachine) lost(t *rapid.T, err error) {
	if _, ok := err.(*storage.DamageError); !ok || m.promised {
		t.Fatalf("opening: %v", err)
	}
	m.disk.Wipe()
	m.workload, m.promised = workload{}, true
	m.reopen(t)
}

// reopen ends the disk's faults, opens the log as a new process would, and compares it with the
// model.
func (m *logMachine) reopen(t *rapid.T) {
	m.disk.SetFaults(disksim.Faults{})
	log, records, err := openRecording(m.disk, machineOptions())
	if err != nil {
		m.lost(t, err)
		return
	}
	m.compare(t, log, records)
}

// compare compares an open log with the model, which then adopts the log's records.
func (m *logMachine) compare(t *rapid.T, log *storage.Log, records []string) {
	first, last := log.First(), log.Last()
	if last > uint64(len(m.appended)) {
		t.Fatalf("%d records, only %d were appended", last, len(m.appended))
	}
	for i, record := range records {
		if want := m.appended[first-1+uint64(i)]; record != want {
			t.Fatalf("record %d is %q, want %q", first+uint64(i), record, want)
		}
	}
	if m.promised && (last < m.durable || first > max(m.released, 1)) {
		t.Fatalf("records %d to %d, durable are those to %d, released those before %d", first, last, m.durable, m.released)
	}
	m.log, m.appended, m.durable = log, m.appended[:last], log.Durable()
}

func TestLogAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newLogMachine(rapid.Uint64().Draw(t, "seed"))
		m.reopen(t)
		t.Repeat(map[string]func(*rapid.T){
			"append": m.append, "append more": m.append, "sync": m.sync, "release": m.release,
			"crash": m.crash, "reopen": m.reopen, "fault": m.fault,
		})
	})
}

func TestLogOnABrokenDiskAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newLogMachine(rapid.Uint64().Draw(t, "seed"))
		m.reopen(t)
		t.Repeat(map[string]func(*rapid.T){
			"append": m.append, "append more": m.append, "sync": m.sync, "release": m.release,
			"crash": m.crash, "fault": m.fault, "lie": m.lie, "rot": m.rot,
		})
	})
}
