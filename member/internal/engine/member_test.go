package engine_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

func TestStartNamesTheMistake(t *testing.T) {
	running, err := engine.Start(t.Context(), engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Secret: strings.Repeat("a", 16)})
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	taken := running.View().Members[0].Address.String()
	for want, o := range map[string]engine.Options{
		"invalid port":    {Address: "127.0.0.1:70000", Dir: t.TempDir()},
		"Advertise":       {Address: "127.0.0.1:0", Dir: t.TempDir(), Advertise: "127.0.0.1"},
		"Lease":           {Address: "127.0.0.1:0", Dir: t.TempDir(), Lease: 2},
		"ID of a cluster": {Address: "127.0.0.1:0", Dir: t.TempDir(), Cluster: "production"},
		"Dir is required": {Address: "127.0.0.1:0"},
		"missing port":    {Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: []string{"127.0.0.1"}},
		"metadata":        {Address: "127.0.0.1:0", Dir: t.TempDir(), Metadata: strings.Repeat("x", 1000)},
		"Secret":          {Address: "127.0.0.1:0", Dir: t.TempDir(), Secret: "short"},
		"Replicas 16":     {Address: "127.0.0.1:0", Dir: t.TempDir(), Replicas: 16},
		"in use":          {Address: taken, Dir: t.TempDir()},
		"no cluster":      {Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: []string{taken}, Secret: strings.Repeat("b", 16)},
	} {
		limit := time.Minute
		if want == "no cluster" {
			limit = 200 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		if _, err := engine.Start(ctx, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		cancel()
	}
}

func TestRestartKeepsIdentityAndSlots(t *testing.T) {
	options := engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir()}
	var owners []engine.ID
	for range 2 {
		m, err := engine.Start(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		owners = append(owners, m.View().Owner("key").ID, m.View().Self)
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		if err := m.Claim(t.Context()); !errors.Is(err, engine.ErrNotRunning) {
			t.Errorf("a claim after Close gave %v", err)
		}
	}
	if owners[0] != owners[1] || owners[0] != owners[2] || owners[0] != owners[3] {
		t.Errorf("owners and identities: %v", owners)
	}
}

func TestDirectoryRemembersItsCluster(t *testing.T) {
	first, err := engine.Start(t.Context(), engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	options := engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: []string{first.View().Members[0].Address.String()}}
	m, err := engine.Start(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	other := options
	other.Cluster = engine.ClusterID(strings.Repeat("a", 32))
	if _, err := engine.Start(t.Context(), other); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Errorf("a start with another cluster's ID gave %v", err)
	}

	if m, err = engine.Start(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(m.Leave(t.Context()), first.Close()); err != nil {
		t.Fatal(err)
	}
	options.Seeds = nil
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	want := "has left cluster " + string(first.View().Cluster)
	if _, err := engine.Start(ctx, options); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a start after Leave gave %v", err)
	}
}

func TestHoldsEndsWithClose(t *testing.T) {
	m := startAt(t, engine.Options{Address: "127.0.0.1:0", Lease: time.Minute})
	epoch, held := m.Holds("key")
	for tick := time.Tick(time.Millisecond); !held; <-tick {
		epoch, held = m.Holds("key")
	}
	if want := m.View().Owner("key").Epoch; epoch != want {
		t.Errorf("the key is held in epoch %d, want %d", epoch, want)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if _, held := m.Holds("key"); held {
		t.Error("the key is held after Close")
	}
}
