//go:build unix || windows

package watchdog

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const limit = 20 * time.Millisecond

// inStep runs a function as the second step of a watched run. Its goroutine closes ended.
func inStep(step func(*Pulse)) (ended chan struct{}, err error) {
	ended = make(chan struct{})
	_, err = Run(limit, func() (int, error) {
		defer close(ended)
		pulse := Current()
		pulse.BeginStep(time.Second, 0)
		pulse.BeginStep(2*time.Second, 1)
		step(pulse)
		pulse.EndSteps()
		return 0, errors.New("the run has gone on")
	})
	return ended, err
}

func TestEndlessStepIsGivenUp(t *testing.T) {
	var released atomic.Bool
	release := make(chan struct{})
	steps := map[string]func(*Pulse){
		"computes": func(*Pulse) {
			for !released.Load() {
			}
		},
		"is blocked": func(*Pulse) { <-release },
		"has effects": func(pulse *Pulse) {
			for {
				pulse.Effect()
			}
		},
	}
	for _, name := range []string{"has effects", "is blocked", "computes"} {
		ended, err := inStep(steps[name])
		hang, ok := errors.AsType[*Hang](err)
		if !ok || hang.Virtual != 2*time.Second || hang.Events != 1 || !strings.Contains(hang.Stack, "TestEndlessStepIsGivenUp.func") {
			t.Errorf("a step that %s: %v", name, err)
		}
		switch name {
		case "computes":
			released.Store(true)
		case "is blocked":
			close(release)
		}
		<-ended
	}
}

func TestOnlyOneStepIsLimited(t *testing.T) {
	got, err := Run(limit, func() (string, error) {
		pulse := Current()
		for began := processCPU(); processCPU()-began < 5*limit; {
			pulse.BeginStep(0, 0)
		}
		pulse.EndSteps()
		<-time.After(5 * limit)
		return "done", nil
	})
	if got != "done" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestWriteToAFullPipeIsNoHang(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer writer.Close()
	const pause = 300 * time.Millisecond
	time.AfterFunc(pause, func() { io.Copy(io.Discard, reader) })
	_, err = Run(pause/3, func() (int, error) {
		Current().BeginStep(0, 0)
		defer Current().EndSteps()
		return writer.Write(make([]byte, 1<<20))
	})
	if err != nil {
		t.Error(err)
	}
}

func TestStepPaysOnlyForTimeInWhichItCouldRun(t *testing.T) {
	for _, c := range []struct {
		name string
		cpu  time.Duration // that the process has used in a tick of a second
		busy int
		want time.Duration
	}{
		{"alone", time.Second, 1, time.Second},
		{"on a busy machine", 10 * time.Millisecond, 1, 10 * time.Millisecond},
		{"on a stopped machine", 0, 1, 0},
		{"beside other runs", 2 * time.Second, 8, 250 * time.Millisecond},
		{"at a late tick", time.Minute, 1, time.Second},
		{"blocked", 0, 0, time.Second},
	} {
		m := meter{cpu: time.Hour}
		if m.charge(time.Second, time.Hour+c.cpu, c.busy); m.spent != c.want {
			t.Errorf("%s: charged %v, want %v", c.name, m.spent, c.want)
		}
	}
}

func TestPanicReachesTheCallerWithItsStack(t *testing.T) {
	defer func() {
		if text := fmt.Sprint(recover()); !strings.HasPrefix(text, "broken") || !strings.Contains(text, "watchdog_test.go") {
			t.Errorf("recovered %s", text)
		}
	}()
	Run(limit, func() (int, error) { panic("broken") })
}
