package backup

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

const (
	manifestName   = "manifest.json"
	manifestFormat = 1
	// partialFormat marks a backup that lacks slots that were down. It has the same fields, but is
	// a format of its own so that earlier releases refuse it instead of taking it for the whole.
	partialFormat = 2
)

// manifest describes the backup of a cluster. It is written last, so a directory without one is an
// incomplete backup.
type manifest struct {
	Format   int       `json:"format"`
	Cluster  string    `json:"cluster"`
	Started  time.Time `json:"started"`
	Finished time.Time `json:"finished"`
	// Slots are the slots that the files cover together.
	Slots string       `json:"slots"`
	Files []backupFile `json:"files"`
	// Shared is nil if the cluster has no shared users or settings.
	Shared *sharedValues `json:"shared,omitempty"`
	// Password is set if the cluster's clients had to log in. Releases before 0.9.0 never set it.
	Password bool `json:"password,omitempty"`
	// SHA256 is the checksum of the manifest's compact encoding, with this field, Shared and Password empty.
	SHA256 string `json:"sha256"`

	// dir is the directory of an opened backup.
	dir string
}

// backupFile describes one RDB file of a backup.
type backupFile struct {
	Name string `json:"name"`
	// Node is the address of the primary that sent the file.
	Node  string    `json:"node"`
	Taken time.Time `json:"taken"`
	Slots string    `json:"slots"`
	// Part says which keys of the slots the file has.
	Part string `json:"part"`
	Keys int    `json:"keys"`
	// LastDatabase is the highest database that has keys.
	LastDatabase int    `json:"last_database,omitempty"`
	Bytes        int64  `json:"bytes"`
	SHA256       string `json:"sha256"`
	// Libraries counts its function libraries.
	Libraries int `json:"libraries"`
}

// The values of backupFile.Part. The two parts of an open slot are listed together, in this order.
// For a key that is in both, the source's value counts.
const (
	wholePart  = "whole"
	sourcePart = "migrating"
	targetPart = "importing"
)

// sameCluster reports whether two IDs name one cluster. Nodes and backups before 0.9.0 have the ID
// itself, and later ones its public form.
func sameCluster(a, b string) bool {
	hashesTo := func(text, public string) bool {
		id, err := wire.ParseClusterID(text)
		return err == nil && id.Public().String() == public
	}
	return a == b || hashesTo(a, b) || hashesTo(b, a)
}

func (m *manifest) checksum() string {
	bare := *m
	bare.SHA256, bare.Shared = "", nil
	bare.Password = false            // so that earlier releases can verify the backup
	encoded, _ := json.Marshal(bare) // cannot fail for these types
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:])
}

// write completes the backup in dir, whose files must be synced.
func (m *manifest) write(dir string) error {
	m.SHA256 = m.checksum()
	encoded, _ := json.MarshalIndent(m, "", "  ") // cannot fail for these types
	path := filepath.Join(dir, manifestName)
	if err := os.WriteFile(path+".tmp", append(encoded, '\n'), 0o600); err != nil {
		return err
	}
	// The names of the files must be durable before the manifest's.
	if err := cmp.Or(syncPath(path+".tmp"), syncPath(dir)); err != nil {
		return err
	}
	return cmp.Or(os.Rename(path+".tmp", path), syncPath(dir), syncPath(filepath.Join(dir, "..")), syncAncestors(dir))
}

// syncAncestors syncs the directories above dir's parent, because this or an interrupted backup may
// have created any of them. It stops at one that the command cannot have changed.
func syncAncestors(dir string) error {
	dir, err := filepath.Abs(filepath.Join(dir, ".."))
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = syncPath(dir)
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// syncFile is a variable so that a test can see the syncs.
var syncFile = (*os.File).Sync

// syncPath syncs a file or a directory.
func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(syncFile(file), file.Close())
}

// openBackup reads the manifest of a backup, and verifies it and the files that have wanted slots.
// It also accepts an RDB file.
func openBackup(dir string, wanted slots.Set) (*manifest, error) {
	if info, err := os.Stat(dir); err == nil && info.Mode().IsRegular() {
		return openDump(dir, info, wanted)
	}
	encoded, err := os.ReadFile(filepath.Join(dir, manifestName))
	if _, statErr := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && statErr == nil {
		return nil, fmt.Errorf("%s is not a complete backup of a cluster: it lacks %s, which embernode backup-cluster writes last. "+
			"If you have made the backups with --keep, name one of the dated subdirectories", dir, manifestName)
	} else if err != nil {
		return nil, cmp.Or(statErr, err)
	}
	m := &manifest{dir: dir}
	if err = json.Unmarshal(encoded, m); err == nil && m.Format > partialFormat {
		return nil, fmt.Errorf("the backup in %s has format %d, but this release reads formats up to %d", dir, m.Format, partialFormat)
	} else if err != nil {
		err = fmt.Errorf("%s: %w", manifestName, err)
	} else {
		err = m.verify(dir, wanted)
	}
	if err != nil {
		return nil, fmt.Errorf("the backup in %s is damaged: %w", dir, err)
	}
	return m, nil
}

func (m *manifest) verify(dir string, wanted slots.Set) error {
	if m.SHA256 != m.checksum() || m.Shared != nil && m.Shared.SHA256 != m.Shared.checksum() {
		return fmt.Errorf("%s does not match its own checksum", manifestName)
	}
	if err := m.checkCoverage(); err != nil {
		return err
	}
	for i := range m.Files {
		if !m.Files[i].covered().Overlaps(wanted) {
			continue
		}
		if err := m.Files[i].verify(dir); err != nil {
			return err
		}
	}
	return nil
}

// checkCoverage checks that the files have each slot exactly once.
func (m *manifest) checkCoverage() error {
	missing, err := slots.ParseSet(m.Slots)
	if err != nil {
		return err
	}
	for i, f := range m.Files {
		has, err := slots.ParseSet(f.Slots)
		afterSource := i > 0 && m.Files[i-1].Part == sourcePart
		switch {
		case err != nil:
			return err
		case afterSource != (f.Part == targetPart) || afterSource && f.Slots != m.Files[i-1].Slots:
			return fmt.Errorf("%s does not continue the file before it", f.Name)
		case !has.Subtract(missing).Empty():
			return fmt.Errorf("%s has slots %s again", f.Name, remote.Brief(has.Subtract(missing)))
		case f.Part != sourcePart:
			missing = missing.Subtract(has)
		}
	}
	if !missing.Empty() {
		return fmt.Errorf("no file has slots %s", remote.Brief(missing))
	}
	return nil
}

func (f *backupFile) verify(dir string) error {
	file, err := os.OpenInRoot(dir, f.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing", f.Name)
	} else if err != nil {
		return err
	}
	defer file.Close()
	sum := sha256.New()
	switch size, err := io.Copy(sum, file); {
	case err != nil:
		return err
	case size != f.Bytes:
		return fmt.Errorf("%s has %d bytes instead of %d", f.Name, size, f.Bytes)
	case hex.EncodeToString(sum.Sum(nil)) != f.SHA256:
		return fmt.Errorf("%s does not match its checksum", f.Name)
	}
	return nil
}

// String summarizes the backup.
func (m *manifest) String() string {
	keys, bytes := 0, int64(0)
	for _, f := range m.Files {
		keys, bytes = keys+f.Keys, bytes+f.Bytes
	}
	return fmt.Sprintf("%d keys of %d slots, %d bytes", keys, m.covered().Len(), bytes)
}

func (m *manifest) covered() slots.Set {
	set, _ := slots.ParseSet(m.Slots) // checkCoverage has parsed it
	return set
}

func (f *backupFile) covered() slots.Set {
	set, _ := slots.ParseSet(f.Slots) // checkCoverage has parsed it
	return set
}

// lastDatabase returns the highest database that has keys.
func (m *manifest) lastDatabase() (last int) {
	for _, f := range m.Files {
		last = max(last, f.LastDatabase)
	}
	return last
}
