package backup

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A backup that is incomplete or damaged is refused with the cause.
func TestDamagedBackupIsRefused(t *testing.T) {
	content := []byte("keys")
	replace := func(name string, data []byte) func(string, *manifest) error {
		return func(dir string, _ *manifest) error { return os.WriteFile(filepath.Join(dir, name), data, 0o600) }
	}
	remove := func(name string) func(string, *manifest) error {
		return func(dir string, _ *manifest) error { return os.Remove(filepath.Join(dir, name)) }
	}
	rewrite := func(change func(*manifest)) func(string, *manifest) error {
		return func(dir string, m *manifest) error { change(m); return m.write(dir) }
	}
	for want, damage := range map[string]func(dir string, m *manifest) error{
		"<nil>":                         rewrite(func(*manifest) {}),
		"it lacks manifest.json":        remove(manifestName),
		"a is missing":                  remove("a"),
		"b has 3 bytes instead of 4":    replace("b", content[:3]),
		"c does not match its checksum": replace("c", []byte("KEYS")),
		"unexpected end of JSON input":  replace(manifestName, []byte("{")),
		"has format 3":                  rewrite(func(m *manifest) { m.Format = partialFormat + 1 }),
		"no file has slots 7":           rewrite(func(m *manifest) { m.Files = m.Files[:2] }),
		"b has slots 7 again":           rewrite(func(m *manifest) { m.Files[0].Slots = "0-7" }),
		"c does not continue the file":  rewrite(func(m *manifest) { m.Files[2].Part = wholePart }),
		"does not match its own checksum": func(dir string, _ *manifest) error {
			text, _ := os.ReadFile(filepath.Join(dir, manifestName))
			return replace(manifestName, bytes.ReplaceAll(text, []byte("0-"), []byte("1-")))(dir, nil)
		},
	} {
		dir := t.TempDir()
		m := &manifest{Format: manifestFormat, Slots: "0-7", Files: []backupFile{
			{Name: "a", Slots: "0-6", Part: wholePart}, {Name: "b", Slots: "7", Part: sourcePart}, {Name: "c", Slots: "7", Part: targetPart},
		}}
		for i := range m.Files {
			m.Files[i].Bytes, m.Files[i].SHA256 = int64(len(content)), fmt.Sprintf("%x", sha256.Sum256(content))
			if err := replace(m.Files[i].Name, content)(dir, m); err != nil {
				t.Fatal(err)
			}
		}
		if err := m.write(dir); err != nil {
			t.Fatal(err)
		}
		if err := damage(dir, m); err != nil {
			t.Fatal(err)
		}
		if _, err := openBackup(dir, slots.All()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// A power loss must not remove a finished backup, even if the command has created its parents.
func TestBackupSyncsItsAncestors(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "a", "b", "c")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	synced := map[string]bool{}
	defer func(original func(*os.File) error) { syncFile = original }(syncFile)
	syncFile = func(file *os.File) error {
		synced[file.Name()] = true
		return nil
	}
	if err := (&manifest{Format: manifestFormat}).write(dir); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{root, filepath.Join(root, "a"), filepath.Join(root, "a", "b"), dir} {
		if !synced[want] {
			t.Errorf("%s was not synced", want)
		}
	}
}

func TestBackupOfAnEarlierReleaseIsOfTheSameCluster(t *testing.T) {
	id := wire.ClusterID{1}
	earlier, public, other := id.String(), id.Public().String(), wire.ClusterID{2}.Public().String()
	if !sameCluster(earlier, public) || !sameCluster(public, earlier) || sameCluster(earlier, other) || sameCluster("", public) {
		t.Error("sameCluster does not pair an ID with its public form alone")
	}
}
