package aof

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
)

// Redis with appendonly yes ignores its dump, and starts empty if there is no AOF. An outdated AOF
// therefore cannot just be moved away. Its place takes a single file, as before Redis 7, which
// every version loads if it finds no manifest.

// fence is an AOF on which Redis exits. It logs the name of the unknown command.
var fence = resp.AppendCommand(nil, []byte("Ember has newer keys: start it here, and stop it cleanly"))

// Location is where Redis looks for its AOF: the values of dir, appenddirname and appendfilename.
type Location struct{ Dir, Subdirectory, Name string }

func (l Location) file() string { return filepath.Join(l.Dir, l.Name) }

// Find is the function of that name.
func (l Location) Find() string { return Find(l.Dir, l.Subdirectory, l.Name) }

// IsOwn reports whether Fence or Link has made the AOF, and Redis has not written to it.
func (l Location) IsOwn(dump string) bool { return l.Find() == l.file() && l.isOwnFile(dump) }

func (l Location) isOwnFile(dump string) bool {
	file, err := os.Open(l.file())
	if err != nil {
		return false
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return false
	}
	end := make([]byte, min(info.Size(), int64(len(fence))))
	if _, err := file.ReadAt(end, info.Size()-int64(len(end))); err != nil {
		return false
	}
	dumpInfo, err := os.Stat(dump)
	isDump := err == nil && os.SameFile(info, dumpInfo)
	endsWithCommand := bytes.HasSuffix(end, []byte("\r\n"))
	return bytes.Equal(end, fence) || (isDump && !endsWithCommand)
}

// FindAddition returns a file with data that Redis has added to the single file, or "". Redis moves
// that file into the subdirectory even if it then refuses it, and never writes to it.
func (l Location) FindAddition() string {
	files, _ := listFiles(filepath.Join(l.Dir, l.Subdirectory, l.Name+manifestSuffix)) // usually there is no manifest
	for _, path := range files {
		if info, err := os.Stat(path); err == nil && info.Size() > 0 && info.Name() != l.Name {
			return path
		}
	}
	return ""
}

// IsOnlyMoved reports whether Redis has moved the single file into the subdirectory, and has added
// nothing.
func (l Location) IsOnlyMoved() bool {
	return strings.HasSuffix(l.Find(), manifestSuffix) && l.FindAddition() == ""
}

// Fence replaces the AOF with one that Redis refuses. It sets aside what Redis has written, and
// returns the new paths. The caller syncs the directory.
func (l Location) Fence(dump string) (kept []string, err error) {
	if _, err := os.Lstat(l.file()); err == nil && !l.isOwnFile(dump) {
		path, err := SetAside(l.file())
		if err != nil {
			return nil, err
		}
		kept = append(kept, path)
	}
	if err := l.replace(writeFence); err != nil || l.Find() == l.file() {
		return kept, err
	}
	path, err := l.setSubdirectoryAside()
	if err != nil {
		return kept, err
	}
	return append(kept, path), nil
}

// setSubdirectoryAside renames the subdirectory, and returns where the AOF is then. If it holds
// other files too, which may be another server's, the AOF moves to a new directory within it.
func (l Location) setSubdirectoryAside() (string, error) {
	subdirectory := filepath.Join(l.Dir, l.Subdirectory)
	entries, err := os.ReadDir(subdirectory)
	if err != nil {
		return "", err
	}
	var parts []string
	for _, entry := range entries {
		if name := strings.TrimPrefix(entry.Name(), "temp-"); !entry.IsDir() && strings.HasPrefix(name+".", l.Name+".") {
			parts = append(parts, entry.Name())
		}
	}
	if len(parts) == len(entries) {
		return SetAside(subdirectory)
	}
	aside := asideName(filepath.Join(subdirectory, l.Name))
	if err := os.Mkdir(aside, 0o777); err != nil {
		return "", err
	}
	for _, name := range parts {
		if err := os.Rename(filepath.Join(subdirectory, name), filepath.Join(aside, name)); err != nil {
			return "", err
		}
	}
	return aside, cmp.Or(syncDirectory(aside), syncDirectory(subdirectory))
}

func syncDirectory(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(directory.Sync(), directory.Close())
}

func writeFence(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = file.Write(fence)
	return cmp.Or(err, file.Sync(), file.Close())
}

// Link replaces the fence with a hard link to a dump, which is a valid AOF too. The caller syncs
// the directory.
func (l Location) Link(dump string) error {
	return l.replace(func(path string) error { return os.Link(dump, path) })
}

// replace atomically replaces the single file with the one that create makes.
func (l Location) replace(create func(path string) error) error {
	temporary := filepath.Join(l.Dir, ".replacing.aof")
	if err := os.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := create(temporary); err != nil {
		return err
	}
	return os.Rename(temporary, l.file())
}

// SetAside renames a file or directory of Redis to a name that no server loads, and returns that.
func SetAside(path string) (string, error) {
	aside := asideName(path)
	return aside, os.Rename(path, aside)
}

func asideName(path string) string {
	return path + ".redis-" + time.Now().UTC().Format("20060102T150405.000Z")
}
