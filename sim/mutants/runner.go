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
	"sync"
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
	replace := map[string]string{}
	for i, change := range r.replacements(b) {
		original := filepath.Join(r.root, filepath.FromSlash(change.file))
		source, err := os.ReadFile(original)
		if err != nil {
			return "", err
		}
		mutated, err := change.apply(string(source))
		if err != nil {
			return "", err
		}
		replace[original] = filepath.Join(r.scratch, fmt.Sprintf("%s-%d.go", b.name, i))
		if err := os.WriteFile(replace[original], []byte(mutated), 0o600); err != nil {
			return "", err
		}
	}
	return r.writeOverlay(b.name, replace)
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
	overlay, err := r.switchedOverlay(bugs)
	if err != nil {
		return err
	}
	r.shared, err = r.compile("switched", overlay)
	return err
}

// switchedOverlay writes the sources of the shared binary, and returns the overlay file's path.
func (r *runner) switchedOverlay(bugs []bug) (string, error) {
	s := switched{root: r.root, edits: map[string][]insertion{}, bugs: map[string]bool{}}
	for i := range bugs {
		if bugs[i].test != "" && len(bugs[i].saved) == 0 {
			continue
		}
		for _, change := range r.replacements(&bugs[i]) {
			planted, err := s.plant(change)
			if err != nil {
				return "", err
			}
			if !planted {
				break
			}
		}
	}
	replace, err := s.write(r.scratch)
	if err != nil {
		return "", err
	}
	r.switched = s.bugs
	return r.writeOverlay("switched", replace)
}

// compileAll returns an error for each bug that does not compile.
func (r *runner) compileAll(bugs []bug) error {
	err := r.build(bugs)
	var mutex sync.Mutex
	r.inParallel(bugs, func(b *bug) {
		if r.switched[b.name] {
			return
		}
		failed := r.compilePackage(b)
		mutex.Lock()
		defer mutex.Unlock()
		err = errors.Join(err, failed)
	})
	return err
}

// compilePackage compiles only the package with the bug. Nothing runs it, so it is not optimized.
func (r runner) compilePackage(b *bug) error {
	overlay, err := r.overlay(b)
	if err != nil {
		return err
	}
	build := r.command("go", "build", "-gcflags=-N -l -dwarf=false", "-o", os.DevNull, "-overlay", overlay, "./"+path.Dir(b.file))
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not compile: %w\n%s", b.name, err, out)
	}
	return nil
}

// inParallel calls work for each bug, with up to r.jobs calls at a time.
func (r runner) inParallel(bugs []bug, work func(*bug)) {
	var workers sync.WaitGroup
	queue := make(chan *bug)
	for range r.jobs {
		workers.Go(func() {
			for b := range queue {
				work(b)
			}
		})
	}
	for i := range bugs {
		queue <- &bugs[i]
	}
	close(queue)
	workers.Wait()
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
