package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"time"
)

// runner builds and runs the simulator with planted bugs.
type runner struct {
	root    string // the module's root directory
	scratch string // temporary directory for overlays and binaries
	main    string // the simulator's main package
	jobs    int    // number of bugs tried in parallel
	// shared is the binary with all switchable bugs. It is correct unless one is switched on.
	shared    string
	switched  map[string]bool // names of the bugs in shared
	baselines *baselines
	// limit bounds the CPU time spent on the seeds of one bug; 0 means no limit.
	limit time.Duration
	// shrinks is set if failing runs are shrunk. They are saved in keep, unless it is empty.
	shrinks bool
	keep    string
	// largeTests is set for Ember's own bugs, some of which tests catch only at their large sizes.
	largeTests bool
}

// moduleRoot returns the directory of the module that contains the working directory.
func moduleRoot() (string, error) {
	out, err := exec.Command("go", "env", "GOMOD").Output()
	path := string(bytes.TrimSpace(out))
	if err != nil || path == "" || path == os.DevNull {
		return "", fmt.Errorf("the working directory is not in a module (go env GOMOD): %q, %v", path, err)
	}
	return filepath.Dir(path), nil
}

// overlay writes the source file with the bug and an overlay file for it, and returns the overlay
// file's path.
func (r runner) overlay(b *bug) (string, error) {
	original := filepath.Join(r.root, filepath.FromSlash(b.file))
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	mutated, err := b.apply(string(source))
	if err != nil {
		return "", err
	}
	replacement := filepath.Join(r.scratch, b.name+".go")
	if err := os.WriteFile(replacement, []byte(mutated), 0o600); err != nil {
		return "", err
	}
	return r.writeOverlay(b.name, map[string]string{original: replacement})
}

// writeOverlay writes a file for "go build -overlay" and returns its path.
func (r runner) writeOverlay(name string, replace map[string]string) (string, error) {
	writeOverlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(r.scratch, name+".json")
	return path, os.WriteFile(path, writeOverlay, 0o600)
}

// build builds the shared binary, with every bug that can be switched on at run time.
func (r *runner) build(bugs []bug) error {
	s := switched{root: r.root, edits: map[string][]insertion{}, bugs: map[string]bool{}}
	for i := range bugs {
		if bugs[i].test != "" && len(bugs[i].saved) == 0 {
			continue
		}
		if _, err := s.plant(&bugs[i]); err != nil {
			return err
		}
	}
	replace, err := s.write(r.scratch)
	if err != nil {
		return err
	}
	overlay, err := r.writeOverlay("switched", replace)
	if err != nil {
		return err
	}
	r.switched = s.bugs
	r.shared, err = r.compile("switched", overlay)
	return err
}

// compileAll returns an error for each bug that does not compile.
func (r *runner) compileAll(bugs []bug) error {
	err := r.build(bugs)
	for i := range bugs {
		b := &bugs[i]
		if r.switched[b.name] {
			continue
		}
		overlay, failed := r.overlay(b)
		if failed != nil {
			return failed
		}
		if out, failed := r.command("go", "build", "-o", os.DevNull, "-overlay", overlay, "./"+path.Dir(b.file)).CombinedOutput(); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s does not compile: %w\n%s", b.name, failed, out))
		}
	}
	return err
}

// simulator returns a binary that contains the bug.
func (r runner) simulator(b *bug) (string, error) {
	if r.switched[b.name] {
		return r.shared, nil
	}
	overlay, err := r.overlay(b)
	if err != nil {
		return "", err
	}
	return r.compile(b.name, overlay)
}

// compile builds the simulator and returns the program's path.
func (r runner) compile(name, overlay string) (string, error) {
	program := filepath.Join(r.scratch, name)
	return program, r.compileTo(program, overlay)
}

func (r runner) compileTo(program, overlay string) error {
	args := []string{"build", "-pgo=off", "-overlay", overlay, "-o", program, r.main}
	if out, err := r.command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not build: %w\n%s", filepath.Base(program), err, out)
	}
	return nil
}

func (r runner) command(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	command.Dir = r.root
	return command
}
