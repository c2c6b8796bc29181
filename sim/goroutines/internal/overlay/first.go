package overlay

import (
	"os"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// FirstAlone calls build, which runs a [Toolchain.Command] with the given build flags. While Go's
// build cache lacks the patched library for those flags, it lets only one process do so at a time,
// because go test starts several packages at once and each would compile the same library.
// It calls note with a line for the user before it waits.
func (t *Toolchain) FirstAlone(flags []string, note func(line string), build func() error) error {
	settings := slices.Clone(flags)
	for _, name := range []string{"GOCACHE", "GOFLAGS", "GOOS", "GOARCH", "CGO_ENABLED"} {
		settings = append(settings, os.Getenv(name))
	}
	// Package errors depends on the patched runtime, and is cheap to compile again for a flag that
	// applies only to the named packages.
	compiled := func() (string, error) {
		file, err := t.Command("list", slices.Concat([]string{"-export", "-f={{.Export}}"}, flags, []string{"errors"})...).Output()
		return strings.TrimSpace(string(file)), err
	}
	// All flags share the lock, because different ones can mean the same library.
	return firstAlone(t.index+".lock", t.index+"-built-"+digest(strings.Join(settings, "\n")), note, compiled, build)
}

// firstAlone calls build, and holds a lock meanwhile if the stamp is missing.
//
// The stamp is a link to the file that compiled returns, so it dangles once Go has cleaned or
// trimmed its build cache. The lock and the stamp only save time, so a build goes on without them,
// as in a read-only directory.
func firstAlone(lockPath, stamp string, note func(string), compiled func() (string, error), build func() error) error {
	exists := func() bool {
		_, err := os.Stat(stamp)
		return err == nil
	}
	if exists() {
		return build()
	}
	lock, err := os.Create(lockPath)
	if err != nil {
		return build()
	}
	defer lock.Close()
	waiting := func() {
		note("waiting for another process, which compiles the patched standard library and holds " + lockPath)
	}
	if kernel.Lock(lock, waiting) != nil || exists() { // some file systems have no locks
		_ = lock.Close()
		return build()
	}
	if err := build(); err != nil {
		return err
	}
	if file, err := compiled(); err == nil {
		_ = os.Remove(stamp)
		_ = os.Symlink(file, stamp)
	}
	return nil
}
