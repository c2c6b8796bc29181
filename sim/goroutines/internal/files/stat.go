//go:build linux && (amd64 || arm64)

package files

import "golang.org/x/sys/unix"

func (fs *FileSystem) stat(n *inode) unix.Stat_t {
	modified := unix.NsecToTimespec(n.modified)
	s := unix.Stat_t{
		Dev: 1, Ino: uint64(n.number), Mode: n.mode, Uid: n.user, Gid: n.group,
		Size: fs.size(n), Blksize: PageSize, Blocks: fs.allocated(n) / 512,
		Atim: modified, Mtim: modified, Ctim: modified,
	}
	setCount(&s.Nlink, n.links)
	return s
}

// setCount sets a field whose type depends on the architecture.
func setCount[T uint32 | uint64](field *T, count int) { *field = T(count) }

func (fs *FileSystem) statx(n *inode) unix.Statx_t {
	s := fs.stat(n)
	modified := unix.StatxTimestamp{Sec: s.Mtim.Sec, Nsec: uint32(s.Mtim.Nsec)}
	return unix.Statx_t{
		Mask: unix.STATX_BASIC_STATS, Dev_minor: 1, Ino: s.Ino, Mode: uint16(s.Mode), Uid: s.Uid, Gid: s.Gid, Nlink: uint32(n.links),
		Size: uint64(s.Size), Blksize: PageSize, Blocks: uint64(s.Blocks),
		Atime: modified, Mtime: modified, Ctime: modified,
	}
}

// statDisk describes the file system of n. The disk is either empty or full.
func (fs *FileSystem) statDisk(n *inode) unix.Statfs_t {
	const blocks = MaxSize / PageSize
	s := unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Bsize: PageSize, Frsize: PageSize, Namelen: maxName}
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
