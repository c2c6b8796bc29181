//go:build linux && (amd64 || arm64)

package files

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
func (fs *FileSystem) walk(from *inode, text string, follow bool, depth int) (place, unix.Errno) {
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
		case !fs.user.may(directory, unix.X_OK):
			return place{}, unix.EACCES
		case len(name) > maxName:
			return place{}, unix.ENAMETOOLONG
		case name == ".":
			at = place{node: directory}
		case name == "..":
			at = place{node: cmp.Or(directory.name.directory, directory)}
		default:
			fs.findReal(directory, name)
			at = place{entry: entry{directory, name}, node: directory.entries[name]}
			if at.node == nil && directory.list != nil {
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

// entries returns the entries of a directory, with those that are generated.
func (fs *FileSystem) entries(directory *inode) map[string]*inode {
	fs.listReal(directory)
	if directory.list == nil || fs.view == nil {
		return directory.entries
	}
	all := directory.list(fs.view)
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
func (v *View) resolve(c *caller.Call, i int, follow bool) (place, unix.Errno) {
	text := c.Text(i + 1)
	from, err := v.origin(c.Int(i))
	if err != 0 && !path.IsAbs(text) {
		return place{}, err
	}
	return v.fs.walk(from, text, follow, 0)
}

// origin returns the inode of a descriptor or of AT_FDCWD.
func (v *View) origin(fd int) (*inode, unix.Errno) {
	switch f, isOpen := v.descriptors.File(fd); {
	case int32(fd) == unix.AT_FDCWD:
		return v.directory, 0
	case !isOpen:
		return nil, unix.EBADF
	case f == nil:
		return &inode{mode: unix.S_IFSOCK, links: 1}, 0
	default:
		return f.node, 0
	}
}

// resolveSubject resolves the path that a call is about.
func (v *View) resolveSubject(c *caller.Call) (place, unix.Errno) {
	flags := 0
	switch c.Number {
	case unix.SYS_TRUNCATE, unix.SYS_CHDIR, unix.SYS_STATFS:
		return v.fs.walk(v.directory, c.Text(0), true, 0)
	case unix.SYS_SYMLINKAT:
		return v.resolve(c, 1, false)
	case unix.SYS_OPENAT:
		return v.resolve(c, 0, c.Int(2)&(unix.O_NOFOLLOW|unix.O_EXCL) == 0)
	case unix.SYS_LINKAT:
		return v.resolve(c, 0, c.Int(4)&unix.AT_SYMLINK_FOLLOW != 0)
	case unix.SYS_FCHMODAT, unix.SYS_FACCESSAT:
	case unix.SYS_STATX:
		flags = c.Int(2)
	case unix.SYS_NEWFSTATAT, unix.SYS_UTIMENSAT, unix.SYS_FACCESSAT2:
		flags = c.Int(3)
	case unix.SYS_FCHOWNAT:
		flags = c.Int(4)
	default:
		return v.resolve(c, 0, false)
	}
	if c.Address(1).IsNull() || (flags&unix.AT_EMPTY_PATH != 0 && c.Text(1) == "") {
		n, err := v.origin(c.Int(0))
		return place{node: n}, err
	}
	return v.resolve(c, 0, flags&unix.AT_SYMLINK_NOFOLLOW == 0)
}

// PathCall answers the calls that take a path.
func (v *View) PathCall(c *caller.Call) (int, unix.Errno) {
	fs := v.fs
	at, err := v.resolveSubject(c)
	creates := c.Number == unix.SYS_MKDIRAT || c.Number == unix.SYS_SYMLINKAT || c.Number == unix.SYS_MKNODAT
	switch {
	case err != 0:
		return 0, err
	case c.Number == unix.SYS_OPENAT:
		return v.open(at, c.Int(2), v.permissions(c.Int(3)))
	case creates && at.node != nil:
		return 0, unix.EEXIST
	case !creates && at.node == nil:
		return 0, unix.ENOENT
	}
	switch c.Number {
	case unix.SYS_MKDIRAT:
		return 0, fs.change(change{to: at.entry, node: fs.newInode(unix.S_IFDIR | v.permissions(c.Int(2)))})
	case unix.SYS_SYMLINKAT:
		return 0, fs.change(change{to: at.entry, node: fs.newLink(c.Text(0))})
	case unix.SYS_MKNODAT:
		if c.Int(2)&unix.S_IFMT&^unix.S_IFREG != 0 {
			return 0, v.process.Refuse(c.Number, "named pipes and devices are not simulated. Use os.Pipe or a Unix socket")
		}
		return 0, fs.change(change{to: at.entry, node: fs.newFile(at.name, v.permissions(c.Int(2)))})
	case unix.SYS_READLINKAT:
		switch {
		case at.node.is(unix.S_IFLNK):
			return c.SetBytes(2, []byte(at.node.target)), 0
		case at.name == "self" && at.node.path() == processDirectory:
			return c.SetBytes(2, []byte(strconv.Itoa(v.process.ID()))), 0
		}
		return 0, unix.EINVAL
	case unix.SYS_UNLINKAT:
		if err := fs.removable(at, c.Int(2)&unix.AT_REMOVEDIR != 0); err != 0 {
			return 0, err
		}
		return 0, fs.change(change{from: at.entry, node: at.node})
	case unix.SYS_LINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		return v.moveCall(at, c)
	case unix.SYS_TRUNCATE:
		return 0, v.truncate(at.node, int64(c.Int(1)))
	case unix.SYS_CHDIR:
		return 0, v.changeDirectory(at.node)
	}
	return 0, fs.attributeCall(at.node, c)
}

// attributeCall answers the calls that read or change the attributes of the inode at a path.
func (fs *FileSystem) attributeCall(n *inode, c *caller.Call) unix.Errno {
	switch c.Number {
	case unix.SYS_NEWFSTATAT:
		caller.Store(c.Address(2), fs.stat(n))
	case unix.SYS_STATX:
		caller.Store(c.Address(4), fs.statx(n))
	case unix.SYS_STATFS:
		caller.Store(c.Address(1), fs.statDisk(n))
	case unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2:
		executable := n.is(unix.S_IFDIR) || n.mode&0o111 != 0
		if c.Int(2)&unix.X_OK != 0 && !executable || !fs.user.may(n, uint32(c.Int(2))) {
			return unix.EACCES
		}
	case unix.SYS_FCHMODAT:
		return fs.setPermissions(n, c.Int(2))
	case unix.SYS_FCHOWNAT:
		return fs.setOwner(n, c.Int(2), c.Int(3))
	case unix.SYS_UTIMENSAT:
		modified := unix.Timespec{Nsec: unix.UTIME_NOW}
		if !c.Address(2).IsNull() {
			modified = caller.Load[[2]unix.Timespec](c.Address(2))[1]
		}
		fs.setModified(n, modified)
	}
	return 0
}

func (fs *FileSystem) setModified(n *inode, modified unix.Timespec) {
	if modified.Nsec == unix.UTIME_NOW {
		n.modified = fs.now()
	} else if modified.Nsec != unix.UTIME_OMIT {
		n.modified = modified.Nano()
	}
}

// find returns the inode at a path.
func (v *View) find(path string) (*inode, unix.Errno) {
	at, err := v.fs.walk(v.directory, path, true, 0)
	if err == 0 && at.node == nil {
		err = unix.ENOENT
	}
	return at.node, err
}

// SetModified sets the time of the file at a path, as utimensat does.
func (v *View) SetModified(path string, modified unix.Timespec) unix.Errno {
	n, err := v.find(path)
	if err == 0 {
		v.fs.setModified(n, modified)
	}
	return err
}

// InodeAt returns the number of the inode at a path, which is never 0.
func (v *View) InodeAt(path string) (int, unix.Errno) {
	n, err := v.find(path)
	if err != 0 {
		return 0, err
	}
	return n.number, 0
}

// CreateSocket creates the file of a Unix socket, and returns the number of its inode.
func (v *View) CreateSocket(path string) (int, unix.Errno) {
	at, err := v.fs.walk(v.directory, path, false, 0)
	if err != 0 {
		return 0, err
	}
	if at.node != nil {
		return 0, unix.EADDRINUSE
	}
	n := v.fs.newInode(unix.S_IFSOCK | v.permissions(0o777))
	return n.number, v.fs.change(change{to: at.entry, node: n})
}

// permissions applies the umask to the mode of a new file.
func (v *View) permissions(mode int) uint32 { return uint32(mode&^v.umask) & 0o7777 }

func (v *View) changeDirectory(n *inode) unix.Errno {
	if !n.is(unix.S_IFDIR) {
		return unix.ENOTDIR
	}
	v.directory = n
	return 0
}

// moveCall answers link and rename.
func (v *View) moveCall(from place, c *caller.Call) (int, unix.Errno) {
	flags := 0
	if c.Number == unix.SYS_RENAMEAT2 {
		flags = c.Int(4)
	}
	to, err := v.resolve(c, 2, false)
	isLink, isDirectory := c.Number == unix.SYS_LINKAT, from.node.is(unix.S_IFDIR)
	switch {
	case flags&^unix.RENAME_NOREPLACE != 0:
		return 0, v.process.Refuse(c.Number, "RENAME_NOREPLACE is the only flag that is simulated")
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
		return 0, v.fs.change(change{to: to.entry, node: from.node})
	case from.directory == nil || to.directory == nil:
		return 0, unix.EBUSY
	case to.node == from.node:
		return 0, 0
	case isDirectory && from.node.contains(to.directory):
		return 0, unix.EINVAL
	case to.node != nil && v.fs.removable(to, isDirectory) != 0:
		return 0, v.fs.removable(to, isDirectory)
	}
	return 0, v.fs.change(change{from: from.entry, to: to.entry, node: from.node})
}

func (fs *FileSystem) removable(at place, asDirectory bool) unix.Errno {
	isDirectory := at.node.is(unix.S_IFDIR)
	switch {
	case asDirectory && !isDirectory:
		return unix.ENOTDIR
	case !asDirectory && isDirectory:
		return unix.EISDIR
	case at.directory == nil:
		return unix.EBUSY
	case len(fs.entries(at.node)) > 0:
		return unix.ENOTEMPTY
	}
	return 0
}

func (v *View) open(at place, flags int, permissions uint32) (int, unix.Errno) {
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
		at.node = v.fs.newFile(at.name, permissions)
		err = v.fs.change(change{to: at.entry, node: at.node})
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
	case !v.fs.user.may(n, neededToOpen(flags)):
		err = unix.EACCES
	case n.isStored() && flags&unix.O_TRUNC != 0:
		err = v.fs.resize(n, 0)
	}
	if err != 0 {
		return 0, err
	}
	return v.descriptors.InstallFile(&File{node: at.node, flags: flags &^ onlyForOpen})
}
