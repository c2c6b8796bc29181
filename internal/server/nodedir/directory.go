package nodedir

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/aof"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// Options are what the rules need to know about a boot.
type Options struct {
	Config *config.Config
	// Settings are the current values of what CONFIG SET can change.
	Settings *settings.Settings
	// AOFDirectory and AOFName are the values of appenddirname and appendfilename.
	AOFDirectory, AOFName string
	// FirstBoot is set unless the node has restarted within the process.
	FirstBoot bool
	// Unsynced turns off all syncs of the logs.
	Unsynced bool
	Log      *slog.Logger
}

// Directory is the locked directory of a node, for one boot.
type Directory struct {
	Files
	// Logs is the same directory as the two logs use it.
	Logs storage.Directory
	// Config replaces Options.Config. Open may change its Dir, and OpenNodeLog its mode.
	Config *config.Config
	// InMemory is set if the directory exists only in memory.
	InMemory bool
	// HasFounderFile is set if OpenNodeLog has found wal.FounderFile.
	HasFounderFile bool
	// TakeOver is set by OpenNodeLog, and Plan by PlanStart.
	TakeOver TakeOver
	Plan     Plan

	settings  *settings.Settings
	log       *slog.Logger
	firstBoot bool
	redis     redisFiles
	dumps     dumpRecord
	watcher   watcher
	// unloaded is the path of a dump that the node has not loaded and does not own, or nil.
	unloaded atomic.Pointer[string]
}

// Files is usually a disk.Directory.
type Files interface {
	storage.Directory
	UsedBefore() bool
	Close() error
}

// Open locks a node's directory. The caller must close it.
func Open(o Options) (*Directory, error) {
	d := newDirectory(o)
	files, err := d.openFiles()
	if err != nil {
		return nil, err
	}
	d.use(files, o)
	return d, nil
}

// On is Open for files that the caller has locked, such as those of a simulated disk.
func On(files Files, o Options) *Directory {
	d := newDirectory(o)
	d.use(files, o)
	return d
}

func newDirectory(o Options) *Directory {
	return &Directory{Config: o.Config, settings: o.Settings, log: o.Log, firstBoot: o.FirstBoot}
}

func (d *Directory) use(files Files, o Options) {
	d.Files, d.Logs = files, files
	if o.Unsynced {
		d.Logs = wal.Unsynced(files)
	}
	d.redis = redisFiles{log: d.log, aof: aof.Location{Dir: d.Config.Dir, Subdirectory: o.AOFDirectory, Name: o.AOFName}}
}

// openFiles locks the directory on disk. A lone node that stores no keys makes do without a
// writable one, unless that belongs to an earlier node. It is then a new node at each start.
func (d *Directory) openFiles() (Files, error) {
	directory, err := d.lockDirectory()
	if err == nil {
		return directory, nil
	}
	readOnly := errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
	storesKeys := d.settings.AppendOnly || d.settings.Save != ""
	if !readOnly || storesKeys || !d.Config.StartsAlone() || wal.MayHaveLogs(d.Config.Dir) {
		return nil, err
	}
	d.log.Info("running without files and without a cluster bus", "reason", err)
	d.InMemory = true
	return wal.NewMemoryDirectory(), nil
}

// DumpPath returns the path of the dump file, or "" if dbfilename is empty.
func (d *Directory) DumpPath() string {
	if d.settings.DumpFile == "" {
		return ""
	}
	return filepath.Join(d.Config.Dir, d.settings.DumpFile)
}

// dumpToLoad returns the path of the dump if it exists and may be loaded, and "" otherwise.
func (d *Directory) dumpToLoad() string {
	path := d.DumpPath()
	if _, err := os.Stat(path); path == "" || errors.Is(err, fs.ErrNotExist) || wal.IsReservedName(filepath.Base(path)) {
		return ""
	}
	return path
}
