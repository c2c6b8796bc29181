//go:build linux && (amd64 || arm64)

package kernel

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxSymbolicLinks is the deepest nesting of symbolic links that a path may have.
	maxSymbolicLinks = 40
	maxName          = 255
)

// A place is the result of resolving a path. Its node is nil if only the last name is missing, and
// its entry is none for "/", "." and "..".
type place struct {
	entry
	node *inode
}

// walk resolves a path from a directory. It follows a symbolic link at the end only if follow is
// set.
func (fs *fileSystem) walk(from *inode, text string, follow bool, depth int) (place, unix.Errno) {
	switch {
	case text == "":
		return place{}, unix.ENOENT
	case depth > maxSymbolicLinks:
		return place{}, unix.ELOOP
	case text[0] == '/':
		from = fs.root
	}
	at := place{node: from}
	names := strings.FieldsFunc(text, func(r rune) bool { return r == '/' })
	for i, name := range names {
		directory := at.node
		switch {
		case directory == nil:
			return place{}, unix.ENOENT
		case !directory.is(unix.S_IFDIR):
			return place{}, unix.ENOTDIR
		case len(name) > maxName:
			return place{}, unix.ENAMETOOLONG
		case name == ".":
			at = place{node: directory}
		case name == "..":
			at = place{node: fs.parent(directory)}
		default:
			at = place{entry{directory, name}, directory.entries[name]}
		}
		if at.node != nil && at.node.is(unix.S_IFLNK) && (follow || i < len(names)-1) {
			var err unix.Errno
			if at, err = fs.walk(directory, at.node.target, true, depth+1); err != 0 {
				return place{}, err
			}
		}
	}
	if strings.HasSuffix(text, "/") && at.node != nil {
		if _, err := fs.walk(from, text+".", true, depth); err != 0 {
			return place{}, err
		}
	}
	return at, 0
}

// names returns the entries that refer to n. It searches the whole file system.
func (fs *fileSystem) names(n *inode) (found []entry) {
	for _, directory := range fs.inodes {
		for _, name := range slices.Sorted(maps.Keys(directory.entries)) {
			if directory.entries[name] == n {
				found = append(found, entry{directory, name})
			}
		}
	}
	return found
}

func (fs *fileSystem) parent(directory *inode) *inode {
	if names := fs.names(directory); len(names) > 0 {
		return names[0].directory
	}
	return fs.root
}

func (fs *fileSystem) path(directory *inode) string {
	if names := fs.names(directory); len(names) > 0 {
		return path.Join(fs.path(names[0].directory), names[0].name)
	}
	return "/"
}

// resolve resolves the path in argument i+1 from the directory in argument i.
func (p *process) resolve(c *call, i int, follow bool) (place, unix.Errno) {
	from := p.directory
	if d := p.descriptor(c.int(i)); d != nil && d.file != nil {
		from = d.file.node
	} else if int32(c.int(i)) != unix.AT_FDCWD {
		return place{}, unix.EBADF
	}
	return p.files.walk(from, c.text(i+1), follow, 0)
}

// resolveSubject resolves the path that a call is about.
func (p *process) resolveSubject(c *call) (place, unix.Errno) {
	switch c.number {
	case unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS:
		return p.files.walk(p.directory, c.text(0), true, 0)
	case unix.SYS_SYMLINKAT:
		return p.resolve(c, 1, false)
	case unix.SYS_OPENAT:
		return p.resolve(c, 0, c.int(2)&(unix.O_NOFOLLOW|unix.O_EXCL) == 0)
	case unix.SYS_NEWFSTATAT, unix.SYS_UTIMENSAT:
		return p.resolve(c, 0, c.int(3)&unix.AT_SYMLINK_NOFOLLOW == 0)
	case unix.SYS_FCHMODAT, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2:
		return p.resolve(c, 0, true)
	}
	return p.resolve(c, 0, false)
}

// pathCall answers the calls that take a path. Permissions are stored, but do not restrict root.
func (p *process) pathCall(c *call) (int, unix.Errno) {
	fs := p.files
	at, err := p.resolveSubject(c)
	creates := c.number == unix.SYS_MKDIRAT || c.number == unix.SYS_SYMLINKAT
	switch {
	case err != 0:
		return 0, err
	case c.number == unix.SYS_OPENAT:
		return p.open(at, c.int(2), p.permissions(c.int(3)))
	case creates && at.node != nil:
		return 0, unix.EEXIST
	case !creates && at.node == nil:
		return 0, unix.ENOENT
	}
	switch c.number {
	case unix.SYS_MKDIRAT:
		return 0, fs.change(change{to: at.entry, node: fs.newInode(unix.S_IFDIR | p.permissions(c.int(2)))})
	case unix.SYS_SYMLINKAT:
		return 0, fs.change(change{to: at.entry, node: fs.newLink(c.text(0))})
	case unix.SYS_READLINKAT:
		if !at.node.is(unix.S_IFLNK) {
			return 0, unix.EINVAL
		}
		return c.setBytes(2, []byte(at.node.target)), 0
	case unix.SYS_UNLINKAT:
		if err := at.removable(c.int(2)&unix.AT_REMOVEDIR != 0); err != 0 {
			return 0, err
		}
		return 0, fs.change(change{from: at.entry, node: at.node})
	case unix.SYS_LINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		return p.moveCall(at, c)
	case unix.SYS_NEWFSTATAT:
		store(c.address(2), fs.stat(at.node))
	case unix.SYS_STATFS:
		store(c.address(1), fs.statDisk())
	case unix.SYS_FCHMODAT:
		at.node.setPermissions(c.int(2))
	case unix.SYS_UTIMENSAT:
		modified := unix.Timespec{Nsec: unix.UTIME_NOW}
		if !c.address(2).isNull() {
			modified = load[[2]unix.Timespec](c.address(2))[1]
		}
		if modified.Nsec == unix.UTIME_NOW {
			at.node.modified = fs.now()
		} else if modified.Nsec != unix.UTIME_OMIT {
			at.node.modified = modified.Nano()
		}
	case unix.SYS_TRUNCATE:
		return 0, fs.resize(at.node, int64(c.int(1)))
	case unix.SYS_CHDIR:
		return 0, p.changeDirectory(at.node)
	}
	return 0, 0
}

// permissions applies the umask to the mode of a new file.
func (p *process) permissions(mode int) uint32 { return uint32(mode&^p.umask) & 0o7777 }

func (n *inode) setPermissions(mode int) { n.mode = n.mode&unix.S_IFMT | uint32(mode)&0o7777 }

func (p *process) changeDirectory(n *inode) unix.Errno {
	if !n.is(unix.S_IFDIR) {
		return unix.ENOTDIR
	}
	p.directory = n
	return 0
}

// moveCall answers link and rename.
func (p *process) moveCall(from place, c *call) (int, unix.Errno) {
	flags := 0
	if c.number == unix.SYS_RENAMEAT2 {
		flags = c.int(4)
	}
	to, err := p.resolve(c, 2, false)
	isLink, isDirectory := c.number == unix.SYS_LINKAT, from.node.is(unix.S_IFDIR)
	switch {
	case flags&^unix.RENAME_NOREPLACE != 0:
		return p.unsupportedCall(c)
	case err != 0:
		return 0, err
	case to.node != nil && (isLink || flags != 0):
		return 0, unix.EEXIST
	case isLink && isDirectory:
		return 0, unix.EPERM
	case isLink:
		from.node.relinked = true
		return 0, p.files.change(change{to: to.entry, node: from.node})
	case from.directory == nil || to.directory == nil:
		return 0, unix.EBUSY
	case to.node == from.node:
		return 0, 0
	case isDirectory && strings.HasPrefix(p.files.path(to.directory)+"/", p.files.path(from.node)+"/"):
		return 0, unix.EINVAL
	case to.node != nil && to.removable(isDirectory) != 0:
		return 0, to.removable(isDirectory)
	}
	return 0, p.files.change(change{from: from.entry, to: to.entry, node: from.node})
}

func (at place) removable(asDirectory bool) unix.Errno {
	isDirectory := at.node.is(unix.S_IFDIR)
	switch {
	case asDirectory && !isDirectory:
		return unix.ENOTDIR
	case !asDirectory && isDirectory:
		return unix.EISDIR
	case at.directory == nil:
		return unix.EBUSY
	case len(at.node.entries) > 0:
		return unix.ENOTEMPTY
	}
	return 0
}

func (p *process) open(at place, flags int, permissions uint32) (int, unix.Errno) {
	const exclusive = unix.O_CREAT | unix.O_EXCL
	var err unix.Errno
	switch n := at.node; {
	case flags&unix.O_TMPFILE == unix.O_TMPFILE: // as on some file systems of Linux
		err = unix.EOPNOTSUPP
	case n == nil && flags&unix.O_CREAT == 0:
		err = unix.ENOENT
	case n == nil:
		at.node = p.files.newFile(at.name, permissions)
		err = p.files.change(change{to: at.entry, node: at.node})
	case flags&exclusive == exclusive:
		err = unix.EEXIST
	case flags&unix.O_DIRECTORY != 0 && !n.is(unix.S_IFDIR):
		err = unix.ENOTDIR
	case n.is(unix.S_IFLNK):
		err = unix.ELOOP
	case n.is(unix.S_IFDIR) && flags&unix.O_ACCMODE != unix.O_RDONLY:
		err = unix.EISDIR
	case n.is(unix.S_IFREG) && flags&unix.O_TRUNC != 0:
		err = p.files.resize(n, 0)
	}
	if err != 0 {
		return 0, err
	}
	return p.install(&descriptor{file: &file{node: at.node, flags: flags}})
}

func (fs *fileSystem) stat(n *inode) unix.Stat_t {
	size, modified := fs.size(n), unix.NsecToTimespec(n.modified)
	s := unix.Stat_t{
		Dev: 1, Ino: uint64(n.number), Nlink: 1, Mode: n.mode, Size: size, Blksize: pageSize, Blocks: (size + 511) / 512,
		Atim: modified, Mtim: modified, Ctim: modified,
	}
	if n.relinked {
		s.Nlink = 0
		for range fs.names(n) { // the field's type depends on the architecture
			s.Nlink++
		}
	}
	return s
}

// statDisk reports a disk of 1 TiB, which is either empty or full.
func (fs *fileSystem) statDisk() unix.Statfs_t {
	const blocks = 1 << 40 / pageSize
	s := unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Bsize: pageSize, Frsize: pageSize, Blocks: blocks, Files: blocks, Ffree: blocks}
	if fs.host.SimulatedDisk().Faults().Capacity == 0 {
		s.Bfree, s.Bavail = blocks, blocks
	}
	return s
}
