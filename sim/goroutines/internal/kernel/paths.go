//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"maps"
	"path"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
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
	// slash is set if the path ends with a slash, so that only a directory can be created there.
	slash bool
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
			at = place{node: cmp.Or(directory.name.directory, directory)}
		default:
			at = place{entry: entry{directory, name}, node: directory.entries[name]}
			if at.node == nil {
				at.node = fs.entries(directory)[name]
			}
		}
		if at.node != nil && at.node.is(unix.S_IFLNK) && (follow || i < len(names)-1) {
			var err unix.Errno
			if at, err = fs.walk(directory, at.node.target, true, depth+1); err != 0 {
				return place{}, err
			}
		}
	}
	at.slash = strings.HasSuffix(text, "/")
	if at.slash && at.node != nil {
		if _, err := fs.walk(from, text+".", true, depth); err != 0 {
			return place{}, err
		}
	}
	return at, 0
}

// entries returns the entries of a directory, with those that the kernel generates.
func (fs *fileSystem) entries(directory *inode) map[string]*inode {
	if directory.list == nil || fs.process == nil {
		return directory.entries
	}
	all := directory.list(fs.process)
	maps.Copy(all, directory.entries)
	return all
}

// path returns the path under which n was last linked.
func (n *inode) path() string {
	if n.name.directory == nil {
		return "/"
	}
	if n.links == 0 {
		return "/" + n.name.name + " (deleted)"
	}
	return path.Join(n.name.directory.path(), n.name.name)
}

// contains reports whether a directory is n or lies below it.
func (n *inode) contains(directory *inode) bool {
	for directory != nil && directory != n {
		directory = directory.name.directory
	}
	return directory == n
}

// resolve resolves the path in argument i+1 from the directory in argument i.
func (p *process) resolve(c *caller.Call, i int, follow bool) (place, unix.Errno) {
	text := c.Text(i + 1)
	from, err := p.origin(c.Int(i))
	if err != 0 && !path.IsAbs(text) {
		return place{}, err
	}
	return p.files.walk(from, text, follow, 0)
}

// origin returns the inode of a descriptor or of AT_FDCWD.
func (p *process) origin(fd int) (*inode, unix.Errno) {
	switch d := p.descriptor(fd); {
	case int32(fd) == unix.AT_FDCWD:
		return p.directory, 0
	case d == nil:
		return nil, unix.EBADF
	case d.file == nil:
		return &inode{mode: unix.S_IFSOCK, links: 1}, 0
	default:
		return d.file.node, 0
	}
}

// resolveSubject resolves the path that a call is about.
func (p *process) resolveSubject(c *caller.Call) (place, unix.Errno) {
	flags := 0
	switch c.Number {
	case unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS:
		return p.files.walk(p.directory, c.Text(0), true, 0)
	case unix.SYS_SYMLINKAT:
		return p.resolve(c, 1, false)
	case unix.SYS_OPENAT:
		return p.resolve(c, 0, c.Int(2)&(unix.O_NOFOLLOW|unix.O_EXCL) == 0)
	case unix.SYS_LINKAT:
		return p.resolve(c, 0, c.Int(4)&unix.AT_SYMLINK_FOLLOW != 0)
	case unix.SYS_FCHMODAT, unix.SYS_FACCESSAT:
	case unix.SYS_STATX:
		flags = c.Int(2)
	case unix.SYS_NEWFSTATAT, unix.SYS_UTIMENSAT, unix.SYS_FACCESSAT2:
		flags = c.Int(3)
	case unix.SYS_FCHOWNAT:
		flags = c.Int(4)
	default:
		return p.resolve(c, 0, false)
	}
	if c.Address(1).IsNull() || (flags&unix.AT_EMPTY_PATH != 0 && c.Text(1) == "") {
		n, err := p.origin(c.Int(0))
		return place{node: n}, err
	}
	return p.resolve(c, 0, flags&unix.AT_SYMLINK_NOFOLLOW == 0)
}

// pathCall answers the calls that take a path. Permissions are stored, but do not restrict root.
func (p *process) pathCall(c *caller.Call) (int, unix.Errno) {
	fs := p.files
	at, err := p.resolveSubject(c)
	creates := c.Number == unix.SYS_MKDIRAT || c.Number == unix.SYS_SYMLINKAT || c.Number == unix.SYS_MKNODAT
	switch {
	case err != 0:
		return 0, err
	case c.Number == unix.SYS_OPENAT:
		return p.open(at, c.Int(2), p.permissions(c.Int(3)))
	case creates && at.node != nil:
		return 0, unix.EEXIST
	case !creates && at.node == nil:
		return 0, unix.ENOENT
	}
	switch c.Number {
	case unix.SYS_MKDIRAT:
		return 0, fs.change(change{to: at.entry, node: fs.newInode(unix.S_IFDIR | p.permissions(c.Int(2)))})
	case unix.SYS_SYMLINKAT:
		return 0, fs.change(change{to: at.entry, node: fs.newLink(c.Text(0))})
	case unix.SYS_MKNODAT:
		if c.Int(2)&unix.S_IFMT&^unix.S_IFREG != 0 {
			return 0, p.refuse(c, "named pipes and devices are not simulated. Use os.Pipe or a Unix socket")
		}
		return 0, fs.change(change{to: at.entry, node: fs.newFile(at.name, p.permissions(c.Int(2)))})
	case unix.SYS_READLINKAT:
		switch {
		case at.node.is(unix.S_IFLNK):
			return c.SetBytes(2, []byte(at.node.target)), 0
		case at.name == "self" && at.node.path() == processDirectory:
			return c.SetBytes(2, []byte(strconv.Itoa(p.id))), 0
		}
		return 0, unix.EINVAL
	case unix.SYS_UNLINKAT:
		if err := at.removable(c.Int(2)&unix.AT_REMOVEDIR != 0); err != 0 {
			return 0, err
		}
		return 0, fs.change(change{from: at.entry, node: at.node})
	case unix.SYS_LINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		return p.moveCall(at, c)
	case unix.SYS_TRUNCATE:
		return 0, fs.resize(at.node, int64(c.Int(1)))
	case unix.SYS_CHDIR:
		return 0, p.changeDirectory(at.node)
	}
	return 0, fs.attributeCall(at.node, c)
}

// attributeCall answers the calls that read or change the attributes of the inode at a path.
func (fs *fileSystem) attributeCall(n *inode, c *caller.Call) unix.Errno {
	switch c.Number {
	case unix.SYS_NEWFSTATAT:
		caller.Store(c.Address(2), fs.stat(n))
	case unix.SYS_STATX:
		caller.Store(c.Address(4), fs.statx(n))
	case unix.SYS_STATFS:
		caller.Store(c.Address(1), fs.statDisk(n))
	case unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2:
		executable := n.is(unix.S_IFDIR) || n.mode&0o111 != 0
		if c.Int(2)&unix.X_OK != 0 && !executable {
			return unix.EACCES
		}
	case unix.SYS_FCHMODAT:
		n.setPermissions(c.Int(2))
	case unix.SYS_FCHOWNAT:
		n.setOwner(c.Int(2), c.Int(3))
	case unix.SYS_UTIMENSAT:
		modified := unix.Timespec{Nsec: unix.UTIME_NOW}
		if !c.Address(2).IsNull() {
			modified = caller.Load[[2]unix.Timespec](c.Address(2))[1]
		}
		if modified.Nsec == unix.UTIME_NOW {
			n.modified = fs.now()
		} else if modified.Nsec != unix.UTIME_OMIT {
			n.modified = modified.Nano()
		}
	}
	return 0
}

// permissions applies the umask to the mode of a new file.
func (p *process) permissions(mode int) uint32 { return uint32(mode&^p.umask) & 0o7777 }

func (n *inode) setPermissions(mode int) { n.mode = n.mode&unix.S_IFMT | uint32(mode)&0o7777 }

// setOwner leaves an ID of -1 unchanged.
func (n *inode) setOwner(user, group int) {
	if int32(user) != -1 {
		n.user = uint32(user)
	}
	if int32(group) != -1 {
		n.group = uint32(group)
	}
}

func (p *process) changeDirectory(n *inode) unix.Errno {
	if !n.is(unix.S_IFDIR) {
		return unix.ENOTDIR
	}
	p.directory = n
	return 0
}

// moveCall answers link and rename.
func (p *process) moveCall(from place, c *caller.Call) (int, unix.Errno) {
	flags := 0
	if c.Number == unix.SYS_RENAMEAT2 {
		flags = c.Int(4)
	}
	to, err := p.resolve(c, 2, false)
	isLink, isDirectory := c.Number == unix.SYS_LINKAT, from.node.is(unix.S_IFDIR)
	switch {
	case flags&^unix.RENAME_NOREPLACE != 0:
		return 0, p.refuse(c, "RENAME_NOREPLACE is the only flag that is simulated")
	case err != 0:
		return 0, err
	case to.node != nil && (isLink || flags != 0):
		return 0, unix.EEXIST
	case isLink && isDirectory:
		return 0, unix.EPERM
	case isLink && from.node.links == 0:
		return 0, unix.ENOENT
	case to.slash && !isDirectory:
		return 0, unix.ENOTDIR
	case isLink:
		return 0, p.files.change(change{to: to.entry, node: from.node})
	case from.directory == nil || to.directory == nil:
		return 0, unix.EBUSY
	case to.node == from.node:
		return 0, 0
	case isDirectory && from.node.contains(to.directory):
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
	const onlyForOpen = exclusive | unix.O_TRUNC | unix.O_NOCTTY | unix.O_CLOEXEC
	var err unix.Errno
	switch n := at.node; {
	case flags&unix.O_TMPFILE == unix.O_TMPFILE: // as on some file systems of Linux
		err = unix.EOPNOTSUPP
	case n == nil && flags&unix.O_CREAT == 0:
		err = unix.ENOENT
	case n == nil && at.slash:
		err = unix.EISDIR
	case n == nil:
		at.node = p.files.newFile(at.name, permissions)
		err = p.files.change(change{to: at.entry, node: at.node})
	case flags&exclusive == exclusive:
		err = unix.EEXIST
	case flags&unix.O_DIRECTORY != 0 && !n.is(unix.S_IFDIR):
		err = unix.ENOTDIR
	case flags&unix.O_PATH != 0:
	case n.is(unix.S_IFLNK):
		err = unix.ELOOP
	case n.is(unix.S_IFSOCK):
		err = unix.ENXIO
	case n.text != nil && flags&unix.O_ACCMODE != unix.O_RDONLY:
		err = unix.EROFS
	case n.is(unix.S_IFDIR) && flags&unix.O_ACCMODE != unix.O_RDONLY:
		err = unix.EISDIR
	case n.isStored() && flags&unix.O_TRUNC != 0:
		err = p.files.resize(n, 0)
	}
	if err != 0 {
		return 0, err
	}
	return p.install(&descriptor{file: &file{node: at.node, flags: flags &^ onlyForOpen}})
}

func (fs *fileSystem) stat(n *inode) unix.Stat_t {
	modified := unix.NsecToTimespec(n.modified)
	s := unix.Stat_t{
		Dev: 1, Ino: uint64(n.number), Mode: n.mode, Uid: n.user, Gid: n.group,
		Size: fs.size(n), Blksize: pageSize, Blocks: fs.allocated(n) / 512,
		Atim: modified, Mtim: modified, Ctim: modified,
	}
	setCount(&s.Nlink, n.links)
	return s
}

// setCount sets a field whose type depends on the architecture.
func setCount[T uint32 | uint64](field *T, count int) { *field = T(count) }

func (fs *fileSystem) statx(n *inode) unix.Statx_t {
	s := fs.stat(n)
	modified := unix.StatxTimestamp{Sec: s.Mtim.Sec, Nsec: uint32(s.Mtim.Nsec)}
	return unix.Statx_t{
		Mask: unix.STATX_BASIC_STATS, Dev_minor: 1, Ino: s.Ino, Mode: uint16(s.Mode), Uid: s.Uid, Gid: s.Gid, Nlink: uint32(n.links),
		Size: uint64(s.Size), Blksize: pageSize, Blocks: uint64(s.Blocks),
		Atime: modified, Mtime: modified, Ctime: modified,
	}
}

// statDisk describes the file system of n. The disk is either empty or full.
func (fs *fileSystem) statDisk(n *inode) unix.Statfs_t {
	const blocks = maxFileSize / pageSize
	s := unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Bsize: pageSize, Frsize: pageSize, Namelen: maxName}
	if n.path() == cgroupDirectory { // libraries find the version of cgroups in this way
		s.Type = unix.CGROUP2_SUPER_MAGIC
		return s
	}
	s.Blocks, s.Files, s.Ffree = blocks, blocks, blocks
	if fs.host.SimulatedDisk().Faults().Capacity == 0 {
		s.Bfree, s.Bavail = blocks, blocks
	}
	return s
}
