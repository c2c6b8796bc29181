package storage_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// A place is a frame or a segment header on disk.
type place struct {
	storage.Frame
	file string
}

// writeLog writes a log of three segments in which all records except the given number are synced.
func writeLog(t testing.TB, unsynced int) *disksim.Disk {
	t.Helper()
	d := newDisk(1)
	log, _, err := openRecording(d, small())
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		record := fmt.Sprintf("record %d %s", i+1, strings.Repeat("x", i*i%17))
		if _, err := log.Append([]byte(record)); err != nil {
			t.Fatal(err)
		}
		if i%2 == 1 && i < 10-unsynced {
			if _, err := log.Sync(); err != nil {
				t.Fatal(err)
			}
		}
	}
	d.CrashAt(d.CrashPoints() - 1) // everything is on disk
	return d
}

// segments returns the names of the log's segments.
func segments(t testing.TB, d storage.Directory) []string {
	t.Helper()
	names, err := d.List()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".wal") })
}

// boundOf returns the durable position according to the end file.
func boundOf(t testing.TB, d storage.Directory) uint64 {
	t.Helper()
	marks := storage.Frames(fileBytes(t, d, "test.end"), 0)
	return marks[len(marks)-1].Durable
}

// places returns the frames and headers of the log in their order.
func places(t testing.TB, d *disksim.Disk) []place {
	t.Helper()
	var all []place
	for i, name := range segments(t, d) {
		data := fileBytes(t, d, name)
		frames := storage.Frames(data, uint64(i+1))
		if len(frames) == 0 || frames[len(frames)-1].To != int64(len(data)) {
			t.Fatalf("%s is not full of frames", name)
		}
		header := storage.Frame{To: storage.SegmentHeaderSize, Kind: "header", Position: frames[0].Position}
		all = append(all, place{header, name})
		for _, f := range frames {
			all = append(all, place{f, name})
		}
	}
	return all
}

// expectation returns the expected result of damaging the i-th place: an error or the surviving
// records. It applies the rule in the package documentation to the original frames. bound is the
// durable position according to the end file.
func expectation(all []place, i int, bound uint64) (damage string, left []string) {
	hit := all[i]
	next := hit.Position + 1 // the first missing record
	if hit.Kind == "record" {
		next = hit.Position
	}
	known := bound >= next || hit.Kind == "header"
	for _, later := range all[i+1:] {
		known = known || later.Durable >= next
	}
	if known {
		return fmt.Sprintf("%s: offset %d: ", hit.file, hit.From), nil
	}
	for _, earlier := range all[:i] {
		if earlier.Kind == "record" {
			left = append(left, earlier.Record)
		}
	}
	return "", left
}

// Each bit of a log is flipped in turn. Damage to durable data is reported at the affected frame,
// and anything else is truncated there. A wrong record is never returned. Without the end file, the
// frames alone must decide.
func TestEveryDamagedByteIsRefusedOrCut(t *testing.T) {
	for _, test := range []struct {
		unsynced int
		beside   bool
	}{{0, true}, {0, false}, {1, true}, {1, false}, {3, true}} {
		unsynced := test.unsynced
		d := writeLog(t, unsynced)
		bound := boundOf(t, d)
		if !test.beside {
			remove(t, d, "test.end")
			bound = 0
		}
		all := places(t, d)
		refused, cut := 0, 0
		for i, hit := range all {
			wantDamage, wantLeft := expectation(all, i, bound)
			for offset := hit.From; offset < hit.To; offset++ {
				for _, mask := range []byte{1, 2, 4, 8, 16, 32, 64, 128, 255} {
					clone := d.Clone()
					if !clone.Flip(hit.file, offset, mask) {
						t.Fatalf("no byte %d in %s", offset, hit.file)
					}
					got := recoverDamaged(t, clone, wantDamage, wantLeft)
					if got != "" {
						t.Errorf("%d unsynced, %s: %s %d: byte %d xor %#x: %s",
							unsynced, hit.file, hit.Kind, hit.Position, offset, mask, got)
					}
				}
			}
			if wantDamage != "" {
				refused++
			} else {
				cut++
			}
		}
		if refused < 10 || cut == 0 && unsynced+1 > int(bound)%2 && !test.beside {
			t.Errorf("%d unsynced: %d places refused, %d cut: the log is too simple", unsynced, refused, cut)
		}
	}
}

// recoverDamaged opens a damaged log and returns what is wrong with the outcome.
func recoverDamaged(t *testing.T, d *disksim.Disk, wantDamage string, wantLeft []string) string {
	t.Helper()
	_, records, err := openRecording(d, small())
	switch damage, ok := err.(*storage.DamageError); {
	case wantDamage == "" && err != nil:
		return fmt.Sprintf("error %v, want %d records", err, len(wantLeft))
	case wantDamage == "" && !slices.Equal(records, wantLeft):
		return fmt.Sprintf("recovered %q, want %q", records, wantLeft)
	case wantDamage != "" && (!ok || !strings.HasPrefix(damage.Error(), wantDamage)):
		return fmt.Sprintf("error %v and records %q, want an error at %q", err, records, wantDamage)
	}
	return ""
}

// A shortened file is reported by name and offset if durable data is missing, and is otherwise a
// torn tail.
func TestEveryShortenedFileIsRefusedOrCut(t *testing.T) {
	for _, unsynced := range []int{0, 1, 3} {
		d := writeLog(t, unsynced)
		all, bound := places(t, d), boundOf(t, d)
		last := all[len(all)-1].file
		for i, hit := range all {
			wantDamage, wantLeft := expectation(all, i, bound)
			for size := hit.From; size < hit.To; size++ {
				if size == hit.From && hit.Kind == "record" && i > 0 && all[i-1].file == hit.file && all[i-1].Kind == "mark" {
					continue // the previous mark has the same position
				}
				clone := d.Clone()
				shorten(t, clone, hit.file, size)
				if hit.file != last {
					if _, err := storage.OpenLog(clone, small()); err == nil {
						t.Errorf("%d unsynced, %s of %d bytes was opened", unsynced, hit.file, size)
					}
				} else if got := recoverDamaged(t, clone, wantDamage, wantLeft); got != "" {
					t.Errorf("%d unsynced, %s of %d bytes: %s", unsynced, hit.file, size, got)
				}
			}
		}
	}
}

func remove(t testing.TB, d storage.Directory, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := d.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}

func shorten(t *testing.T, d *disksim.Disk, name string, size int64) {
	t.Helper()
	f, err := d.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
}

// A damaged log whose records were all released is not mistaken for a new log.
func TestReleasedLogIsNotTakenForANewOne(t *testing.T) {
	d := newDisk(1)
	log, _ := mustOpen(t, d, small())
	mustAppend(t, log, strings.Repeat("x", 200))
	mustSync(t, log) // starts a new segment
	if err := log.Release(2); err != nil {
		t.Fatal(err)
	}
	names := segments(t, d)
	for size := range int64(storage.SegmentHeaderSize + storage.FrameSize) {
		clone := d.Clone()
		remove(t, clone, "test.end") // it would reveal the damage too
		shorten(t, clone, names[0], size)
		if _, err := storage.OpenLog(clone, small()); err == nil {
			t.Errorf("%s of %d bytes was opened", names[0], size)
		}
	}
	log, _ = mustOpen(t, d, small())
	if log.First() != 2 || len(names) != 1 {
		t.Errorf("undamaged: the first record is %d, want 2, in files %q", log.First(), names)
	}
}

// The proof that a damaged record was durable may be far after it and span two reads.
func TestEvidenceFarAfterTheDamage(t *testing.T) {
	for _, length := range []int{256<<10 - 48, 256<<10 - 33, 256<<10 - 64, 600_000} {
		d := newDisk(1)
		log, _ := mustOpen(t, d, storage.LogOptions{Name: "test"})
		mustAppend(t, log, strings.Repeat("x", length))
		mustSync(t, log)
		d.CrashAt(d.CrashPoints() - 1)
		d.Flip("test-000001.wal", storage.SegmentHeaderSize+storage.FrameSize, 1)
		_, err := storage.OpenLog(d, small())
		if want := "test-000001.wal: offset 64: checksum mismatch"; err == nil || err.Error() != want {
			t.Errorf("record of %d bytes: %v, want %s", length, err, want)
		}
	}
}

// Two segments are swapped, as a careless restore might do.
func TestExchangedSegmentsAreRefused(t *testing.T) {
	d := writeLog(t, 0)
	if err := d.Rename("test-000001.wal", "test-000002.wal"); err != nil {
		t.Fatal(err)
	}
	_, err := storage.OpenLog(d, small())
	if want := "test-000002.wal: offset 0: this is segment 1"; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
}

// Segments of two logs are mixed whose numbers and positions happen to fit.
func TestSegmentsOfAnotherLogAreRefused(t *testing.T) {
	d, other := writeLog(t, 0), newDisk(1)
	log, _ := mustOpen(t, other, small())
	for range 10 {
		mustAppend(t, log, "something else")
		mustSync(t, log)
	}
	replace(t, d, "test-000001.wal", fileBytes(t, other, "test-000001.wal"))
	_, _, err := openRecording(d, small())
	if damage, ok := err.(*storage.DamageError); !ok || damage.File == "test-000003.wal" {
		t.Errorf("error %v, want damage where the first two segments meet", err)
	}
}

func replace(t testing.TB, d storage.Directory, name string, data []byte) {
	t.Helper()
	f, err := d.Open(name)
	if err != nil {
		f, err = d.Create(name)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(0); err != nil {
		t.Fatal(err)
	}
	if err := f.Append(data); err != nil {
		t.Fatal(err)
	}
}
