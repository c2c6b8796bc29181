package server

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/aof"
)

// loadOptions are the settings for loading a dump or an AOF.
type loadOptions struct {
	// allowTruncated is the value of aof-load-truncated.
	allowTruncated bool
	// maxDamaged is the value of aof-load-corrupt-tail-max-size.
	maxDamaged int64
	// types and names are the settings that decide what the commands of an AOF mean.
	types settings.TypeSettings
	names command.Names
	// onModuleKey logs a key that rdb-skip-module-keys leaves out. It is nil without that setting.
	onModuleKey func(key []byte, module string)
}

// convertedName is the temporary RDB file to which an AOF is converted.
const convertedName = ".converted.rdb"

// foreignValue returns the value of one of the parameters of Redis that are no settings.
func (s *Server) foreignValue(name string) string {
	parameters := s.settings.ForeignParameters()
	return parameters[slices.IndexFunc(parameters, func(p settings.Parameter) bool { return p.Name == name })].Value
}

func (s *Server) loadOptions() loadOptions {
	// The value was validated when it was set.
	maxDamaged, _ := strconv.ParseInt(s.foreignValue("aof-load-corrupt-tail-max-size"), 10, 64)
	options := loadOptions{allowTruncated: s.foreignValue("aof-load-truncated") == "yes", maxDamaged: maxDamaged}
	options.types, options.names = s.settings.TypeSettings, s.config.Names
	if s.config.SkipModuleKeys == "yes" {
		options.onModuleKey = func(key []byte, module string) {
			s.log.Warn("skipping a key of a module", "key", string(key), "module", module)
		}
	}
	return options
}

// convertAOF replays the AOF into a temporary RDB file, and returns that file's path and number of
// keys. The keys are freed before the node loads them, so that they are not in memory twice.
func (ld *loader) convertAOF() (path string, keys int, err error) {
	path = filepath.Join(ld.dir, convertedName)
	file, err := os.Create(path)
	if err != nil {
		return path, 0, err
	}
	conversion := aof.Conversion{Path: ld.plan.AOF, Wall: time.Now().UnixMilli(), AllowTruncated: ld.options.allowTruncated}
	conversion.MaxDamaged = ld.options.maxDamaged
	conversion.Types, conversion.Names = &ld.options.types, ld.options.names
	conversion.OnModuleKey = ld.options.onModuleKey
	conversion.Progress = func(read, size int64) error {
		ld.reportProgress(read, size)
		return ld.skip(0, nil)
	}
	if err := cmp.Or(conversion.WriteRDB(file), file.Close()); err != nil {
		return path, 0, err
	}
	runtime.GC()
	if conversion.Ignored > 0 {
		ld.log.Warn("ignoring an incomplete command or transaction at the end of the AOF", "bytes", conversion.Ignored)
	}
	ld.log.Info("AOF replayed", "file", ld.plan.AOF, "commands", conversion.Commands)
	return path, conversion.Keys, nil
}
