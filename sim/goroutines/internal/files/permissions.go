//go:build linux && (amd64 || arm64)

package files

import "golang.org/x/sys/unix"

// A User owns the files that a host's programs create. The zero value is root, whom permissions do
// not restrict.
type User struct{ ID, Group uint32 }

// may reports whether the user has all of some permissions, such as unix.R_OK|unix.W_OK.
func (u User) may(n *inode, wanted uint32) bool {
	granted := n.mode
	switch {
	case u.ID == 0:
		return true
	case u.ID == n.user:
		granted >>= 6
	case u.Group == n.group:
		granted >>= 3
	}
	return granted&wanted == wanted
}

// neededToOpen returns the permissions for the flags of open.
func neededToOpen(flags int) (wanted uint32) {
	mode := flags & unix.O_ACCMODE
	if mode != unix.O_WRONLY {
		wanted |= unix.R_OK
	}
	if mode != unix.O_RDONLY || flags&unix.O_TRUNC != 0 {
		wanted |= unix.W_OK
	}
	return wanted
}

func (fs *FileSystem) setPermissions(n *inode, mode int) unix.Errno {
	if fs.user.ID != 0 && fs.user.ID != n.user {
		return unix.EPERM
	}
	n.mode = n.mode&unix.S_IFMT | uint32(mode)&0o7777
	return 0
}

// setOwner leaves an ID of -1 unchanged. Only root can give a file away.
func (fs *FileSystem) setOwner(n *inode, user, group int) unix.Errno {
	owner := User{n.user, n.group}
	if int32(user) != -1 {
		owner.ID = uint32(user)
	}
	if int32(group) != -1 {
		owner.Group = uint32(group)
	}
	if fs.user.ID != 0 && (n.user != fs.user.ID || owner != fs.user) {
		return unix.EPERM
	}
	n.user, n.group = owner.ID, owner.Group
	return 0
}
