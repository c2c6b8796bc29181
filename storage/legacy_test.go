package storage_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// toFormat1 renames a log's files to their format 1 names. The segments' contents are the same in
// both formats.
func toFormat1(t testing.TB, d storage.Directory) {
	t.Helper()
	for _, name := range segments(t, d) {
		// replaces the guard
		if err := d.Rename(name, strings.TrimSuffix(name, ".wal")+".log"); err != nil {
			t.Fatal(err)
		}
	}
	names, err := d.List()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if name == "test.end" || strings.HasSuffix(name, ".new") {
			remove(t, d, name)
		}
	}
	if err := d.Sync(); err != nil {
		t.Fatal(err)
	}
}

// A format 1 log of one or several segments is upgraded by a process that dies after each operation
// in turn, followed by every possible crash. Nothing is ever lost, and a program that knows only
// format 1 never sees a partial log.
func TestEveryCrashPointOfAnUpgradeRecovers(t *testing.T) {
	for _, releases := range []bool{false, true} {
		d, left := newDisk(1), 60
		if releases {
			left = -1
		}
		var s workload
		if err := s.run(dying{d, &left}); (err == nil) != releases {
			t.Fatalf("the workload ended with %v", err)
		}
		d.CrashAt(0)
		toFormat1(t, d)
		for steps := 0; ; steps++ {
			opened, left := d.Clone(), steps
			_, err := storage.OpenLog(dying{opened, &left}, small())
			crashes(opened, 50, func(d *disksim.Disk, crash string) {
				checkHiddenFromFormat1(t, d, steps)
				if err := s.check(d); err != nil {
					t.Errorf("dead after %d operations, %s: %v", steps, crash, err)
				}
			})
			if err == nil {
				if steps < 6 {
					t.Errorf("the upgrade has %d operations only", steps)
				}
				break
			}
		}
	}
}

// checkHiddenFromFormat1 verifies that a program that knows only format 1 would either see the
// whole log or reject it.
func checkHiddenFromFormat1(t *testing.T, d *disksim.Disk, steps int) {
	t.Helper()
	names, err := d.List()
	if err != nil {
		t.Fatal(err)
	}
	renamed, readable := false, true
	for _, name := range names {
		renamed = renamed || strings.HasSuffix(name, ".wal")
		if strings.HasSuffix(name, ".log") {
			readable = readable && strings.HasPrefix(string(fileBytes(t, d, name)), "EMBERLG1")
		}
	}
	if renamed && readable {
		t.Errorf("dead after %d operations, an earlier version would continue with a partial log: %q", steps, names)
	}
}

func TestLogsOfFormat1AreContinued(t *testing.T) {
	d := writeLog(t, 0)
	toFormat1(t, d)
	names, _ := d.List()
	if want := []string{"test-000001.log", "test-000002.log", "test-000003.log"}; !slices.Equal(names, want) {
		t.Fatalf("files %q, want %q", names, want)
	}
	log, records := mustOpen(t, d, small())
	if len(records) != 10 {
		t.Errorf("recovered %q", records)
	}
	names, _ = d.List()
	if want := []string{"test-000001.wal", "test-000002.wal", "test-000003.wal", "test-000004.log", "test.end"}; !slices.Equal(names, want) {
		t.Errorf("files %q, want %q", names, want)
	}
	if err := continueLog(d, log, records); err != nil {
		t.Error(err)
	}
}

// A modified or removed guard is restored and never keeps the log from opening.
func TestTheGuardIsKept(t *testing.T) {
	options := small()
	options.Name = "ember"
	nodeLog := func() *disksim.Disk {
		d := newDisk(1)
		log, _ := mustOpen(t, d, options)
		mustAppend(t, log, "a")
		mustSync(t, log)
		return d
	}
	whole := string(fileBytes(t, nodeLog(), "ember-000001.log"))
	if !strings.HasPrefix(whole, "EMBERLG2") || strings.Trim(whole[storage.SegmentHeaderSize:], "\x00") == "" {
		t.Errorf("an earlier version would not refuse %q", whole)
	}
	for name, change := range map[string]func(d *disksim.Disk){
		"removed":        func(d *disksim.Disk) { remove(t, d, "ember-000001.log") },
		"emptied":        func(d *disksim.Disk) { replace(t, d, "ember-000001.log", nil) },
		"zeroed":         func(d *disksim.Disk) { replace(t, d, "ember-000001.log", make([]byte, len(whole))) },
		"header damaged": func(d *disksim.Disk) { d.Flip("ember-000001.log", 3, 1) },
		"text damaged":   func(d *disksim.Disk) { d.Flip("ember-000001.log", 77, 1) },
	} {
		d := nodeLog()
		change(d)
		if _, records := mustOpen(t, d, options); len(records) != 1 {
			t.Errorf("%s: recovered %q", name, records)
		}
		if got := string(fileBytes(t, d, "ember-000001.log")); got != whole {
			t.Errorf("%s: the guard is %q", name, got)
		}
	}
	d := newDisk(1)
	options.Unguarded = true
	mustOpen(t, d, options)
	if names, _ := d.List(); !slices.Equal(names, []string{"ember-000001.wal"}) {
		t.Errorf("without a guard there are %q", names)
	}
}

// An earlier version ran in a directory whose guard had been removed.
func TestASecondLogOfFormat1IsRefused(t *testing.T) {
	d, other := writeLog(t, 0), newDisk(1)
	mustOpen(t, other, small())
	replace(t, d, "test-000001.log", fileBytes(t, other, "test-000001.wal"))
	_, err := storage.OpenLog(d, small())
	if want := "test-000001.log: offset 0: an earlier version of this program has started a second log in this directory"; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
}

// A log whose segments are gone is not mistaken for a new one, whichever of its other files remain.
func TestMissingLogIsNotRecreated(t *testing.T) {
	write := func(legacy bool) *disksim.Disk {
		d := newDisk(1)
		log, _ := mustOpen(t, d, small())
		mustAppend(t, log, "one")
		mustSync(t, log)
		if legacy {
			toFormat1(t, d)
		}
		return d
	}
	for _, test := range []struct {
		name   string
		legacy bool
		change func(d *disksim.Disk)
		want   string
	}{
		{"emptied", false, func(d *disksim.Disk) { replace(t, d, "test-000001.wal", nil) }, "test-000001.wal: offset 0: the file is empty"},
		{"zeroed", false, func(d *disksim.Disk) { replace(t, d, "test-000001.wal", make([]byte, 500)) },
			"test-000001.wal: offset 0: there are only zeros in the file"},
		{"emptied in format 1", true, func(d *disksim.Disk) { replace(t, d, "test-000001.log", nil) }, "test-000001.log: offset 0: the file is empty"},
		{"zeroed in format 1", true, func(d *disksim.Disk) { replace(t, d, "test-000001.log", make([]byte, 99)) },
			"test-000001.log: offset 0: there are only zeros in the file"},
		{"removed", false, func(d *disksim.Disk) { remove(t, d, "test-000001.wal") }, "test-000001.wal: offset 0: all files of the log are missing"},
		{"cut to its header", false, func(d *disksim.Disk) { shorten(t, d, "test-000001.wal", 32) },
			"test-000001.wal: offset 32: record 1 is missing, and the log was durable up to record 1"},
	} {
		d := write(test.legacy)
		test.change(d)
		before, _ := d.List()
		for _, cutDamage := range []bool{false, true} {
			options := small()
			options.CutDamage = cutDamage
			_, err := storage.OpenLog(d, options)
			if _, damaged := errors.AsType[*storage.DamageError](err); !damaged || err.Error() != test.want {
				t.Errorf("%s: error %v, want %s", test.name, err, test.want)
			}
		}
		if after, _ := d.List(); !slices.Equal(after, before) {
			t.Errorf("%s: the files were %q and are %q", test.name, before, after)
		}
	}
}

// The intact part of a damaged log can be read without modifying it, and can be continued with
// CutDamage.
func TestCutDamage(t *testing.T) {
	for _, damage := range []func(d *disksim.Disk){
		func(d *disksim.Disk) { shorten(t, d, "test-000003.wal", 40) },
		func(d *disksim.Disk) { d.Flip("test-000002.wal", 100, 1) },
		func(d *disksim.Disk) { remove(t, d, "test-000002.wal") },
		func(d *disksim.Disk) { remove(t, d, "test-000003.wal") },
		func(d *disksim.Disk) { replace(t, d, "test-000002.wal", nil) },
	} {
		d := writeLog(t, 0)
		damage(d)
		var left []string
		options := small()
		options.Recover = func(_ uint64, record []byte) error {
			left = append(left, string(record))
			return nil
		}
		before, written := d.Clone(), d.Counters().Written
		last, err := storage.ReadLog(d, options)
		if _, damaged := errors.AsType[*storage.DamageError](err); !damaged || last != uint64(len(left)) || last == 0 {
			t.Fatalf("read %d records up to %d, %v", len(left), last, err)
		}
		if names, _ := d.List(); d.Counters().Written != written || len(segments(t, before)) != len(segments(t, d)) {
			t.Errorf("reading has left %q", names)
		}
		if _, err := storage.OpenLog(d, small()); err == nil {
			t.Error("a damaged log was opened")
		}
		options = small()
		options.CutDamage = true
		log, records := mustOpen(t, d, options)
		if !slices.Equal(records, left) {
			t.Errorf("opened with %q, read were %q", records, left)
		}
		if err := continueLog(d, log, records); err != nil {
			t.Error(err)
		}
	}
}

// The process dies after each operation of CutDamage, followed by a crash. The intact part always
// survives.
func TestEveryCrashPointOfCutDamageRecovers(t *testing.T) {
	damaged := writeLog(t, 0)
	damaged.Flip("test-000002.wal", 100, 1)
	options := small()
	options.CutDamage = true
	_, left := mustOpen(t, damaged.Clone(), options)
	for steps := 0; ; steps++ {
		opened, remaining := damaged.Clone(), steps
		_, err := storage.OpenLog(dying{opened, &remaining}, options)
		crashes(opened, 20, func(d *disksim.Disk, crash string) {
			log, records, err := openRecording(d, options)
			if err == nil && !slices.Equal(records, left) {
				err = fmt.Errorf("recovered %q, want %q", records, left)
			}
			if err == nil {
				err = continueLog(d, log, records)
			}
			if err != nil {
				t.Errorf("dead after %d operations, %s: %v", steps, crash, err)
			}
		})
		if err == nil {
			return
		}
	}
}

// The end file is replaced before it grows large and never overstates the durable position.
func TestTheEndIsKnownAfterManySyncs(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, storage.LogOptions{Name: "test"})
	for i := range 4500 {
		mustAppend(t, log, fmt.Sprint(i))
		mustSync(t, log)
		if i%500 == 499 {
			clone := d.Clone()
			clone.Reseed(random.New(uint64(i)))
			clone.Crash()
			if log, _ := mustOpen(t, clone, small()); log.Last() != uint64(i+1) {
				t.Errorf("%d of %d records after a crash", log.Last(), i+1)
			}
		}
	}
	if size := len(fileBytes(t, d, "test.end")); size > 70_000 {
		t.Errorf("there are %d bytes of marks", size)
	}
	if bound := boundOf(t, d); bound != 4500 {
		t.Errorf("the log is known to be durable up to %d, want 4500", bound)
	}
}
