//go:build !wasm

package simcommand

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/view"
)

//go:embed worker.js
var worker []byte

// hostCommands are the commands that need sockets, processes or the go command.
type hostCommands struct {
	Serve   serveCommand   `cmd:"" help:"Serve a page that runs the simulator live in the browser."`
	Diverge divergeCommand `cmd:"" group:"debug" help:"Find the first event at which two runs of a seed differ, in one program or in two."`
}

// settings returns the Settings fields of these commands.
func (c *hostCommands) settings() []*Settings { return []*Settings{&c.Diverge.Settings} }

// serveCommand serves the live page.
type serveCommand struct {
	Address string `help:"Address to listen on." name:"addr" default:"127.0.0.1:8080"`
}

// Run executes the command.
func (c *serveCommand) Run(s *Session) error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	listener, err := net.Listen("tcp", c.Address)
	if err != nil {
		return err
	}
	defer listener.Close()
	fmt.Fprintln(s.Err, "Building the simulator for the browser. The first build can take two minutes; later ones use Go's cache.")
	stopCounting := s.countSeconds("building")
	handler, err := s.simulator.LivePage(interrupted)
	stopCounting()
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(interrupted, func() { _ = server.Close() })
	fmt.Fprintf(s.Out, "http://%s\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// LivePage compiles this program to WebAssembly with the go command, and returns a handler that
// serves it together with the live page.
func (s *Simulator) LivePage(ctx context.Context) (http.Handler, error) {
	simulator, err := s.buildLive(ctx)
	if err != nil {
		return nil, err
	}
	support, err := wasmSupport(ctx)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	if err := view.WriteLivePage(&page, view.Meta{Title: s.Subject + ", live", Space: s.Space}); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for _, file := range []struct {
		path, kind string
		content    []byte
	}{
		{"/{$}", "text/html; charset=utf-8", page.Bytes()},
		{"/worker.js", "text/javascript", worker},
		{"/wasm_exec.js", "text/javascript", support},
		{"/live.wasm", "application/wasm", simulator},
	} {
		mux.HandleFunc("GET "+file.path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", file.kind)
			w.Header().Set("Cache-Control", "no-store")
			_, _ = w.Write(file.content) // fails only if the browser has gone
		})
	}
	return mux, nil
}

// buildLive compiles the program to WebAssembly.
func (s *Simulator) buildLive(ctx context.Context) ([]byte, error) {
	directory, err := os.MkdirTemp("", s.Name)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(directory)
	file := filepath.Join(directory, "live.wasm")
	source, pkg := s.source(ctx)
	command := exec.CommandContext(ctx, "go", "build", "-pgo=off", "-o", file, pkg)
	command.Dir = source
	command.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	if output, err := command.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building %s for the browser needs the go command and the program's source: %w\n%s", s.Name, err, output)
	}
	return os.ReadFile(file)
}

// source returns the directory in which to build this program, and its main package. The directory
// is the one that the program was compiled in or, for a program from "go install", its module in
// the module cache. Empty means the working directory.
func (s *Simulator) source(ctx context.Context) (directory, pkg string) {
	if directory, ok := mainDirectory(); ok {
		return directory, "."
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "", cmp.Or(s.Package, ".")
	}
	if s.Package == "" && info.Path == "command-line-arguments" {
		return "", "."
	}
	pkg = cmp.Or(s.Package, info.Path)
	if info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "", pkg
	}
	output, err := exec.CommandContext(ctx, "go", "mod", "download", "-json", info.Main.Path+"@"+info.Main.Version).Output()
	var module struct{ Dir string }
	if err != nil || json.Unmarshal(output, &module) != nil {
		return "", pkg
	}
	return module.Dir, pkg
}

// mainDirectory returns the source directory of main.main, if it exists on this machine.
func mainDirectory() (string, bool) {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if frame.Function != "main.main" || !filepath.IsAbs(frame.File) {
			continue
		}
		_, err := os.Stat(frame.File)
		return filepath.Dir(frame.File), err == nil
	}
	return "", false
}

// wasmSupport returns the wasm_exec.js of the installed Go release.
func wasmSupport(ctx context.Context) ([]byte, error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOROOT: %w", err)
	}
	return os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
}

// countSeconds shows a spinner and the time that has passed, until the returned function is called.
func (s *Session) countSeconds(description string) (stop func()) {
	bar, began := s.NewBar(description, 0), time.Now()
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer bar.Finish()
		for second := time.Tick(time.Second); ; {
			select {
			case <-second:
				bar.Describe(fmt.Sprintf("%s for %v", description, time.Since(began).Round(time.Second)))
			case <-stopping:
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}
