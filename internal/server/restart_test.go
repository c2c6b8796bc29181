package server

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core"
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
