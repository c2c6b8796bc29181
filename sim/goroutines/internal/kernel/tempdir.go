//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// The test's setup gets a temporary directory that is private to its process, but has the same path
// in each. Otherwise the result of t.TempDir would make every run different.
const (
	temporaryDescriptor = 200
	temporaryDirectory  = "/proc/self/fd/200"
)

// IsolateTemporaryFiles creates that directory and sets TMPDIR. It returns the real path.
func IsolateTemporaryFiles() (string, error) {
	var name [8]byte // the standard library's random numbers are the same in each process
	if _, err := unix.Getrandom(name[:], 0); err != nil {
		return "", err
	}
	path := filepath.Join(os.TempDir(), fmt.Sprintf("goroutines-%x", name))
	if err := os.Mkdir(path, 0o700); err != nil {
		return "", err
	}
	directory, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer directory.Close()
	if err := unix.Dup3(int(directory.Fd()), temporaryDescriptor, 0); err != nil {
		return "", err
	}
	return path, errors.Join(os.Setenv("TMPDIR", temporaryDirectory), os.Unsetenv("GOTMPDIR"))
}

// An initialFile is a regular file or directory that each new disk has.
type initialFile struct {
	path string
	mode fs.FileMode
	data []byte
}

// readTemporaryFiles returns what the setup has left in the temporary directory.
func readTemporaryFiles() (files []initialFile, err error) {
	root := os.DirFS(temporaryDirectory)
	err = fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil || !info.IsDir() && !info.Mode().IsRegular() {
			return err
		}
		f := initialFile{path: filepath.Join(temporaryDirectory, name), mode: info.Mode()}
		if !info.IsDir() {
			f.data, err = fs.ReadFile(root, name)
		}
		files = append(files, f)
		return err
	})
	return files, err
}

// givenFiles converts Program.Files. Only the owner may read them, as programs demand of a key.
func givenFiles(contents map[string]string) (files []initialFile) {
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		f := initialFile{path: filepath.Join("/", name), mode: 0o600, data: []byte(contents[name])}
		if strings.HasSuffix(name, "/") {
			f.mode = fs.ModeDir | 0o700
		}
		files = append(files, f)
	}
	return files
}

// install puts a file on a new disk.
func (fs *fileSystem) install(f initialFile) {
	permissions := uint32(f.mode.Perm())
	if f.mode.IsDir() {
		fs.attach(fs.newInode(unix.S_IFDIR|permissions), f.path)
		return
	}
	n := fs.newFile(filepath.Base(f.path), permissions)
	fs.attach(n, f.path)
	fs.reliably(func() error {
		stored, err := fs.host.SimulatedDisk().Open(n.stored)
		if err != nil {
			return err
		}
		return cmp.Or(stored.Append(f.data), stored.Sync(), stored.Close())
	})
}

// attach gives n a durable name on a new disk, and creates the missing parents.
func (fs *fileSystem) attach(n *inode, path string) {
	directory, names := fs.root, strings.Split(path[1:], "/")
	for i, name := range names {
		if directory.entries[name] == nil {
			child := n
			if i < len(names)-1 {
				child = fs.newInode(unix.S_IFDIR | 0o755)
			}
			directory.entries[name], directory.durable[name] = child, child
		}
		directory = directory.entries[name]
	}
}
