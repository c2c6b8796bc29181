package server

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/internal/testing/freeport"
)

// Server is a running process under test.
type Server struct {
	Kind     string // as given to Fleet.Start
	Version  string // as reported by INFO
	Port     int    // the client port on 127.0.0.1
	TLSPort  int    // 0 if clients have no TLS
	Password string // of the default user, if it has one

	host     string // at which other servers reach it
	process  process
	profiles int // the pprof port, or 0
	command  *exec.Cmd
	output   *bytes.Buffer // read only after the process has ended
	ended    chan struct{} // closed when the process has ended
}

func (f *Fleet) start(kind, binary string, arguments []string, directory string) (*Server, error) {
	if err := os.Mkdir(directory, 0o777); err != nil {
		return nil, err
	}
	port, err := f.freePort()
	if err != nil {
		return nil, err
	}
	s := &Server{Kind: kind, Port: port, host: nearHost, output: &bytes.Buffer{}, ended: make(chan struct{})}
	own := []string{"--port", strconv.Itoa(port), "--bind", nearHost, "--dir", directory}
	if slices.Contains(arguments, farHost) {
		s.host = farHost
		if err := f.link.attach(port); err != nil {
			return nil, err
		}
	}
	if kind == Ember {
		if s.profiles, err = f.freePort(); err != nil {
			return nil, err
		}
		own = append(own, "--pprof", address(s.profiles))
	}
	if i := slices.Index(arguments, "--requirepass"); i >= 0 {
		s.Password = arguments[i+1]
	}
	if i := slices.Index(arguments, anyPort); i > 0 && arguments[i-1] == "--tls-port" {
		if s.TLSPort, err = f.freePort(); err != nil {
			return nil, err
		}
		arguments = slices.Replace(slices.Clone(arguments), i, i+1, strconv.Itoa(s.TLSPort))
		// With tls-cluster, Redis would derive it from the TLS port.
		own = append(own, "--cluster-port", strconv.Itoa(port+freeport.BusOffset))
	}
	s.command = exec.Command(binary, append(own, arguments...)...)
	s.command.Dir = directory
	return s, s.launch()
}

// launch starts the process.
func (s *Server) launch() error {
	s.command.Stdout, s.command.Stderr = s.output, s.output
	if err := s.command.Start(); err != nil {
		return err
	}
	s.process = process{id: s.command.Process.Pid}
	command, ended := s.command, s.ended
	go func() {
		// Callers report an unexpected exit. After Stop, the exit status does not matter.
		_ = command.Wait()
		close(ended)
	}()
	return nil
}

// Restart restarts the server from its directory. It returns the time from the start until all keys
// were loaded.
func (s *Server) Restart(ctx context.Context, keys int) (time.Duration, error) {
	s.Stop()
	again := exec.Command(s.command.Path, s.command.Args[1:]...)
	again.Dir = s.command.Dir
	s.command, s.output, s.ended = again, &bytes.Buffer{}, make(chan struct{})
	began := time.Now()
	if err := s.launch(); err != nil {
		return 0, err
	}
	var size string
	err := s.await(ctx, "reloaded its keys", loadLimit, func() bool {
		var err error
		size, err = s.Call(ctx, "DBSIZE")
		return err == nil // DBSIZE fails during loading
	})
	if err == nil && size != strconv.Itoa(keys) {
		err = fmt.Errorf("%s keys after a restart, want %d", size, keys)
	}
	return time.Since(began), err
}

// Call sends one command on a connection of its own, and returns the reply as text.
func (s *Server) Call(ctx context.Context, arguments ...string) (string, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.call(arguments...)
}

// address returns the loopback address for a port.
func address(port int) string { return net.JoinHostPort(nearHost, strconv.Itoa(port)) }

// freePort returns a free port whose bus port is free too. It stays reserved until the fleet stops.
func (f *Fleet) freePort() (int, error) {
	ports, release, err := freeport.Reserve(1)
	if err != nil {
		return 0, err
	}
	f.releases = append(f.releases, release)
	return ports[0], nil
}

const (
	startLimit = time.Minute
	loadLimit  = 5 * time.Minute
	stopLimit  = 20 * time.Second // a server may have much to write
	pollPeriod = 5 * time.Millisecond
)

// await polls ready until it returns true, the server exits, or limit has passed.
func (s *Server) await(ctx context.Context, what string, limit time.Duration, ready func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	poll := time.NewTicker(pollPeriod)
	defer poll.Stop()
	for !ready() {
		select {
		case <-poll.C:
		case <-s.ended:
			return fmt.Errorf("%s ended before it %s", s.Kind, what)
		case <-ctx.Done():
			return fmt.Errorf("%s never %s: %w", s.Kind, what, ctx.Err())
		}
	}
	return nil
}

// awaitListening waits until the server accepts a connection.
func (s *Server) awaitListening(ctx context.Context) (c *client, err error) {
	err = s.await(ctx, "listened", startLimit, func() bool {
		var err error
		c, err = s.dial(ctx)
		return err == nil
	})
	return c, err
}

// serve makes the server a cluster of one node and asks for its version.
func (s *Server) serve(ctx context.Context) error {
	c, err := s.awaitListening(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383"); err != nil {
		return err
	}
	if err := s.await(ctx, "served its slots", startLimit, func() bool {
		info, err := c.call("CLUSTER", "INFO")
		return err == nil && strings.Contains(info, "cluster_state:ok")
	}); err != nil {
		return err
	}
	info, err := c.call("INFO", "server")
	s.Version = versionOf(info)
	return err
}

// versionOf extracts the version from INFO server. Valkey and Ember also report a compatible Redis
// version, so their own fields take precedence.
func versionOf(info string) string {
	for _, field := range []string{"valkey_version:", "ember_version:", "redis_version:"} {
		for line := range strings.Lines(info) {
			if version, ok := strings.CutPrefix(line, field); ok {
				return strings.TrimSpace(version)
			}
		}
	}
	return "unknown"
}

// ProcessorTime returns the user and system CPU time of the server and its finished children.
func (s *Server) ProcessorTime() (time.Duration, error) { return s.process.processorTime() }

// AllBytes returns the memory of the server and its children, counting shared pages once.
func (s *Server) AllBytes() (int64, error) { return s.process.allBytes() }

// ResidentBytes returns the server's resident set size.
func (s *Server) ResidentBytes() (int64, error) { return s.process.residentBytes() }

// Explain stops the server and adds the end of its output to err.
func (s *Server) Explain(err error) error {
	s.Stop()
	const limit = 2000
	text := strings.TrimSpace(s.output.String())
	if len(text) > limit {
		text = "…" + text[len(text)-limit:]
	}
	return fmt.Errorf("%s: %w\n%s", s.Kind, err, text)
}

// Stop terminates the process, if it is still running, and waits for it.
func (s *Server) Stop() {
	_ = s.command.Process.Signal(syscall.SIGTERM) // fails if it has ended already
	select {
	case <-s.ended:
		return
	case <-time.After(stopLimit):
	}
	_ = s.command.Process.Kill()
	<-s.ended
}

// kill sends SIGKILL and waits for the process.
func (s *Server) kill() {
	_ = s.command.Process.Kill() // fails if it has ended already
	<-s.ended
}
