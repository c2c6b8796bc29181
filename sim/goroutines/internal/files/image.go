//go:build linux && (amd64 || arm64)

package files

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"golang.org/x/sys/unix"
)

const (
	processDirectory = "/proc/self"
	cgroupDirectory  = "/sys/fs/cgroup"
	// generatedNumber is the lowest number of an inode that exists only while it is used.
	generatedNumber = 1 << 32
)

// An Image is what a new disk has, besides /tmp, the devices, the time zones and the links in
// /proc. Of two files with the same path, the first takes precedence.
type Image struct {
	Files     []InitialFile
	Generated []GeneratedFile
	// Real has directories that show the real machine's files, other than /dev, /proc, /sys and
	// /tmp themselves. The time zones are then the real ones too.
	Real []string
	// User is that of the programs. The image itself belongs to root.
	User User
}

// An InitialFile is a regular file or a directory.
type InitialFile struct {
	Path string
	Mode fs.FileMode
	Data []byte
}

// A GeneratedFile is read-only, like those in /proc. Text is called when a program begins to read.
type GeneratedFile struct {
	Path string
	Text func() string
}

func (fs *FileSystem) format(h *sim.Host, image Image) {
	for _, n := range fs.inodes {
		if n.cache != nil {
			n.cache.discard()
		}
	}
	*fs = FileSystem{host: h, powerLosses: h.PowerLosses()}
	fs.journal = journal{pending: map[*inode][]*change{}, latest: map[entry]*change{}}
	fs.store(journalName)
	fs.root = fs.newInode(unix.S_IFDIR | 0o755)
	fs.attach(fs.newInode(unix.S_IFDIR|0o777), "/tmp")
	for _, f := range image.Files {
		fs.install(f)
	}
	fs.addSystemFiles(image.Generated)
	if image.Real == nil {
		listZones(fs.directory("/usr/share/zoneinfo"), "")
	}
	for _, name := range image.Real {
		if directory := fs.directory(name); directory.real == nil {
			fs.showReal(directory, name)
		}
	}
	fs.user = image.User
}

// install puts a file on a new disk.
func (fs *FileSystem) install(f InitialFile) {
	permissions := uint32(f.Mode.Perm())
	if f.Mode.IsDir() {
		fs.attach(fs.newInode(unix.S_IFDIR|permissions), f.Path)
		return
	}
	n := fs.newFile(filepath.Base(f.Path), permissions)
	fs.attach(n, f.Path)
	fs.fill(n, f.Data)
}

// fill gives a new file its durable content.
func (fs *FileSystem) fill(n *inode, data []byte) {
	fs.reliably(func() error {
		stored, err := fs.host.SimulatedDisk().Open(n.stored)
		if err != nil {
			return err
		}
		return cmp.Or(stored.Append(data), stored.Sync(), stored.Close())
	})
}

// attach gives n a durable name on a new disk, and creates the missing parents.
func (fs *FileSystem) attach(n *inode, path string) {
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

// addSystemFiles adds /dev and the generated files to a new disk.
func (fs *FileSystem) addSystemFiles(generated []GeneratedFile) {
	devices := map[string]device{
		"null": deviceNull, "zero": deviceZero, "random": deviceRandom, "urandom": deviceRandom,
		"stdin": deviceNull, "stdout": deviceOutput, "stderr": deviceOutput,
	}
	for _, name := range slices.Sorted(maps.Keys(devices)) {
		fs.provide("/dev/"+name, unix.S_IFCHR|0o666).device = devices[name]
	}
	for _, f := range generated {
		fs.provide(f.Path, unix.S_IFREG|0o444).text = f.Text
	}
	fs.provide(processDirectory+"/exe", unix.S_IFLNK|0o777).target = "/" + fs.host.Name()

	self := fs.directory(processDirectory)
	fs.directory("/proc").list = func(v *View) map[string]*inode { return map[string]*inode{strconv.Itoa(v.process.ID()): self} }
	fs.directory(processDirectory + "/fd").list = (*View).descriptorLinks
}

// provide returns a new inode, and gives it the path if that is free.
func (fs *FileSystem) provide(path string, mode uint32) *inode {
	n := fs.newInode(mode)
	if at, err := fs.walk(fs.root, path, false, 0); at.node == nil && err != unix.ENOTDIR {
		fs.attach(n, path)
	}
	return n
}

// directory returns the directory at a path of a new disk, and creates it if it is missing.
func (fs *FileSystem) directory(path string) *inode {
	if at, _ := fs.walk(fs.root, path, false, 0); at.node != nil {
		return at.node
	}
	return fs.provide(path, unix.S_IFDIR|0o555)
}

// descriptorLinks returns the entries of /proc/self/fd.
func (v *View) descriptorLinks() map[string]*inode {
	links := map[string]*inode{}
	add := func(fd int, target string) {
		links[strconv.Itoa(fd)] = &inode{number: generatedNumber + fd, mode: unix.S_IFLNK | 0o700, links: 1, target: target}
	}
	for fd, name := range []string{"stdin", "stdout", "stderr"} {
		add(fd, "/dev/"+name)
	}
	for fd, f := range v.descriptors.Files {
		if f != nil {
			add(fd, f.Path())
		} else {
			add(fd, fmt.Sprintf("socket:[%d]", fd))
		}
	}
	return links
}
