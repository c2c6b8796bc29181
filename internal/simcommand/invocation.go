package simcommand

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// invocation returns the command that runs this program, for command lines that the user can copy.
func (s *Session) invocation() string {
	return invocationOf(os.Args[0], os.Executable, s.simulator.mainPackage())
}

// invocationOf returns the program's name or path as the user typed it, or a "go run" command if
// the go command built a temporary binary.
func invocationOf(typed string, executable func() (string, error), pkg string) string {
	path, err := executable()
	if err != nil || strings.Contains(path, "go-build") {
		return "go run " + pkg
	}
	if !strings.ContainsRune(typed, filepath.Separator) {
		return typed
	}
	return quoteForShell(typed)
}

func quoteForShell(typed string) string {
	if strings.ContainsAny(typed, " '\"\\$") {
		return "'" + strings.ReplaceAll(typed, "'", `'\''`) + "'"
	}
	return typed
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
