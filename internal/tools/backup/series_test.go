package backup

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

// Pruning deletes only old backups of the same cluster and slots, and old incomplete ones.
func TestPruneSeries(t *testing.T) {
	ours := &manifest{Cluster: "ours", Slots: "0-16383"}
	series := t.TempDir()
	backups := []struct {
		name     string
		manifest *manifest
		stays    bool
	}{
		{"2020-01-01T000000Z", &manifest{Cluster: "lost", Slots: ours.Slots}, true},
		{"2020-01-02T000000Z", &manifest{Cluster: ours.Cluster, Slots: "0-99"}, true},
		{"2020-01-03T000000Z", nil, false},
		{"2020-01-04T000000Z", ours, false},
		{"2020-01-04T000000Z-before-the-upgrade", ours, true},
		{"2020-01-05T000000Z", ours, true},
		{"2020-01-06T000000Z", nil, true}, // may still be running
		{"2020-01-07T000000Z", ours, true},
	}
	for _, b := range backups {
		dir := filepath.Join(series, b.name)
		err := os.Mkdir(dir, 0o700)
		if err == nil && b.manifest != nil {
			err = b.manifest.write(dir)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := pruneSeries(io.Discard, filepath.Join(series, "2020-01-07T000000Z"), ours, 2); err != nil {
		t.Fatal(err)
	}
	// The clock was set back, so the backup that was just taken seems to be an old one.
	if err := pruneSeries(io.Discard, filepath.Join(series, "2020-01-05T000000Z"), ours, 1); err != nil {
		t.Fatal(err)
	}
	for _, b := range backups {
		if _, err := os.Stat(filepath.Join(series, b.name)); (err == nil) != b.stays {
			t.Errorf("%s: %v; it should stay: %v", b.name, err, b.stays)
		}
	}
}
