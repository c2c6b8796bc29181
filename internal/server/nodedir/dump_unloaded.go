package nodedir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// This file tells the operator, in the log and in INFO, of a dump that the node has not loaded.

// keptInfix comes between the name of such a dump and the time at which a save has renamed it.
const keptInfix = ".kept-"

var keptName = regexp.MustCompile(regexp.QuoteMeta(keptInfix) + `(\d{8}T[\d.]+Z)$`)

// ReportUnloadedDump is called when the node has loaded its keys. loadCommand returns the command
// with which the operator can load a dump.
func (d *Directory) ReportUnloadedDump(loadCommand func(path string) string) {
	p := &d.Plan
	reason := ""
	switch {
	case p.Dump == "" || p.Dump == p.File || p.action == syncFromPrimary:
	case p.dumpIsCopy():
		if p.facts.standsIn && p.facts.dump != dumpCurrent { // the user may have put the same file back
			d.warnOfFile(p.Dump, "it is this node's own dump, and the data log may have later writes. "+
				"To go back to the file, as Redis would, run the command", "command", loadCommand(p.Dump))
		}
	case p.action == loadAOF:
		d.warnOfFile(p.Dump, "the AOF takes precedence: if the dump is newer, run the command", "command", loadCommand(p.Dump))
	case p.facts.dump.isUnlogged():
		reason = "this node has a data log, although the file is from a time with appendonly no, and may be newer"
	default:
		reason = "this node has a data log"
	}
	if reason != "" {
		d.warnOfFile(p.Dump, reason+". The next save renames the file. To replace the keys with those of the file, run the command",
			"command", loadCommand(p.Dump))
		d.unloaded.Store(&p.Dump)
	} else if path := newestKeptDump(d.Config.Dir); path != nil {
		d.ReportKeptDump(*path, loadCommand(*path))
	}
}

// ReportKeptDump reports a renamed dump. The loop calls it.
func (d *Directory) ReportKeptDump(path, loadCommand string) {
	d.unloaded.Store(&path)
	d.log.Warn("keeping a dump that this node has not loaded: remove the file, or run the command to replace the keys with its own",
		"file", path, "command", loadCommand)
}

// UnloadedDump returns the path of the dump that is being reported, or nil.
func (d *Directory) UnloadedDump() *string { return d.unloaded.Load() }

// newestKeptDump returns the path of the dump that was renamed last, or nil.
func newestKeptDump(dir string) (path *string) {
	entries, _ := os.ReadDir(dir) // the node has just used the directory
	newest := ""
	for _, entry := range entries {
		if match := keptName.FindStringSubmatch(entry.Name()); match != nil && match[1] > newest {
			newest, path = match[1], new(filepath.Join(dir, entry.Name()))
		}
	}
	return path
}

// ForgetUnloadedDump stops reporting a file that the operator has removed, or that has the path
// replaced. It does not run on the loop.
func (d *Directory) ForgetUnloadedDump(replaced string) {
	path := d.unloaded.Load()
	if path == nil {
		return
	}
	if _, err := os.Stat(*path); *path == replaced || errors.Is(err, fs.ErrNotExist) {
		d.unloaded.CompareAndSwap(path, newestKeptDump(d.Config.Dir))
	}
}

// ShellPath returns the absolute form of a path as one word of a shell.
func ShellPath(path string) string {
	full, _ := filepath.Abs(path) // it is "" if the working directory is gone
	return ShellWord(cmp.Or(full, path))
}

var plainWord = regexp.MustCompile(`^[\w./:-]+$`)

// ShellWord quotes text as one word of a shell, on one line.
func ShellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	if !strings.ContainsFunc(text, unicode.IsControl) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	escaped := []byte("$'")
	for _, c := range []byte(text) {
		escaped = fmt.Appendf(escaped, `\x%02x`, c)
	}
	return string(escaped) + "'"
}
