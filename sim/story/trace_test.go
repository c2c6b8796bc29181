package story_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
	"github.com/ember-cluster/ember/transport"
)

func address(number byte) transport.Address {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, number}), 1)
}

// A server has a bug: it replies before its backup has a write. The backup redirects clients until
// it has missed the primary's beats for a second.
type server struct {
	host        *sim.Host
	bus         transport.Bus
	isPrimary   bool
	heard, next time.Duration
	values      map[string]string
}

func (s *server) NextDeadline() time.Duration { return s.next }

func (s *server) Facts(f *view.Facts) {
	f.Set("role", map[bool]string{true: "primary", false: "backup"}[s.isPrimary], view.Plain)
}

func (s *server) Handle(e sim.Event) {
	switch words := strings.Fields(string(e.Data)); {
	case e.Kind == sim.EventDeadline:
		s.next += 100 * time.Millisecond
		s.isPrimary = s.isPrimary || s.host.Now() > s.heard+time.Second
		if s.host.Name() == "a" {
			s.bus.SendDatagram(address(2), []byte("beat"))
		}
	case words[0] == "beat":
		s.heard = s.host.Now()
	case words[0] == "copy":
		s.values[words[2]] = words[3]
	case !s.isPrimary:
		s.bus.SendDatagram(e.From, []byte("ask 10.0.0.1"))
	case words[0] == "put":
		s.values[words[1]] = words[2]
		s.bus.SendDatagram(address(2), []byte("copy "+string(e.Data)))
		s.bus.SendDatagram(e.From, []byte("done"))
	default:
		s.bus.SendDatagram(e.From, []byte("is "+s.values[words[1]]))
	}
}

// A client asks the backup first, and again each second.
type client struct {
	*history.Client[[]string, string]
	host      *sim.Host
	bus       transport.Bus
	operation *history.Operation[[]string, string]
	request   []byte
	retry     time.Duration
}

func (c *client) NextDeadline() time.Duration { return c.retry }

func (c *client) Handle(e sim.Event) {
	to := address(2)
	switch reply := string(e.Data); {
	case e.Kind == sim.EventInput:
		c.operation, c.request = c.Call(e.Args), []byte(strings.Join(e.Args, " "))
	case strings.HasPrefix(reply, "ask"):
		to = address(1)
	case e.Kind == sim.EventDatagram:
		c.operation.Return(strings.TrimPrefix(reply, "is "))
		c.retry = sim.Never
		return
	}
	c.bus.SendDatagram(to, c.request)
	c.retry = c.host.Now() + time.Second
}

// tell runs a plan for the servers a and b and the client c. If the history is linearizable, the
// run ends as a stall.
func tell(t *testing.T, text string) *story.Story {
	t.Helper()
	plan, err := sim.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	trace, calls := story.NewTrace(), &history.History[[]string, string]{}
	world := sim.New(sim.Config{Observe: trace.Observe})
	for _, name := range []string{"a", "b"} {
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			return &server{host: h, bus: h.Listen(1), isPrimary: name == "a", next: h.Now(), values: map[string]string{}}
		}), sim.HostOptions{})
	}
	world.AddHost("c", sim.ProgramFunc(func(h *sim.Host) sim.Process {
		return &client{Client: calls.Client(h), host: h, bus: h.Listen(1), retry: sim.Never}
	}), sim.HostOptions{})
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(20 * time.Second)
	history.Check(world, calls, checker.Model[string, []string, string]{
		Key: func(in []string) string { return in[1] },
		Step: func(value string, in []string) (next, reply string) {
			if in[0] == "put" {
				return in[2], "done"
			}
			return value, value
		},
	}, checker.Options{})
	world.Fail(sim.Stalled, "end", "nothing is wrong")
	run := story.RunOf(world, &sim.Script{Plan: plan})
	run.Trace = trace
	return story.Tell(run)
}

// withoutTimes returns the lines of a report before its verdict, without their times.
func withoutTimes(report string) (text string) {
	for line := range strings.Lines(report) {
		line, _, _ = strings.Cut(strings.TrimSpace(line[12:]), ", at ")
		if strings.HasPrefix(line, "violation") || strings.HasPrefix(line, "stalled") {
			break
		}
		text += line + "\n"
	}
	return text
}

const lostWrite = `
	1s input c put k 11
	2s input c put other 5
	3s partition hosts=a peers=b for=10s
	3050ms input c put k 22
	6s partition hosts=c for=500ms
	6s input c get k`

func TestALostWriteIsToldWithItsMessages(t *testing.T) {
	const want = `a: role = primary
b: role = backup
a → b: beat
A c put k 11 → done
A   c → b: put k 11
A   b → c: ask a
A   c → a: ‹A›
A   a → b: copy ‹A›
A   a → c: done
B c put other 5 → done
B   c → b: put other 5
B   b → c: ask a
B   c → a: ‹B›
B   a → b: copy ‹B›
B   a → c: done
a → b: beat (the last of 30 alike since 0s)
partition hosts=a peers=b for=10s
a → b: beat (never arrives)
C c put k 22 → done
C   c → b: put k 22
C   b → c: ask a
C   c → a: ‹C›
C   a → b: copy ‹C› (never arrives)
C   a → c: done
b: role = primary
partition hosts=c for=500ms
D c get k → 11
D   c → b: get k (never arrives)
partition c ends
D   c → b: get k
a → b: beat (never arrives; the last of 41 alike since 3s)
D   b → c: is 11
the later messages are left out, because the checker blames no later reply
`
	if report := tell(t, lostWrite).Text(); withoutTimes(report) != want {
		t.Errorf("the report is:\n%s", report)
	}
}

func TestTheDiagramHasTheLinesOfTheReport(t *testing.T) {
	told := tell(t, lostWrite)
	steps := told.Steps()
	failure := slices.IndexFunc(steps, func(s view.Step) bool { return strings.HasPrefix(s.Text, "violation") })
	if lines := strings.Count(withoutTimes(told.Text()), "\n"); failure != lines {
		t.Errorf("the diagram has %d steps before the failure, and the report %d lines", failure, lines)
	}
	var stressed, lost []string
	for _, s := range steps {
		if s.Tone == view.Worried {
			stressed = append(stressed, s.Text)
		}
		if s.IsLost {
			lost = append(lost, s.From+s.To)
		}
	}
	if !slices.Equal(stressed, []string{"c put k 11", "c put k 22", "c get k"}) || !slices.Equal(lost, []string{"ab", "ab", "cb", "ab"}) {
		t.Errorf("the diagram stresses %q, and loses %q", stressed, lost)
	}
}

func TestAStallIsToldWithTheLastMessages(t *testing.T) {
	report := tell(t, "1s partition hosts=b for=1m").Text()
	const last = "20s  a → b: beat (has not arrived; the last of 191 alike since 1s)\n"
	if !strings.Contains(report, last) || strings.Count(report, "beat") != 4 {
		t.Errorf("the report is:\n%s", report)
	}
}

func TestTheOperationsOfAClientThatIsDownAreTold(t *testing.T) {
	if report := tell(t, "1s input c put k 11\n2s kill hosts=c for=1m").Text(); !strings.Contains(report, "A c put k 11 → done") {
		t.Errorf("the report is:\n%s", report)
	}
}

func TestLaterFaultsDoNotCrowdOutTheMessages(t *testing.T) {
	plan := lostWrite
	for i := range 200 {
		plan += fmt.Sprintf("\n%dms clog hosts=a for=%dus", 10000+10*i, 1+i)
	}
	report := tell(t, plan).Text()
	if !strings.Contains(report, "a → b: copy ‹C› (never arrives)") || strings.Count(withoutTimes(report), "\n") > 122 {
		t.Errorf("the report is:\n%s", report)
	}
}

func TestAStallIsToldWithEveryOperationAndFewHeartbeats(t *testing.T) {
	plan := "10s partition hosts=b for=1s\n"
	for i := range 20 {
		plan += fmt.Sprintf("%dms input c put k %d\n", 1000+100*i, 10+i)
	}
	report := tell(t, plan).Text()
	if strings.Count(report, "a → b: copy ‹") < 18 || !strings.Contains(report, "T c put k 29") || strings.Count(report, "beat") > 8 {
		t.Errorf("the report is:\n%s", report)
	}
}

func TestAPartitionHasSidesInTheDiagram(t *testing.T) {
	steps := tell(t, "1s partition-one-way hosts=a,c peers=b for=2s").Steps()
	s := steps[slices.IndexFunc(steps, func(s view.Step) bool { return s.Side != "" })]
	if s.Side != "a,c" || s.OtherSide != "b" || !s.IsOneWay || s.Until != 3*time.Second {
		t.Errorf("the step is %+v", s)
	}
}

func TestALongRunKeepsWhatIsRareAndSaysWhatItLeavesOut(t *testing.T) {
	plan := "500ms input c rare k\n"
	for i := range 100 {
		plan += fmt.Sprintf("%dms input c put k %d\n", 1000+100*i, i)
	}
	report := tell(t, plan).Text()
	for _, want := range []string{"c → a: rare k\n", " × copy", "the command view writes it"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report lacks %q:\n%s", want, report)
		}
	}
}

func TestALateMessageIsOneArrowToItsArrival(t *testing.T) {
	told := tell(t, "1s delay hosts=a peers=b amount=500ms for=50ms\n1010ms input c put k 11\n1200ms input c get k")
	var copies []view.Step
	for _, s := range told.Steps() {
		if strings.HasPrefix(s.Text, "copy") {
			copies = append(copies, s)
		}
	}
	isOneArrow := len(copies) == 2 && copies[0].Message != 0 && copies[1].Message == copies[0].Message
	if !isOneArrow || !strings.Contains(copies[1].Text, "arrives now") {
		t.Errorf("the diagram has %+v, and the report is:\n%s", copies, told.Text())
	}
}

func TestARareCommandOutlastsManyRetries(t *testing.T) {
	steps := []view.Step{{From: "operator", Text: "FORGET → OK"}}
	for i := range 500 {
		steps = append(steps, view.Step{Time: time.Duration(i) * time.Second, From: "operator", Text: fmt.Sprint("SETSLOT → ERR ", i)})
	}
	report := story.Tell(story.Run{Notes: story.NotesOf(steps)}).Text()
	if !strings.Contains(report, "FORGET → OK") || strings.Count(report, "SETSLOT") > 60 {
		t.Errorf("the report is:\n%s", report)
	}
}
