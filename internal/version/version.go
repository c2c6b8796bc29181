// Package version describes the running build, for --version and bug reports.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Describe returns one line with the program's name and version, the Go release, the platform and,
// if known, the commit:
//
//	embernode 0.9.0 go1.27.5 linux/amd64 commit 967e382… (modified)
func Describe(program, version string) string {
	text := fmt.Sprintf("%s %s %s %s/%s", program, version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	if info, ok := debug.ReadBuildInfo(); ok {
		text += source(info)
	}
	return text
}

// source returns the commit of a checkout, or the module version that "go install" fetched.
func source(info *debug.BuildInfo) string {
	commit, modified := "", ""
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			commit = " commit " + setting.Value
		case setting.Key == "vcs.modified" && setting.Value == "true":
			modified = " (modified)"
		}
	}
	if commit == "" && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return " module " + info.Main.Version
	}
	return commit + modified
}
