package goroutines

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
	"github.com/ember-cluster/ember/sim/search"
)

// On macOS, Main builds the patched tests for Linux and runs them in a container. They are linked
// statically, so the container's image is empty. It has no go command, and therefore asks Main for
// the programs of its hosts, through files in a directory that both see.
const (
	emptyImage = "localhost/ember-goroutines-empty"
	// A request has the name of a package. Main answers with the program or with an error.
	requestSuffix, errorSuffix = ".request", ".error"
	pollInterval               = 50 * time.Millisecond
)

// findEngine returns the command that runs containers, or "" if the tests run without one.
var findEngine = sync.OnceValues(func() (string, error) {
	engines := []string{"docker", "podman"}
	switch chosen := os.Getenv(engineVariable); {
	case chosen == "off":
		return "", nil
	case chosen != "":
		engines = []string{chosen}
	case runtime.GOOS != "darwin":
		return "", nil
	}
	var failures error
	for _, engine := range engines {
		err := callEngine(exec.Command(engine, "info"))
		if err == nil {
			return engine, nil
		}
		failures = errors.Join(failures, err)
	}
	return "", fmt.Errorf("simulated goroutines need Linux, and no engine for containers answers. Start Docker or Podman.\n%w", failures)
})

func callEngine(command *exec.Cmd) error {
	var complaint bytes.Buffer
	command.Stderr = &complaint
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w %s", strings.Join(command.Args, " "), err, bytes.TrimSpace(complaint.Bytes()))
	}
	return nil
}

// crossCompile makes the go commands that this program starts build for the container.
func crossCompile(coverage []string) error {
	if slices.Contains(buildFlags(), "-race=true") {
		return errors.New("the race detector needs cgo, so it does not work in the container")
	}
	return errors.Join(os.Setenv("GOOS", "linux"), os.Setenv("CGO_ENABLED", "0"), os.Setenv(coverVariable, strings.Join(coverage, " ")))
}

// runInContainer runs the patched test binary with the arguments of this one, and with the given
// variables and those that configure simulations.
func runInContainer(engine, binary string, environment []string) error {
	if err := importEmptyImage(engine); err != nil {
		return err
	}
	programs := binary + programsSuffix
	root := filepath.Join(filepath.Dir(binary), "goroot")
	if err := copyZones(root); err != nil {
		return err
	}
	shared := sharedDirectories(binary)
	if saved := search.Save.FromEnvironment(); filepath.IsAbs(saved) && !slices.Contains(shared, saved) {
		if err := os.MkdirAll(saved, 0o755); err != nil {
			return err
		}
		shared = append(shared, saved)
	}
	args := []string{
		"run", "--rm", "--init", "--pull=never", "--network=none", "--tmpfs=/tmp:exec,mode=1777", "--workdir=" + packageDirectory,
	}
	if strings.Contains(filepath.Base(engine), "podman") {
		args = append(args, "--userns=keep-id")
	}
	args = append(args, fmt.Sprintf("--user=%d:%d", os.Getuid(), os.Getgid()))
	for _, directory := range shared {
		args = append(args, "--volume="+directory+":"+directory)
	}
	for _, variable := range append(portableEnvironment(), append(environment, "GOROOT="+root, containedVariable+"=1")...) {
		args = append(args, "--env="+variable)
	}
	tests := exec.Command(engine, append(append(args, emptyImage, binary), os.Args[1:]...)...)
	tests.Stdout, tests.Stderr = os.Stdout, os.Stderr
	if err := tests.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- tests.Wait() }()
	for poll := time.Tick(pollInterval); ; {
		select {
		case err := <-ended:
			return err
		case <-poll:
			if err := answerRequests(programs); err != nil {
				return errors.Join(err, tests.Process.Signal(os.Interrupt))
			}
		}
	}
}

func importEmptyImage(engine string) error {
	if callEngine(exec.Command(engine, "image", "inspect", emptyImage)) == nil {
		return nil
	}
	const emptyArchive = 1024 // bytes of zeros, in the format tar
	command := exec.Command(engine, "import", "-", emptyImage)
	command.Stdin = bytes.NewReader(make([]byte, emptyArchive))
	return callEngine(command)
}

// copyZones gives the container the toolchain's time zones. An engine on macOS can mount only some
// directories, and GOROOT is seldom among them.
func copyZones(root string) error {
	toolchain, err := overlay.Root()
	if err != nil {
		return err
	}
	zones := filepath.Join("lib", "time")
	return errors.Join(os.RemoveAll(root), os.CopyFS(filepath.Join(root, zones), os.DirFS(filepath.Join(toolchain, zones))))
}

// sharedDirectories returns the directories that the container sees, under the same paths.
func sharedDirectories(binary string) []string {
	source := moduleRoot(packageDirectory)
	if source == filepath.Dir(source) {
		source = packageDirectory
	}
	directories := []string{source, filepath.Dir(binary), coverageDirectory()}
	for _, flag := range []string{"-test.testlogfile", "-test.coverprofile"} {
		if path := flagValue(startArguments, flag); filepath.IsAbs(path) {
			directories = append(directories, filepath.Dir(path))
		}
	}
	slices.Sort(directories)
	return slices.DeleteFunc(slices.Compact(directories), func(directory string) bool { return directory == "" })
}

// portableEnvironment returns the names of the variables that the engine passes on: all except
// those that describe this machine. Without a value on the command line, a secret stays out of the
// list of processes.
func portableEnvironment() (names []string) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if name != "" && !slices.Contains([]string{"PATH", "HOME", "TMPDIR", "GOROOT", "GOTMPDIR", scratchVariable}, name) {
			names = append(names, name)
		}
	}
	return names
}

// answerRequests builds the programs that the container has asked for.
func answerRequests(programs string) error {
	entries, _ := os.ReadDir(programs) // it is missing until the first request
	for _, entry := range entries {
		request := filepath.Join(programs, entry.Name())
		path, isRequest := strings.CutSuffix(request, requestSuffix)
		if !isRequest {
			continue
		}
		pkg, err := os.ReadFile(request)
		if err := errors.Join(err, os.Remove(request)); err != nil {
			return err
		}
		if failure := buildProgram(string(pkg), path); failure != nil {
			if err := publish(path+errorSuffix, failure.Error()); err != nil {
				return err
			}
		}
	}
	return nil
}

// requestProgram is buildProgram in a container.
func requestProgram(pkg, path string) error {
	if err := publish(path+requestSuffix, pkg); err != nil {
		return err
	}
	for {
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		if text, err := os.ReadFile(path + errorSuffix); err == nil {
			return errors.New(string(text))
		}
		time.Sleep(pollInterval) //nolint:forbidigo // an engine on macOS passes on no notification
	}
}

// publish writes a file that appears with all of its content.
func publish(path, text string) error {
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
