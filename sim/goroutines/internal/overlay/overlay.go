// Package overlay patches the standard library of the user's Go toolchain, through go build
// -overlay, so that package kernel can schedule goroutines and answer their system calls.
//
// The directory _added has the files that the overlay adds, and the files whose names end in
// edits.go have the changes to existing files. No edit adds a line, so stack traces keep their line
// numbers. Any change makes the go command compile the whole standard library again, so logic
// belongs in package kernel.
//
// # Changing the patched library
//
// The overlay adds the files below _added to Go's standard library, and edits its text. After a
// change, rewrite the golden diff with each supported release, and read the difference:
//
//	go test ./sim/goroutines/internal/overlay -run Golden -rewrite
//
// For a new release of Go, add it to releases in overlay.go. The test then lists each edit that no
// longer matches. An edit can match and still be incomplete, so compare the new diff with the last
// one, and run the tests of sim/goroutines/... The nightly workflow tries that on the next release
// candidate.
package overlay

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// releases lists the Go releases that the edits were tested with. Others are refused, because an
// edit can match and still be incomplete.
var releases = []string{"go1.27"}

// useTested is the advice for a Go that the overlay does not fit.
const useTested = "choose a release that it was tested with:\n\texport GOTOOLCHAIN=go1.27.5"

// Supported returns an error, with advice, unless the overlay works for the given Go version,
// operating system and architecture.
func Supported(goVersion, system, architecture string) error {
	if system != "linux" || architecture != "amd64" && architecture != "arm64" {
		return fmt.Errorf("simulated goroutines need linux/amd64 or linux/arm64, not %s/%s. Run the test in a container:\n"+
			"\tdocker run --rm -v \"$PWD\":/src -w /src golang:1.27 go test ./...", system, architecture)
	}
	goVersion, _, _ = strings.Cut(goVersion, " ") // experiments follow
	if !slices.Contains(releases, version.Lang(goVersion)) {
		return fmt.Errorf("simulated goroutines need %s, not %s. Update Ember, or %s", strings.Join(releases, " or "), goVersion, useTested)
	}
	return nil
}

// A Toolchain is the go command of the working directory, with its overlay.
type Toolchain struct{ root, index, goFlags string }

// Own returns the toolchain that built the running program.
func Own() (*Toolchain, error) {
	env, err := ownEnvironment()
	if err != nil {
		return nil, err
	}
	return env.prepare()
}

// Prepare returns the toolchain, whichever built the running program.
func Prepare() (*Toolchain, error) {
	env, err := readEnvironment()
	if err != nil {
		return nil, err
	}
	if err := Supported(env.GOVERSION, env.GOOS, env.GOARCH); err != nil {
		return nil, err
	}
	return env.prepare()
}

// Command returns the command "go verb -overlay FILE args".
func (t *Toolchain) Command(verb string, args ...string) *exec.Cmd {
	args = t.withoutIntrinsics(args)
	command := exec.Command(filepath.Join(t.root, "bin", "go"), append([]string{verb, "-overlay", t.index, unixFlags}, args...)...)
	// With the default, the compiler would spend a quarter of its time collecting garbage.
	command.Env = append(os.Environ(), "GOROOT="+t.root, "GOTOOLCHAIN=local", "GOGC="+cmp.Or(os.Getenv("GOGC"), "400"))
	return command
}

// prepare writes the overlay to the user's cache directory.
func (env *environment) prepare() (*Toolchain, error) {
	root := env.GOROOT
	files, err := patch(os.DirFS(filepath.Join(root, "src")))
	if err != nil {
		return nil, fmt.Errorf("cannot patch the %s in %s:\n%w\nUpdate Ember, or %s", env.GOVERSION, root, err, useTested)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	cache = filepath.Join(cache, "ember-goroutines")
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return nil, err
	}
	// GOTOOLCHAIN downloads into the module cache, which the go command refuses to overlay.
	if strings.HasPrefix(root, env.GOMODCACHE+string(filepath.Separator)) {
		link := filepath.Join(cache, "goroot-"+digest(root))
		if err := os.Symlink(root, link); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		root = link
	}
	index, err := storeOverlay(cache, root, files)
	return &Toolchain{root, index, env.GOFLAGS}, err
}

// Root returns the GOROOT of the toolchain that built the running program.
func Root() (string, error) {
	env, err := ownEnvironment()
	return env.GOROOT, err
}

// An environment has values of go env.
type environment struct{ GOROOT, GOMODCACHE, GOVERSION, GOOS, GOARCH, GOFLAGS string }

func readEnvironment() (env environment, err error) {
	command := exec.Command("go", "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION", "GOOS", "GOARCH", "GOFLAGS")
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err == nil {
		err = json.Unmarshal(output, &env)
	}
	if err != nil {
		return env, fmt.Errorf("go env: %w", err)
	}
	return env, nil
}

func ownEnvironment() (environment, error) {
	env, err := readEnvironment()
	if err == nil && !strings.HasPrefix(runtime.Version(), env.GOVERSION) {
		err = fmt.Errorf("the test was built with %s, but the go command in PATH is %s", runtime.Version(), env.GOVERSION)
	}
	return env, err
}

// storeOverlay writes the files and their index, and returns the path of the index.
func storeOverlay(cache, root string, files map[string]string) (string, error) {
	index := struct{ Replace map[string]string }{map[string]string{}}
	// The flag of Command overrides one in GOFLAGS, with which a tool may have planted a bug.
	for flag := range strings.FieldsSeq(os.Getenv("GOFLAGS")) {
		if path, found := strings.CutPrefix(flag, "-overlay="); found && path != "" {
			text, err := os.ReadFile(path)
			if err != nil {
				return "", err
			}
			if err := json.Unmarshal(text, &index); err != nil {
				return "", fmt.Errorf("%s: %w", path, err)
			}
		}
	}
	for name, text := range files {
		path, err := store(cache, text)
		if err != nil {
			return "", err
		}
		index.Replace[filepath.Join(root, "src", name)] = path
	}
	text, err := json.Marshal(index)
	if err != nil {
		return "", err
	}
	return store(cache, string(text))
}

// store writes a file that is named after its content. Several processes may do so at once.
func store(directory, text string) (string, error) {
	path := filepath.Join(directory, digest(text))
	if stored, err := os.ReadFile(path); err == nil && string(stored) == text {
		return path, nil
	}
	temporary := fmt.Sprint(path, ".", os.Getpid())
	if err := os.WriteFile(temporary, []byte(text), 0o644); err != nil {
		return "", err
	}
	return path, os.Rename(temporary, path)
}

func digest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }
