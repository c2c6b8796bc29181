package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// A series is a directory of backups that are named after their time, which
// `backup-cluster --keep` maintains.

// seriesLayout is the time layout of a backup's name. Names sort in the order of their times.
const seriesLayout = "2006-01-02T150405Z"

func nextInSeries(series string) string {
	return filepath.Join(series, time.Now().UTC().Format(seriesLayout))
}

// pruneSeries deletes what precedes the newest keep backups of a series, once the backup latest is
// complete. It prints the backups that remain, because the image has no ls.
//
// It spares the backups of other clusters and of other slots. After a disaster, a schedule would
// otherwise replace the only good backups with those of the new, empty cluster.
func pruneSeries(out io.Writer, latest string, m *manifest, keep uint) error {
	series := filepath.Dir(latest)
	entries, err := os.ReadDir(series)
	if err != nil {
		return err
	}
	var kept uint
	for _, entry := range slices.Backward(entries) {
		if _, err := time.Parse(seriesLayout, entry.Name()); err != nil || !entry.IsDir() {
			continue
		}
		dir := filepath.Join(series, entry.Name())
		other, err := peekManifest(dir)
		incomplete := errors.Is(err, fs.ErrNotExist)
		alike := err == nil && sameCluster(other.Cluster, m.Cluster) && other.Slots == m.Slots
		// If the clock was set back, latest is not the first by name.
		older := dir < latest
		switch {
		case older && kept >= keep && (alike || incomplete):
			if err := deleteBackup(dir); err != nil {
				return err
			}
			fmt.Fprintf(out, "Deleted %s.\n", dir)
		case alike:
			kept++
			fmt.Fprintf(out, "Kept %s: %v.\n", dir, other)
		case err == nil:
			fmt.Fprintf(out, "Kept %s, which is of another cluster or of other slots: %v.\n", dir, other)
		case !incomplete:
			fmt.Fprintf(out, "Kept %s, whose manifest cannot be read: %v.\n", dir, err)
		}
	}
	return nil
}

// peekManifest reads the manifest of a backup, and verifies nothing.
func peekManifest(dir string) (*manifest, error) {
	encoded, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil {
		return nil, err
	}
	m := &manifest{}
	return m, json.Unmarshal(encoded, m)
}

// deleteBackup deletes the manifest first, so that an interruption leaves no backup that looks
// complete.
func deleteBackup(dir string) error {
	if err := os.Remove(filepath.Join(dir, manifestName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(dir)
}
