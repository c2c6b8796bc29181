package server

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Ember is the kind of server that this repository builds. The other kinds are "redis" and
// "valkey".
const Ember = "ember"

// binaries maps the other kinds to their executables.
var binaries = map[string]string{"redis": "redis-server", "valkey": "valkey-server"}

// Installed returns the kinds of server that can be compared on this machine: the first is the
// baseline.
func Installed() []string {
	var kinds []string
	for _, kind := range []string{"redis", "valkey"} {
		if _, err := findBinary(kind); err == nil {
			kinds = append(kinds, kind)
		}
	}
	return append(kinds, Ember)
}

// findBinary returns the first executable of a kind in the PATH. It skips the redis-server that
// Valkey installs, which is a link to valkey-server.
func findBinary(kind string) (string, error) {
	name, known := binaries[kind]
	if !known {
		return "", fmt.Errorf("unknown server %q: redis, valkey or ember", kind)
	}
	for _, directory := range filepath.SplitList(os.Getenv("PATH")) {
		binary, err := exec.LookPath(filepath.Join(directory, name))
		if err != nil || !filepath.IsAbs(binary) {
			continue
		}
		if target, _ := filepath.EvalSymlinks(binary); kind == "valkey" || !strings.HasPrefix(filepath.Base(target), "valkey") {
			return binary, nil
		}
	}
	return "", fmt.Errorf("%s: %w", name, exec.ErrNotFound)
}

// Fleet starts servers and can stop all of them.
type Fleet struct {
	directory string
	ember     string // a binary; built from ./cmd/embernode when first needed, if empty
	flags     []string
	log       io.Writer
	servers   []*Server
	releases  []func() // of the reserved ports
	link      link
}

// NewFleet returns a fleet whose servers work under directory. Ember servers run the binary ember
// with emberFlags; if ember is empty, the fleet builds ./cmd/embernode. Progress is written to log.
func NewFleet(directory, ember string, emberFlags []string, log io.Writer) *Fleet {
	return &Fleet{directory: directory, ember: ember, flags: emberFlags, log: log}
}

// Start starts a server and waits until it serves all slots. Persistence is off unless settings
// enable it.
func (f *Fleet) Start(ctx context.Context, kind string, settings ...string) (*Server, error) {
	s, err := f.launch(ctx, kind, settings)
	if err != nil {
		return nil, err
	}
	if err := s.serve(ctx); err != nil {
		return nil, s.Explain(err)
	}
	return s, nil
}

// StartSingle is like Start, but the server is not in cluster mode.
func (f *Fleet) StartSingle(ctx context.Context, kind string, settings ...string) (*Server, error) {
	mode := []string{"--cluster-enabled", "no"}
	if kind == Ember {
		mode = []string{"--standalone"}
	}
	s, err := f.launch(ctx, kind, append(mode, settings...))
	if err != nil {
		return nil, err
	}
	if err := s.await(ctx, "accepted a write", startLimit, func() bool {
		_, err := s.Call(ctx, "DEL", "probe")
		return err == nil
	}); err != nil {
		return nil, s.Explain(err)
	}
	info, err := s.Call(ctx, "INFO", "server")
	s.Version = versionOf(info)
	return s, err
}

// launch starts a server of a kind.
func (f *Fleet) launch(ctx context.Context, kind string, settings []string) (*Server, error) {
	binary, arguments, err := f.commandLine(ctx, kind, settings)
	if err != nil {
		return nil, err
	}
	return f.run(kind, binary, arguments)
}

// run starts a process, which Stop will stop.
func (f *Fleet) run(kind, binary string, arguments []string) (*Server, error) {
	number := len(f.servers)
	s, err := f.start(kind, binary, arguments, filepath.Join(f.directory, strconv.Itoa(number)))
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", kind, err)
	}
	f.servers = append(f.servers, s)
	fmt.Fprintf(f.log, "%s: process %d, port %d, %s\n", kind, s.process.id, s.Port, binary)
	return s, nil
}

// StartAll starts one server of each kind, as Start does, and fills it.
func (f *Fleet) StartAll(ctx context.Context, kinds []string, filling Filling, settings ...string) ([]*Server, error) {
	var servers []*Server
	for _, kind := range kinds {
		s, err := f.Start(ctx, kind, settings...)
		if err != nil {
			return nil, err
		}
		if err := s.Fill(ctx, filling); err != nil {
			return nil, err
		}
		servers = append(servers, s)
	}
	return servers, nil
}

// Stop stops every server that the fleet started.
func (f *Fleet) Stop() {
	StopAll(f.servers)
	f.link.close()
	for _, release := range f.releases {
		release()
	}
}

// StopAll stops some servers.
func StopAll(servers []*Server) {
	for _, s := range servers {
		s.Stop()
	}
}

// commandLine returns the binary and arguments for a kind of server. start adds the port and
// directory.
func (f *Fleet) commandLine(ctx context.Context, kind string, settings []string) (binary string, arguments []string, err error) {
	if len(settings) == 0 {
		settings = []string{"--appendonly", "no"}
	}
	if kind == Ember {
		binary, err = f.emberBinary(ctx)
		return binary, slices.Concat(settings, f.flags), err
	}
	binary, err = findBinary(kind)
	return binary, append([]string{"--cluster-enabled", "yes", "--save", "", "--daemonize", "no"}, settings...), err
}

func (f *Fleet) emberBinary(ctx context.Context) (string, error) {
	if f.ember == "" {
		binary, err := f.build(ctx, "cmd/embernode")
		if err != nil {
			return "", err
		}
		f.ember = binary
	}
	return filepath.Abs(f.ember)
}

// build builds a command of this module, and returns the binary.
func (f *Fleet) build(ctx context.Context, directory string) (string, error) {
	binary := filepath.Join(f.directory, filepath.Base(directory))
	command := exec.CommandContext(ctx, "go", "build", "-o", binary, "github.com/ember-cluster/ember/"+directory)
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s (run this inside the repository): %w\n%s", directory, err, output)
	}
	return filepath.Abs(binary)
}
