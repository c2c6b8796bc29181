package kernel

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

// MoveCounters moves the coverage files of one run to where those of all runs are, and removes the
// run's directory, whose name must end with a unique number.
func MoveCounters(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasPrefix(name, "covcounters.") {
			// The name ends with the process ID and the time, which is the same in each run.
			name += strings.TrimLeft(filepath.Base(from), "abcdefghijklmnopqrstuvwxyz")
		}
		err = cmp.Or(err, os.Rename(filepath.Join(from, entry.Name()), filepath.Join(to, name)))
	}
	return cmp.Or(err, os.RemoveAll(from))
}
