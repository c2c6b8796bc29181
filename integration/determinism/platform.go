package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// platform is an environment in which the program runs.
type platform struct {
	name        string
	environment []string // added to this process's environment
	// command returns the command line of a run that may write to the given host directory.
	command func(directory string, arguments []string) []string
	// insideDirectory is the program's name for that directory, if it differs.
	insideDirectory string
}

// platformSet lists the platforms that a program was built for.
type platformSet struct {
	all     []platform
	skipped []string // platforms that this machine cannot run, with the reason
}

// build compiles the main package in the directory program for every platform into directory.
func build(ctx context.Context, program, directory string) (*platformSet, error) {
	native, err := compile(ctx, program, directory, runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return nil, err
	}
	result := &platformSet{all: []platform{
		{name: "native", command: binary(native)},
		{name: "native, 1 CPU", command: binary(native),
			environment: []string{"GOMAXPROCS=1", "GOGC=10", "TZ=Pacific/Kiritimati"}},
	}}
	narrow, err := narrowPlatform(ctx, program, directory)
	if err != nil {
		return nil, err
	}
	if narrow != nil {
		result.all = append(result.all, *narrow)
	} else {
		result.skipped = append(result.skipped, "32 bits: this machine can run neither 386 programs nor qemu-arm")
	}
	module, err := compile(ctx, program, directory, "wasip1", "wasm")
	if err != nil {
		return nil, err
	}
	if err := checkUnchanged(ctx, program, native); err != nil {
		return nil, err
	}
	wasm, err := wasmPlatforms(ctx, module, directory)
	if err != nil {
		return nil, err
	}
	result.all = append(result.all, wasm...)
	return result, nil
}

// compile builds one binary. It disables cgo, so that the host's C library plays no part, and
// profile-guided optimization, which would recompile the standard library.
func compile(ctx context.Context, program, directory, system, architecture string) (string, error) {
	output := filepath.Join(directory, "program-"+system+"-"+architecture)
	command := exec.CommandContext(ctx, "go", "build", "-C", program, "-pgo=off", "-o", output)
	if architecture == "wasm" {
		// The module is compiled twice and runs briefly, so inlining would cost more than it saves.
		command.Args = append(command.Args, "-gcflags=all=-l")
	}
	command.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+architecture, "CGO_ENABLED=0")
	if text, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s for %s/%s: %w\n%s", program, system, architecture, err, text)
	}
	return output, nil
}

// checkUnchanged builds the native binary again and compares the two. If the source was edited
// between the builds, the binaries would differ and the comparison would blame the platforms.
func checkUnchanged(ctx context.Context, program, native string) error {
	directory := filepath.Join(filepath.Dir(native), "again")
	again, err := compile(ctx, program, directory, runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return err
	}
	first, err := os.ReadFile(native)
	if err != nil {
		return err
	}
	second, err := os.ReadFile(again)
	if err != nil {
		return err
	}
	if !bytes.Equal(first, second) {
		return fmt.Errorf("the sources of %s changed during the build: try again", program)
	}
	return nil
}

// narrowPlatform builds the program for a platform with a 32-bit int: 386 if the kernel runs it,
// and otherwise arm under an emulator. It returns nil if neither is available.
func narrowPlatform(ctx context.Context, program, directory string) (*platform, error) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		return nil, nil
	}
	file, err := compile(ctx, program, directory, "linux", "386")
	if err != nil {
		return nil, err
	}
	if runs(file) {
		return &platform{name: "386", command: binary(file)}, nil
	}
	emulator, err := exec.LookPath("qemu-arm")
	if err != nil {
		return nil, nil
	}
	if file, err = compile(ctx, program, directory, "linux", "arm"); err != nil {
		return nil, err
	}
	return &platform{name: "arm", command: func(_ string, arguments []string) []string {
		return append([]string{emulator, file}, arguments...)
	}}, nil
}

// runs reports whether the kernel can execute a binary. Many kernels no longer run 32-bit programs.
func runs(file string) bool {
	command := exec.Command(file)
	if command.Start() != nil {
		return false
	}
	_ = command.Process.Kill()
	_ = command.Wait()
	return true
}

// binary returns the command function for a native binary.
func binary(file string) func(string, []string) []string {
	return func(_ string, arguments []string) []string { return append([]string{file}, arguments...) }
}

// run executes the program. The function arguments receives the program's name for directory.
func (p platform) run(ctx context.Context, arguments func(inside string) []string, directory string) (stdout []byte, err error) {
	inside := directory
	if p.insideDirectory != "" {
		inside = p.insideDirectory
	}
	line := p.command(directory, arguments(inside))
	command := exec.CommandContext(ctx, line[0], line[1:]...)
	command.Env = append(os.Environ(), p.environment...)
	command.WaitDelay = time.Second
	var stderr bytes.Buffer
	command.Stderr = &stderr
	stdout, err = command.Output()
	if err != nil && ctx.Err() != nil {
		err = errors.Join(ctx.Err(), err)
	}
	return stdout, withStderr(err, stderr.String())
}

// withStderr appends the end of a failed run's standard error to err.
func withStderr(err error, stderr string) error {
	const limit = 2000
	stderr = strings.TrimSpace(stderr)
	if err == nil || stderr == "" {
		return err
	}
	if len(stderr) > limit {
		stderr = "…" + stderr[len(stderr)-limit:]
	}
	return fmt.Errorf("%w: %s", err, stderr)
}
