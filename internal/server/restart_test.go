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
