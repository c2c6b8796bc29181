package search

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
)

// A seed gives the same run only with the same code, so results name their build. The name is a
// commit where possible, because machines that compile one commit may get different executables.

// ProgramBuild names the build of the running program.
func ProgramBuild() string {
	// The go command derives this version from the commit.
	if info, ok := debug.ReadBuildInfo(); ok {
		if version := info.Main.Version; strings.HasPrefix(version, "v") && !strings.HasSuffix(version, "+dirty") {
			return "module " + version
		}
	}
	executable, _ := os.Executable() // then the build is unknown
	if ByGoRun(executable) {
		return SourceBuild(".", executable)
	}
	return executableBuild(executable)
}

// goRunPath matches where "go run" keeps an executable: first in a temporary directory, and later
// in an entry of the build cache, which GOCACHE can put anywhere.
var goRunPath = regexp.MustCompile(`go-build|[0-9a-f]{64}-d`)

// ByGoRun reports whether the go command has built an executable only in order to run it.
func ByGoRun(executable string) bool { return goRunPath.MatchString(executable) }

// SourceBuild names the build of an executable that has just been compiled in a directory, such as
// a test binary.
func SourceBuild(directory, executable string) string {
	commit, err := exec.Command("git", "-C", directory, "rev-parse", "HEAD").Output()
	if err != nil {
		return executableBuild(executable)
	}
	changes, err := exec.Command("git", "-C", directory, "diff-index", "--patch", "HEAD").Output()
	switch {
	case err != nil:
		return executableBuild(executable)
	case len(changes) > 0:
		return fmt.Sprintf("commit %.12s with changes %08x", commit, crc32.ChecksumIEEE(changes))
	}
	return fmt.Sprintf("commit %.12s", commit)
}

func executableBuild(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return "unknown"
	}
	defer file.Close()
	checksum := crc32.NewIEEE()
	if _, err := io.Copy(checksum, file); err != nil {
		return "unknown"
	}
	return fmt.Sprintf("executable %08x", checksum.Sum32())
}
