package server

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// Ember is the kind of server that this repository builds. The other kinds are "redis" and
// "valkey".
const Ember = "ember"

// binaries maps the other kinds to their executables.
var binaries = map[string]string{"redis": "redis-server", "valkey": "valkey-server"}

// Installed returns the kinds of server that can be compared on this machine: the first is the
// baseline.
func Installed() []string {
	kinds := []string{"redis"}
	if _, err := exec.LookPath(binaries["valkey"]); err == nil {
		kinds = append(kinds, "valkey")
	}
	return append(kinds, Ember)
}

// Fleet starts servers and can stop all of them.
type Fleet struct {
	directory string
	ember     string // a binary; built from ./cmd/embernode when first needed, if empty
	flags     []string
	log       io.Writer
	servers   []*Server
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

// launch starts a server of a kind.
func (f *Fleet) launch(ctx context.Context, kind string, settings []string) (*Server, error) {
	binary, arguments, err := f.commandLine(ctx, kind, settings)
	if err != nil {
		return nil, err
	}
	number := len(f.servers)
	s, err := start(kind, binary, arguments, filepath.Join(f.directory, strconv.Itoa(number)))
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", kind, err)
	}
	f.servers = append(f.servers, s)
	fmt.Fprintf(f.log, "%s: process %d, port %d\n", kind, s.process.id, s.Port)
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
func (f *Fleet) Stop() { StopAll(f.servers) }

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
	name, known := binaries[kind]
	if !known {
		return "", nil, fmt.Errorf("unknown server %q: redis, valkey or ember", kind)
	}
	binary, err = exec.LookPath(name)
	return binary, append([]string{"--cluster-enabled", "yes", "--save", "", "--daemonize", "no"}, settings...), err
}

func (f *Fleet) emberBinary(ctx context.Context) (string, error) {
	if f.ember == "" {
		binary := filepath.Join(f.directory, "embernode")
		if output, err := exec.CommandContext(ctx, "go", "build", "-o", binary, "./cmd/embernode").CombinedOutput(); err != nil {
			return "", fmt.Errorf("build embernode (run this from the root of the repository, or name a binary with --ember): %w\n%s",
				err, output)
		}
		f.ember = binary
	}
	return filepath.Abs(f.ember)
}
