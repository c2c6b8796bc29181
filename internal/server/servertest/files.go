package servertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// WriteConfig writes a configuration file and returns its path.
func WriteConfig(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ember.conf")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Damage overwrites some bytes of a file. A negative offset counts from the end.
func Damage(path string, at int64) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if at < 0 {
		at += int64(len(content))
	}
	copy(content[at:], "damage")
	return os.WriteFile(path, content, 0o600)
}

// CopyDirectory returns a writable copy of a directory in testdata.
func CopyDirectory(t *testing.T, path string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", path))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// LogLines returns the lines of a file.
func LogLines(t *testing.T, path string) []string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(content), "\n"), "\n")
}
