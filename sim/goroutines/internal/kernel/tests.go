package kernel

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// Tests steers a child that is an ordinary test binary, and receives what it reports.
type Tests struct {
	// Select is the only test that it runs. If that is empty it runs none, and adds the names of
	// those that its flags select to Listed.
	Select string
	Listed []string
	// Omits, if not nil, is asked before each test and subtest.
	Omits func(name string) bool
	// Focus, unless empty, is the subtest before which no switch is drawn.
	Focus string
	// Salts and RealStatistics vary one thing in a run, to find the cause of its failure.
	Salts          emberabi.Salts
	RealStatistics bool

	// States has the tests and subtests that have begun, in that order.
	States []*TestState
	// Orders is the argument of emberabi.ReportOrders, once the tests have ended.
	Orders string
	// Output has what it has printed, and Log what its tests have logged without -test.v. Package
	// testing prints that only when a test ends.
	Output, Log Tail
	// Failed is set once a test has failed.
	Failed bool
	// UnreachedBefore is Kernel.Unreached at the time when the tests began.
	UnreachedBefore []string
	// Began is the ID of the latest goroutine at the time when the tests began, or 0.
	Began uint64
	// Passed is set once the binary has called exit with the status 0. That call never returns, and
	// the other goroutines go on, so that one can see which of them end.
	Passed bool
	// ReadStatistics is set once it has read the statistics of the runtime.
	ReadStatistics bool
	// Places and Competed are as in caller.Turn.
	Places   uint64
	Competed bool
	// HadNoChoice is set once the tests have ended, if the seed has chosen nothing for them but switches.
	// Only the runtime's choices count. Answers is a checksum of what the kernel has told the binary,
	// so it differs between seeds if the kernel has chosen something, such as the bytes of /dev/urandom.
	HadNoChoice bool
	Answers     uint32

	byName   map[string]*TestState
	running  []*TestState
	loosened time.Duration // counts the very near deadlines

	socketCalls int
}

// loosen makes a very near deadline late, as a real timer is. The more there have been, the later
// it is. That soon reaches the timer slack of Linux, so that a loop of short sleeps takes no more
// turns than there. It then grows slowly, so that a test which hangs beside a fast ticker still
// reaches its timeout soon.
func (t *Tests) loosen(deadline, now time.Duration) time.Duration {
	const timerSlack, punctual = 50 * time.Microsecond, 32
	near := min(time.Microsecond+t.loosened, time.Millisecond)
	if deadline == 0 || deadline > now+near {
		return deadline
	}
	slack := min(max(t.loosened-punctual, 0)*time.Microsecond, timerSlack)
	t.loosened++
	return now + min(near+slack, time.Millisecond)
}

// A Tail keeps the end of a long text.
type Tail struct {
	data    []byte
	omitted int
}

const mostOutput = 8 << 20

func (t *Tail) add(data []byte) {
	if t.data = append(t.data, data...); len(t.data) > 2*mostOutput {
		t.omitted += len(t.data) - mostOutput
		t.data = append(t.data[:0], t.data[len(t.data)-mostOutput:]...)
	}
}

func (t *Tail) String() string {
	if t.omitted > 0 {
		return fmt.Sprintf("embersim: the first %d bytes of output are left out\n%s", t.omitted, t.data)
	}
	return string(t.data)
}

func (t *Tests) print(data []byte) {
	if t != nil {
		t.Output.add(data)
	}
}

func (t *Tests) answer(request emberabi.Request, argument any) any {
	const yes = 1
	switch request {
	case emberabi.SelectTest:
		t.Began, t.ReadStatistics = uint64(argument.(int)), false
		return cmp.Or(t.Select, emberabi.ListTests)
	case emberabi.ListTest:
		t.Listed = append(t.Listed, argument.(string))
	case emberabi.BeginTest:
		if !t.begin(argument.(string)) {
			return yes
		}
	case emberabi.PauseTest, emberabi.ResumeTest, emberabi.EndTest, emberabi.FailTest:
		t.change(request, argument.(string))
	case emberabi.Compete:
		t.noteCompetition()
	case emberabi.ReportOrders:
		t.Orders = argument.(string)
	case emberabi.ReportNoChoice:
		t.HadNoChoice = true
	case emberabi.LogInTest:
		t.Log.add([]byte(argument.(string)))
	case emberabi.ReadStatistics:
		t.ReadStatistics = true
		if t.RealStatistics {
			return yes
		}
	}
	return nil
}
