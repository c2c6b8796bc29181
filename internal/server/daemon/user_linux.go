package daemon

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/internal/server/config"
)

const (
	// dropRootEnv is set to yes by the image that starts as root. The server changes its user
	// itself, because a command such as `sh -c redis-server` passes the entry point by. The entry
	// point sets it to always if it starts the server directly.
	dropRootEnv = "EMBER_DROP_ROOT"
	// redisID is the user and the group of the images of Redis and Valkey.
	redisID = 999
	// imageVolume is the image's volume and working directory.
	imageVolume = "/data"
)

// dropRoot makes a process of root continue as the owner of its directory, or as Redis's user if
// that is root too. It first gives that user the directory's files.
//
// Redis's image leaves a server that a script starts as root. So such a server stays root if it
// needs a path that the user cannot use, and dropRoot returns that path.
func dropRoot(c *config.Config) (needsRoot string, err error) {
	mode := os.Getenv(dropRootEnv)
	if mode != "yes" && mode != "always" || os.Geteuid() != 0 || os.Getenv("SKIP_DROP_PRIVS") != "" {
		return "", nil
	}
	user, group := takeDirectory(c.Dir)
	needsRoot, err = firstDenied(c, user, group)
	if needsRoot != "" && takeVolume(user, group) {
		needsRoot, err = firstDenied(c, user, group)
	}
	if mode == "always" {
		needsRoot = ""
	}
	if needsRoot == "" && err == nil {
		err = cmp.Or(syscall.Setgroups(nil), syscall.Setgid(group), syscall.Setuid(user))
	}
	if err != nil {
		return "", fmt.Errorf("cannot change from root to user %d: %w. Start the container as that user", user, err)
	}
	return needsRoot, nil
}

// takeDirectory returns the user and the group that get the data directory, and gives it to them.
func takeDirectory(dir string) (user, group int) {
	// The user must be able to pass the new parents, although the entry point's umask is private.
	umask := syscall.Umask(0o022)
	// Opening the directory reports what is wrong with it, if the node needs one.
	_ = os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755)
	syscall.Umask(umask)
	_ = os.MkdirAll(dir, 0o755)
	info, err := os.Stat(dir)
	if err != nil {
		return redisID, redisID
	}
	owner := info.Sys().(*syscall.Stat_t)
	user, group = cmp.Or(int(owner.Uid), redisID), cmp.Or(int(owner.Gid), redisID)
	if os.Getenv("SKIP_FIX_PERMS") != "" {
		return user, group
	}
	absolute, _ := filepath.Abs(dir)
	absolute, _ = filepath.EvalSymlinks(absolute)
	if isShared := absolute == "/" || info.Mode()&fs.ModeSticky != 0; !isShared {
		giveFiles(dir, user, group)
	}
	return user, group
}

// takeVolume gives the user the image's volume if that belongs to root, and reports whether it did.
// With another data directory, the volume may still have the log file or the socket. But it may
// also have the files of other programs, so call this only if the user is denied a path.
func takeVolume(user, group int) bool {
	if current, _ := os.Getwd(); current != imageVolume || os.Getenv("SKIP_FIX_PERMS") != "" {
		return false
	}
	info, err := os.Stat(imageVolume)
	if err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 || info.Mode()&fs.ModeSticky != 0 {
		return false
	}
	giveFiles(imageVolume, user, group)
	return true
}

// firstDenied returns a path that the server must open and the user may not, or "".
func firstDenied(c *config.Config, user, group int) (path string, err error) {
	// access(2) judges by the real IDs, and the effective ones let the process change those back.
	if err := cmp.Or(syscall.Setgroups(nil), syscall.Setresgid(group, -1, -1), syscall.Setresuid(user, -1, -1)); err != nil {
		return "", err
	}
	defer func() { err = cmp.Or(syscall.Setresuid(0, -1, -1), syscall.Setresgid(os.Getegid(), -1, -1)) }()
	if unix.Access(c.Dir, unix.X_OK) == unix.EACCES { // a script may have made its parent private
		return c.Dir, nil
	}
	s := &c.Settings
	for _, path := range []string{s.CertFile, s.KeyFile, s.CACertFile, s.CACertDir, s.ClientCertFile, s.ClientKeyFile} {
		if unix.Access(path, unix.R_OK) == unix.EACCES {
			return path, nil
		}
	}
	for _, path := range []string{c.UnixSocket, s.LogFile} {
		refusal := unix.Access(path, unix.W_OK)
		if isCreated := refusal == unix.ENOENT || path == c.UnixSocket; isCreated && path != "" {
			refusal = unix.Access(filepath.Dir(path), unix.W_OK)
		}
		if refusal == unix.EACCES {
			return path, nil
		}
	}
	return "", nil
}

// giveFiles changes the owner of dir and of all below it. It follows no link, and leaves out what
// it cannot change, such as a configuration file that is mounted read-only.
func giveFiles(dir string, user, group int) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, _ error) error {
		if info, err := root.Lstat(path); err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != user {
			_ = root.Lchown(path, user, group)
		}
		return nil
	})
}
