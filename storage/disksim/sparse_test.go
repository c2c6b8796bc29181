package disksim_test

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

type sparseFile interface {
	storage.File
	io.WriterAt
	Rewrite(page []byte, offset int64) error
	Resize(size int64) error
	Punch(start, end int64) error
	Extents(offset int64, yield func(start, end int64) bool)
}

func openSparse(t *testing.T, d *disksim.Disk) sparseFile {
	t.Helper()
	f, err := d.Open("a")
	must(t, err)
	return f.(sparseFile)
}

func TestHolesCostNothing(t *testing.T) {
	const size = 1 << 50
	d, _ := syncedDisk(t, 1)
	f := openSparse(t, d)
	must(t, f.Resize(size))
	_, err := f.WriteAt([]byte("far"), size/2)
	must(t, err)
	must(t, f.Sync())
	d.Crash()

	f = openSparse(t, d.Clone())
	var bounds []int64
	f.Extents(1, func(start, end int64) bool {
		bounds = append(bounds, start, end)
		return true
	})
	got := []byte("?????")
	_, err = f.ReadAt(got, size/2-1)
	must(t, err)
	if string(got) != "\x00far\x00" || !slices.Equal(bounds, []int64{1, 4, size / 2, size/2 + 3}) {
		t.Errorf("read %q, and the extents are %d", got, bounds)
	}
}

func TestCrashGarblesOnlyWhatARewriteChanges(t *testing.T) {
	garbled := false
	for seed := range uint64(300) {
		d, _ := syncedDisk(t, seed)
		must(t, openSparse(t, d).Rewrite([]byte("0x23"), 0))
		d.Crash()
		got := content(t, d, "a")
		if got[0] != '0' || string(got[2:]) != "23" {
			t.Fatalf("seed %d: the file holds %q", seed, got)
		}
		garbled = garbled || (got[1] != '1' && got[1] != 'x')
	}
	if !garbled {
		t.Error("no crash has garbled the changed byte")
	}
}

// The offsets span several of the blocks in which a file is kept.
func TestSparseFileIsLikeASlice(t *testing.T) {
	const span = 300_000
	for seed := range uint64(30) {
		r := random.New(seed)
		d, _ := syncedDisk(t, seed)
		f := openSparse(t, d)
		visible, durable := []byte("0123"), []byte("0123")
		extend := func(size int) { visible = append(visible, make([]byte, max(size-len(visible), 0))...) }
		for step := range 60 {
			offset, size := r.IntN(span), 1+r.IntN(1<<r.IntN(18))
			switch operation := r.IntN(8); operation {
			case 0, 1, 2:
				if operation > 0 {
					offset = len(visible)
				}
				extend(offset + size)
				r.Fill(visible[offset : offset+size])
				_, err := f.WriteAt(visible[offset:offset+size], int64(offset))
				must(t, err)
			case 3:
				extend(offset)
				visible = visible[:offset]
				must(t, f.Resize(int64(offset)))
			case 4:
				clear(visible[min(offset, len(visible)):min(offset+size, len(visible))])
				must(t, f.Punch(int64(offset), int64(offset+size)))
			case 5:
				durable = slices.Clone(visible)
				must(t, f.Sync())
			case 6:
				visible = slices.Clone(durable)
				d.CrashAt(0)
				f = openSparse(t, d)
			case 7:
				durable = slices.Clone(visible)
				d.CrashAt(d.CrashPoints() - 1)
				f = openSparse(t, d)
			}
			if !bytes.Equal(content(t, d, "a"), visible) {
				t.Fatalf("seed %d: the file differs after step %d", seed, step)
			}
		}
	}
}
