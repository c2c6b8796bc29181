package goroutines

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
)

// programsSuffix, after the path of the patched test binary, names the directory of the programs
// that its tests have built. Main removes it whenever it builds that binary.
const programsSuffix = ".programs"

// sourceDirectory is where the go command looks for packages, even if a test has started this
// binary again in another directory.
var sourceDirectory = cmp.Or(os.Getenv(sourceVariable), packageDirectory)

// executable returns the program that a host's child process runs: a package's, or else the test
// binary if isolated is set. It returns "" for a host without a process of its own.
func executable(pkg string, isolated bool) (string, error) {
	if pkg == "" && !isolated {
		return "", nil
	}
	if pkg == "" {
		return os.Executable()
	}
	return buildOnce(pkg, func(path string) error {
		if os.Getenv(containedVariable) != "" {
			return requestProgram(pkg, path)
		}
		return buildProgram(pkg, path)
	})
}

// buildOnce returns the path at which this test binary keeps what the key identifies. It calls
// build if nothing is there yet.
func buildOnce(key string, build func(path string) error) (string, error) {
	tests, err := os.Executable()
	if err != nil {
		return "", err
	}
	programs := tests + programsSuffix
	path := filepath.Join(programs, fmt.Sprintf("%.8x", sha256.Sum256([]byte(key))))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}

	// Several workers may miss the program at once.
	if err := os.MkdirAll(programs, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := kernel.Lock(lock, func() {}); err != nil { // the worker that builds tells the user
		return "", err
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, build(path)
}

// buildProgram builds a main package with the overlay.
func buildProgram(pkg, path string) error {
	output := path + ".output"
	if err := os.MkdirAll(output, 0o755); err != nil {
		return err
	}
	defer os.RemoveAll(output)
	command, err := programCommand(pkg, output)
	if err != nil {
		return err
	}
	// A worker's own settings would slow the build, and its TMPDIR is copied to the hosts' disks.
	command.Env = append(command.Env, "GOBIN="+output, "TMPDIR="+filepath.Dir(path), "GOMAXPROCS=")
	if err := runBuild(command, pkg); err != nil {
		if strings.Contains(err.Error(), "no required module provides") || strings.Contains(err.Error(), "missing go.sum entry") {
			return fmt.Errorf("%w\nTo make the command a dependency of your module:\n\tgo get -tool %s", err, pkg)
		}
		return err
	}
	built, err := os.ReadDir(output)
	if err == nil && len(built) != 1 {
		err = fmt.Errorf("%s is not one main package", pkg)
	}
	if err != nil {
		return err
	}
	return os.Rename(filepath.Join(output, built[0].Name()), path)
}

// programCommand returns the go command that writes a package's program to a directory.
func programCommand(pkg, output string) (*exec.Cmd, error) {
	directory, target := sourceDirectory, pkg
	isDirectory := build.IsLocalImport(pkg) || filepath.IsAbs(pkg)
	if isDirectory { // it may belong to another module
		if directory, target = pkg, "."; !filepath.IsAbs(pkg) {
			directory = filepath.Join(sourceDirectory, pkg)
		}
		if info, err := os.Stat(directory); err != nil || !info.IsDir() {
			return nil, fmt.Errorf("the package %s is no directory. A relative path starts at that of the test, %s", pkg, sourceDirectory)
		}
	}
	verb, flags := "build", []string{"-o", output + "/"}
	switch {
	case !isDirectory && strings.Contains(pkg, "@"):
		verb, flags = "install", nil
	case moduleRoot(directory) == moduleRoot(sourceDirectory):
		// Another version of the module must not count, because its lines are others.
		flags = append(flags, strings.Fields(os.Getenv(coverVariable))...)
	}
	toolchain, err := overlay.Own()
	if err != nil {
		return nil, err
	}
	// A profile for the optimizer would make the go command compile every dependency again.
	command := toolchain.Command(verb, slices.Concat(flags, buildFlags(), []string{"-buildvcs=false", "-pgo=off", target})...)
	command.Dir = directory
	return command, nil
}

// moduleRoot returns the nearest directory with a go.mod, at or above the given one.
func moduleRoot(directory string) string {
	for {
		_, err := os.Stat(filepath.Join(directory, "go.mod"))
		parent := filepath.Dir(directory)
		if !errors.Is(err, os.ErrNotExist) || parent == directory {
			return directory
		}
		directory = parent
	}
}
