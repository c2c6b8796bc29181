package engine_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
)

// The tests in this file run State on real goroutines and sockets.

// stateless returns a State whose functions do nothing.
func stateless() *engine.State {
	return &engine.State{
		Export: func(context.Context, int, io.Writer) error { return nil },
		Import: func(context.Context, int, io.Reader) error { return nil },
		Drop:   func(context.Context, int) error { return nil },
	}
}

// startWithState starts two members with a secret. The source owns all slots.
func startWithState(t testing.TB, ofSource, ofTarget *engine.State) (source, target *engine.Member) {
	start := func(state *engine.State, seeds ...string) *engine.Member {
		options := engine.Options{Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: seeds, State: state, Secret: strings.Repeat("s", 16)}
		m, err := engine.Start(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { m.Close() })
		return m
	}
	source = start(ofSource)
	target = start(ofTarget, source.View().Members[0].Address.String())
	mustAcquire(t, source, "key")()
	return source, target
}

func mustAcquire(t testing.TB, m *engine.Member, key string) (release func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	release, err := m.Acquire(ctx, key)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

func handOverKey(t testing.TB, source, target *engine.Member) error {
	slot := engine.SlotOf("key")
	return source.HandOver(t.Context(), target.View().Self, engine.Range{First: slot, Last: slot})
}

func TestRaceMoveWaitsForRequestsAndRequestsForTheMove(t *testing.T) {
	var exported atomic.Bool
	state := stateless()
	state.Export = func(context.Context, int, io.Writer) error { exported.Store(true); return nil }
	source, target := startWithState(t, state, stateless())
	release := mustAcquire(t, source, "key")
	moved := make(chan error)
	go func() { moved <- handOverKey(t, source, target) }()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		second, err := source.Acquire(ctx, "key")
		if cancel(); err == nil {
			second()
			continue
		}
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "waits for its move") || exported.Load() {
			t.Fatalf("Acquire gave %v; exported: %t", err, exported.Load())
		}
		break
	}
	mustAcquire(t, source, "other key")()
	release()
	_, err := source.Acquire(t.Context(), "key")
	if other, ok := errors.AsType[*engine.NotOwnerError](err); !ok || other.Owner.ID != target.View().Self {
		t.Errorf("after the move, Acquire gave %v", err)
	}
	mustAcquire(t, target, "key")()
	if err, stats := <-moved, source.Stats(); err != nil || stats.SlotsSent != 1 || stats.Waits < 1 || stats.Slots != engine.Slots-1 {
		t.Errorf("HandOver gave %v, with %+v", err, stats)
	}
}

func TestExportIsNeverFarAheadOfImport(t *testing.T) {
	size := longtest.Pick[int64](16<<20, 1<<30)
	var written, read, lead atomic.Int64
	state := stateless()
	state.Export = func(_ context.Context, _ int, w io.Writer) (err error) {
		for block := make([]byte, 4096); written.Load() < size && err == nil; {
			block[0] = byte(written.Load() / 4096)
			_, err = w.Write(block)
			lead.Store(max(lead.Load(), written.Add(4096)-read.Load()))
		}
		return err
	}
	state.Import = func(_ context.Context, _ int, r io.Reader) error {
		time.Sleep(200 * time.Millisecond) //nolint:forbidigo // Export has time to run too far ahead
		for block := make([]byte, 4096); ; read.Add(4096) {
			if _, err := io.ReadFull(r, block); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil || block[0] != byte(read.Load()/4096) {
				return errors.Join(err, errors.New("wrong block"))
			}
		}
	}
	source, target := startWithState(t, state, state)
	if err := handOverKey(t, source, target); err != nil || read.Load() != size || lead.Load() > 2<<20 {
		t.Errorf("HandOver gave %v; Import has read %d of %d bytes, and was up to %d behind", err, read.Load(), size, lead.Load())
	}
}

func TestMoveEndsIfTheServiceHangs(t *testing.T) {
	for want, breakIt := range map[string]func(source, target *engine.State, hang func() error){
		"Export of slot 12539 has made no progress": func(source, _ *engine.State, hang func() error) {
			source.Export = func(context.Context, int, io.Writer) error { return hang() }
		},
		"Import has made no progress": func(source, target *engine.State, hang func() error) {
			source.Export = func(_ context.Context, _ int, w io.Writer) error { _, err := w.Write(make([]byte, 4<<20)); return err }
			target.Import = func(context.Context, int, io.Reader) error { return hang() }
		},
		"Drop has made no progress": func(_, target *engine.State, hang func() error) {
			target.Drop = func(context.Context, int) error { return hang() }
		},
		"slot 12539 was not released": nil,
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			ofSource, ofTarget := stateless(), stateless()
			ofSource.Timeout = 2 * time.Second
			if breakIt != nil {
				breakIt(ofSource, ofTarget, func() error { <-t.Context().Done(); return nil }) // it ignores its own context
			}
			source, target := startWithState(t, ofSource, ofTarget)
			if breakIt == nil {
				defer mustAcquire(t, source, "key")()
			}
			if err := handOverKey(t, source, target); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("HandOver gave %v", err)
			}
			mustAcquire(t, source, "key")()
		})
	}
}

func TestAcquireNamesTheMistake(t *testing.T) {
	source, target := startWithState(t, stateless(), nil)
	if _, err := target.Acquire(t.Context(), "key"); err == nil || !strings.Contains(err.Error(), "needs Options.State") {
		t.Errorf("Acquire without State gave %v", err)
	}
	if err := handOverKey(t, source, target); err == nil || !strings.Contains(err.Error(), "has no Options.State") {
		t.Errorf("HandOver to a member without State gave %v", err)
	}
	if allocations := testing.AllocsPerRun(1000, func() {
		if release, err := source.Acquire(t.Context(), "key"); err == nil {
			release()
		}
	}); allocations > 0 {
		t.Errorf("Acquire allocates %v times", allocations)
	}
	source.Close()
	if _, err := source.Acquire(t.Context(), "key"); !errors.Is(err, engine.ErrNotRunning) || source.Stats().HasLease {
		t.Errorf("Acquire after Close gave %v", err)
	}
}

// A logWatch cancels a context when a line has some text.
type logWatch struct {
	text   string
	cancel func()
}

func (w logWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.cancel()
	}
	return len(line), nil
}

func TestStartTellsAWrongSecretFromASeedThatIsDown(t *testing.T) {
	up, down := startWithState(t, stateless(), nil)
	addressOf := func(m *engine.Member) string {
		for _, info := range m.View().Members {
			if info.ID == m.View().Self {
				return info.Address.String()
			}
		}
		return ""
	}
	down.Close()
	var group sync.WaitGroup
	for want, seed := range map[string]string{"its Secret differs": addressOf(up), "is unreachable": addressOf(down)} {
		group.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := engine.Start(ctx, engine.Options{
				Address: "127.0.0.1:0", Dir: t.TempDir(), Seeds: []string{seed}, Secret: strings.Repeat("w", 16),
				Logger: slog.New(slog.NewTextHandler(logWatch{want, cancel}, nil)),
			})
			if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q in it and in the log", err, want)
			}
		})
	}
	group.Wait()
}
