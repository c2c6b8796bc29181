package sim

import (
	"testing"
	"time"
)

func TestNext(t *testing.T) {
	w := New(Config{})
	if next := w.Next(); next != Never {
		t.Errorf("an empty world has something to do at %v", next)
	}
	w.AddHost("a", ProgramFunc(func(*Host) Process { return nil }), HostOptions{BootDelay: time.Second})
	w.Run(time.Millisecond)
	if next := w.Next(); next != time.Second {
		t.Errorf("got %v, want the time of the boot", next)
	}
	w.Fail(Violation, "test", "")
	if next := w.Next(); next != Never {
		t.Errorf("a failed world has something to do at %v", next)
	}
}
