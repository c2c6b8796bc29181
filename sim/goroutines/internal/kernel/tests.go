package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// Tests steers a child that is an ordinary test binary, and receives what it reports.
type Tests struct {
	// Select is the only test that it runs. If that is empty it runs none, and adds the names of
	// those that its flags select to Listed.
	Select string
	Listed []string
	// Output has what it has printed, up to mostOutput bytes.
	Output []byte
	// Began is the ID of the latest goroutine at the time when the tests began, or 0.
	Began uint64
	// Passed is set once the binary has called exit with the status 0. That call never returns, and
	// the other goroutines go on, so that one can see which of them end.
	Passed bool
	// ReadStatistics is set once it has called runtime.ReadMemStats.
	ReadStatistics bool
	// Places and Competed are as in caller.Turn.
	Places   uint64
	Competed bool

	loosened time.Duration // counts the deadlines that loosen has moved
}

// loosen makes a very near deadline late, as a real timer is. The more there have been, the later
// it is, so that a test which hangs beside a fast ticker still reaches its timeout soon.
func (t *Tests) loosen(deadline, now time.Duration) time.Duration {
	earliest := now + min(time.Microsecond+t.loosened, time.Millisecond)
	if deadline == 0 || deadline >= earliest {
		return deadline
	}
	t.loosened++
	return earliest
}

const mostOutput = 64 << 20

func (t *Tests) print(data []byte) {
	if t != nil && len(t.Output) < mostOutput {
		t.Output = append(t.Output, data...)
	}
}

func (t *Tests) answer(request emberabi.Request, argument any) any {
	switch request {
	case emberabi.ListTest:
		t.Listed = append(t.Listed, argument.(string))
		return nil
	case emberabi.ReadStatistics:
		t.ReadStatistics = true
		return nil
	}
	t.Began = uint64(argument.(int))
	if t.Select == "" {
		return emberabi.ListTests
	}
	return t.Select
}
