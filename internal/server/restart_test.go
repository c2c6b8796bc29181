package server

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// A restart with a new boot number is not reported as a stop, because a service manager that sees
// STOPPING=1 kills the process unless it exits.
func TestRestartIsNotReportedAsStop(t *testing.T) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var s *Server
	var stages []string
	hooks := Hooks{
		Listening: func(Status) {
			if stages = append(stages, "listening"); len(stages) == 1 {
				s.loop.execute(&core.Effect{Kind: core.Stop, Err: core.ErrBootReused})
			} else {
				stop()
			}
		},
		Stopped: func() { stages = append(stages, "stopped") },
	}
	c := parse(t, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir())
	s, err := Open(c, Options{Log: slog.New(slog.DiscardHandler), Hooks: hooks})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if want := []string{"listening", "listening", "stopped"}; !slices.Equal(stages, want) {
		t.Errorf("the stages are %v, want %v", stages, want)
	}
}

// A node may ask for any number of restarts, and keeps the ports that it was given by chance.
func TestNodeRestartsOnItsPorts(t *testing.T) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var boots []Status
	inspector := &Inspector{}
	hooks := Hooks{Listening: func(status Status) {
		if boots = append(boots, status); len(boots) < 3 {
			inspector.running.Load().server.loop.restart()
		} else {
			stop()
		}
	}}
	c := parse(t, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir())
	s, err := Open(c, Options{Log: slog.New(slog.DiscardHandler), Hooks: hooks, Inspector: inspector})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if len(boots) != 3 || boots[2] != boots[0] {
		t.Errorf("the boots are %+v", boots)
	}
}

func TestSharedValuesCanBeDroppedAfterARestart(t *testing.T) {
	serving := make(chan Status, 2)
	hooks := Hooks{Serving: func(status Status) { serving <- status }}
	c := parse(t, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir(), "--standalone",
		"--requirepass", "own", "--maxmemory-samples", "7")
	s, err := Open(c, Options{Log: slog.New(slog.DiscardHandler), Hooks: hooks})
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-stopped })

	client := servertest.Dial(t, (<-serving).ClientAddr.String())
	client.Expect("OK", "AUTH", "own")
	client.Expect("OK", "CLUSTER", "SHARED", "ADD", "requirepass", "maxmemory-samples")
	client.Expect("OK", "CONFIG", "SET", "requirepass", "shared", "maxmemory-samples", "9")
	s.loop.mail.post(s.loop.restart)

	client = servertest.Dial(t, (<-serving).ClientAddr.String())
	client.Expect("OK", "AUTH", "shared")
	client.Expect("maxmemory-samples 9", "CONFIG", "GET", "maxmemory-samples")
	client.Expect("OK", "CLUSTER", "SHARED", "DROP", "requirepass", "maxmemory-samples")
	client.Expect("OK", "AUTH", "own")
	client.Expect("requirepass own", "CONFIG", "GET", "requirepass")
	client.Expect("maxmemory-samples 7", "CONFIG", "GET", "maxmemory-samples")
}
