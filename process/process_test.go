package process_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/freeport"
	"github.com/ember-cluster/ember/process"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// A recorder is a process that logs its events and executes its inputs as commands.
type recorder struct {
	host     *sim.Host
	bus      transport.Bus
	file     storage.File
	notes    []string
	deadline time.Duration
}

func bootRecorder(port uint16) sim.ProgramFunc {
	return func(h *sim.Host) sim.Process {
		d := &recorder{host: h, bus: h.Listen(port), deadline: sim.Never}
		d.notes = append(d.notes, fmt.Sprintf("boot %d", h.Boots()))
		if file, err := h.Disk().Open("kept"); err == nil {
			content := make([]byte, 100)
			n, _ := file.ReadAt(content, 0)
			d.notes = append(d.notes, "kept "+string(content[:n]))
		}
		return d
	}
}

func (d *recorder) NextDeadline() time.Duration { return d.deadline }

func (d *recorder) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventDeadline:
		d.notes = append(d.notes, fmt.Sprintf("deadline, late: %t", d.host.Now() < d.deadline))
		d.deadline = sim.Never
	case sim.EventTimer:
		d.notes = append(d.notes, fmt.Sprintf("timer %d", e.Token))
	case sim.EventDatagram:
		d.notes = append(d.notes, fmt.Sprintf("%s from %v at port %d", e.Data, e.From == d.bus.LocalAddress(), e.Port))
	case sim.EventStreamOpened:
		d.notes = append(d.notes, fmt.Sprintf("stream, inbound: %t", e.Inbound))
	case sim.EventStreamData:
		d.notes = append(d.notes, "stream says "+string(e.Data))
	case sim.EventStreamClosed:
		d.notes = append(d.notes, fmt.Sprintf("stream closed: %v", e.Reason))
	case sim.EventInput:
		d.execute(e.Args)
	}
}

func (d *recorder) execute(args []string) {
	self := d.bus.LocalAddress()
	switch args[0] {
	case "keep":
		var err error
		if d.file, err = d.host.Disk().Create("kept"); err == nil {
			err = errors.Join(d.file.Append([]byte(args[1])), d.file.Sync())
		}
		d.notes = append(d.notes, fmt.Sprint(err))
	case "wait":
		d.deadline = d.host.Now() + 10*time.Millisecond
	case "timers":
		d.host.After(time.Hour, 99) // must not hold up the others
		d.host.After(time.Millisecond, 1)
		d.host.After(20*time.Millisecond, 2)
	case "burst":
		for token := range uint64(burst) {
			d.host.After(time.Millisecond, token)
		}
	case "late":
		d.host.After(100*time.Millisecond, 3)
	case "send":
		d.bus.SendDatagram(self, []byte(args[1]))
	case "stream":
		d.bus.SendStream(d.bus.OpenStream(self), []byte(args[1]))
	case "crash":
		d.host.After(50*time.Millisecond, 99) // must never fire
		d.host.Crash(args[1])
		d.notes = append(d.notes, "still here")
	case "deaf":
		d.bus.SendDatagram(self, []byte("unheard"))
		_ = d.bus.Close()
	}
}

// freePort returns a port that is free for both streams and datagrams.
func freePort(t *testing.T) uint16 {
	t.Helper()
	ports, release, err := freeport.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return uint16(ports[0] + freeport.BusOffset)
}

func options(t *testing.T) process.Options {
	return process.Options{Directory: t.TempDir()}
}

func start(t *testing.T, o process.Options) *process.Runner {
	t.Helper()
	r, err := process.Start(bootRecorder(freePort(t)), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Stop() })
	return r
}

// await waits until the recorder's notes end with want.
func await(t *testing.T, r *process.Runner, want ...string) {
	t.Helper()
	var notes []string
	poll := time.NewTicker(time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-poll.C {
		err := r.Do(func(p sim.Process) {
			if d, ok := p.(*recorder); ok {
				notes = slices.Clone(d.notes)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if len(notes) >= len(want) && slices.Equal(notes[len(notes)-len(want):], want) {
			return
		}
	}
	t.Fatalf("the notes are\n%s\nwant them to end with\n%s", strings.Join(notes, "\n"), strings.Join(want, "\n"))
}

func input(t *testing.T, r *process.Runner, args ...string) {
	t.Helper()
	if err := r.Input(args...); err != nil {
		t.Fatal(err)
	}
}

func TestEventsMatchTheSimulator(t *testing.T) {
	r := start(t, options(t))
	await(t, r, "boot 1")
	input(t, r, "wait")
	await(t, r, "deadline, late: false")
	input(t, r, "timers")
	await(t, r, "timer 1", "timer 2")
	input(t, r, "stream", "hello")
	await(t, r, "stream says hello")
	input(t, r, "send", "hi")
	var port uint16
	if err := r.Do(func(p sim.Process) { port = p.(*recorder).bus.LocalAddress().Port() }); err != nil {
		t.Fatal(err)
	}
	await(t, r, fmt.Sprintf("hi from true at port %d", port))
	input(t, r, "deaf")
	input(t, r, "timers")
	await(t, r, "timer 1", "timer 2")
}

const burst = 100

func TestTimersThatAreDueTogetherKeepTheirOrder(t *testing.T) {
	r := start(t, options(t))
	input(t, r, "burst")
	var want []string
	for token := range burst {
		want = append(want, fmt.Sprint("timer ", token))
	}
	await(t, r, want...)
}

func TestFilesSurviveCrash(t *testing.T) {
	o := options(t)
	o.RestartDelay = time.Millisecond
	crashed := make(chan string, 1)
	o.Crashed = func(reason string) { crashed <- reason }
	r := start(t, o)
	input(t, r, "keep", "this")
	input(t, r, "crash", "on purpose")
	if reason := <-crashed; reason != "on purpose" {
		t.Errorf("Crashed got %q", reason)
	}
	await(t, r, "boot 2", "kept this")
	input(t, r, "late") // fires after the first instance's timer would have
	await(t, r, "boot 2", "kept this", "timer 3")
}

func TestCrashEndsTheRun(t *testing.T) {
	r := start(t, options(t))
	input(t, r, "crash", "on purpose")
	crash, ok := errors.AsType[*process.CrashError](r.Wait())
	if !ok || crash.Reason != "on purpose" {
		t.Errorf("the run ends with %v", r.Wait())
	}
	if err := r.Input("wait"); !errors.Is(err, process.ErrStopped) {
		t.Errorf("Input after the crash: %v", err)
	}
}

func TestPortInUseCrashes(t *testing.T) {
	port := freePort(t)
	first, err := process.Start(bootRecorder(port), options(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = first.Stop() }()
	err = process.Run(t.Context(), bootRecorder(port), options(t))
	if _, ok := errors.AsType[*process.CrashError](err); !ok || !strings.Contains(err.Error(), fmt.Sprintf("127.0.0.1:%d", port)) {
		t.Errorf("the second one at port %d ends with %v", port, err)
	}
}

func TestRunStopsWithContext(t *testing.T) {
	o := options(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	port := freePort(t)
	if err := process.Run(ctx, bootRecorder(port), o); err != nil {
		t.Fatal(err)
	}
	r, err := process.Start(bootRecorder(port), o) // the port and the directory are free again
	if err != nil {
		t.Fatal(err)
	}
	if _, err := process.Start(bootRecorder(port), o); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a second one in the directory: %v", err)
	}
	if err := errors.Join(r.Stop(), r.Stop()); err != nil {
		t.Error(err)
	}
}
