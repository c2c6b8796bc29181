package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/ember-cluster/ember/core/command"
)

// This file tells the operator, in the log and in INFO, of a dump that the node has not loaded.

// keptInfix comes between the name of such a dump and the time at which a save has renamed it.
const keptInfix = ".kept-"

var keptName = regexp.MustCompile(regexp.QuoteMeta(keptInfix) + `(\d{8}T[\d.]+Z)$`)

// reportUnloadedDump is called when the node has loaded its keys.
func (s *Server) reportUnloadedDump() {
	p := &s.plan
	reason := ""
	switch {
	case p.dump == "" || p.dump == p.file || p.action == syncFromPrimary:
	case p.dumpIsCopy():
		if p.facts.standsIn && p.facts.dump != dumpCurrent { // the user may have put the same file back
			s.warnOfFile(p.dump, "it is this node's own dump, and the data log may have later writes. "+
				"To go back to the file, as Redis would, run the command", "command", s.loadCommand(p.dump))
		}
	case p.action == loadAOF:
		s.warnOfFile(p.dump, "the AOF takes precedence: if the dump is newer, run the command", "command", s.loadCommand(p.dump))
	case p.facts.dump.isUnlogged():
		reason = "this node has a data log, although the file is from a time with appendonly no, and may be newer"
	case p.facts.dump == dumpStray:
		reason = "it has fewer keys than the data log, and may come from a server that was started here without them"
	default:
		reason = "this node has a data log"
	}
	if reason != "" {
		s.warnOfFile(p.dump, reason+". The next save renames the file. To replace the keys with those of the file, run the command",
			"command", s.loadCommand(p.dump))
		s.unloaded.Store(&p.dump)
	} else if path := newestKeptDump(s.config.Dir); path != nil {
		s.reportKeptDump(*path)
	}
}

// reportKeptDump reports a renamed dump. The loop calls it.
func (s *Server) reportKeptDump(path string) {
	s.unloaded.Store(&path)
	s.log.Warn("keeping a dump that this node has not loaded: remove the file, or run the command to replace the keys with its own",
		"file", path, "command", s.loadCommand(path))
}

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

// forgetUnloadedDump stops reporting a file that the operator has removed, or that has the path
// replaced. It does not run on the loop.
func (s *Server) forgetUnloadedDump(replaced string) {
	path := s.unloaded.Load()
	if path == nil {
		return
	}
	if _, err := os.Stat(*path); *path == replaced || errors.Is(err, fs.ErrNotExist) {
		s.unloaded.CompareAndSwap(path, newestKeptDump(s.config.Dir))
	}
}

// unloadedDumpFields returns fields for INFO persistence, if there is such a dump.
func (s *Server) unloadedDumpFields() []command.Field {
	path := s.unloaded.Load()
	if path == nil {
		return nil
	}
	return []command.Field{
		{Name: "ember_unloaded_dump", Value: shellWord(absolute(*path))},
		{Name: "ember_unloaded_dump_command", Value: s.loadCommand(*path)},
	}
}

// loadCommand returns a command for the node's host that replaces its shard's keys with those of a
// dump. The loop calls it.
func (s *Server) loadCommand(path string) string {
	words := []string{"embernode", "restore-cluster", "--flush"}
	node := s.loop.node
	if own := node.State().SlotsOf(shardOf(node)); own.Len() < node.State().AssignedSlots() {
		words = append(words, "--slots", shellWord(own.String()))
	}
	words = append(words, shellWord(absolute(path)))
	host := s.config.Bind[0].Address
	if host.IsUnspecified() {
		host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	switch {
	case s.config.OnlyUnixSocket():
		words = append(words, "--socket", shellWord(absolute(s.config.UnixSocket)))
	case s.clientPort == 0:
		words = append(words, "--tls", shellWord(netip.AddrPortFrom(host, uint16(s.config.TLSPort)).String()))
	default:
		words = append(words, shellWord(netip.AddrPortFrom(host, s.clientPort).String()))
	}
	return strings.Join(words, " ")
}

func absolute(path string) string {
	full, _ := filepath.Abs(path) // it is "" if the working directory is gone
	return cmp.Or(full, path)
}

var plainWord = regexp.MustCompile(`^[\w./:-]+$`)

// shellWord quotes text as one word of a shell, on one line.
func shellWord(text string) string {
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
