package simcommand

import (
	"cmp"
	"os"
	"runtime/debug"
	"strings"

	"github.com/ember-cluster/ember/sim/search"
)

// commandLine returns the command that runs this program with some arguments, for the user to paste.
func (s *Session) commandLine(args ...string) string {
	return invocationOf(os.Args[0], os.Executable, s.simulator.mainPackage()) + " " + search.CommandLine(args...)
}

// invocationOf returns the program's name or path as the user typed it, or a "go run" command if
// the go command built a temporary binary.
func invocationOf(typed string, executable func() (string, error), pkg string) string {
	path, err := executable()
	if err != nil || search.ByGoRun(path) {
		return search.CommandLine("go", "run", pkg)
	}
	return search.CommandLine(typed)
}

// mainPackage returns the program's main package, relative to its module's root if possible.
func (s *Simulator) mainPackage() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return cmp.Or(s.Package, ".")
	}
	path := cmp.Or(s.Package, strings.TrimSuffix(info.Path, ".test"))
	if path == "command-line-arguments" || path == info.Main.Path {
		return "."
	}
	if below, ok := strings.CutPrefix(path, info.Main.Path+"/"); ok {
		return "./" + below
	}
	return path
}
