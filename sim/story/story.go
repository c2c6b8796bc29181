package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// A Run is what is known of a run that has ended. Any field may be zero.
type Run struct {
	Report  sim.Report
	Failure *sim.Failure
	Plan    sim.Plan
	// Requests has the clients' operations, and Unexplained the IDs of those that a checker blames.
	Requests    []view.Request
	Unexplained []int
	Notes       []Note
	// Trace has the messages of step functions, and Calls the calls of services.
	Trace *Trace
	Calls *Log
	// IsLogged is set if the hosts report all their decisions. A report that cannot have all messages
	// then has only those that are directly linked to the failure.
	IsLogged bool
	// These name the hosts of a service test's own functions.
	Clients           []string
	Preparer, Checker string
}

// RunOf returns what a world knows of its run.
func RunOf(world *sim.World, script *sim.Script) Run {
	return Run{
		Report: world.Report(script.Scenario), Failure: world.Failure(), Plan: script.Clone().Plan,
		Requests: view.Requests(world), Unexplained: world.Evidence().Operations,
	}
}

// A Note is a line that the simulation adds to its story.
type Note struct {
	At time.Duration
	// From and To are as in view.Step.
	From, To string
	Text     string
	Link     timeline.Link
	// IsFault is set if the note tells of a fault, or of what one has destroyed.
	IsFault bool
	// Series is as in timeline.Line.
	Series string
}

// NotesOf converts steps to notes. The tone view.Leading marks a change of leader or owner. A step
// with a sender is an operator's command, which can be a cause just like a fault.
func NotesOf(steps []view.Step) (notes []Note) {
	for _, step := range steps {
		note := Note{At: step.Time, From: step.From, To: step.To, Text: step.Text, Link: timeline.Indirect}
		if step.Tone == view.Leading {
			note.Link = timeline.Direct
		}
		notes = append(notes, note)
	}
	var commands []*Note
	for i, note := range notes {
		if note.From != "" {
			commands = append(commands, &notes[i])
		}
	}
	// A run that has not shrunk can have thousands, most of them retries.
	for _, alike := range groupBy(commands, func(n *Note) string { return withoutNumbers(n.Text) }) {
		if len(commands) > room/2 {
			alike = alike[max(len(alike)-fewRepeats, 0):]
		}
		for _, command := range alike {
			command.Link = timeline.Essential
		}
	}
	return notes
}

// A Story has the parts of a run that are worth showing.
type Story struct {
	Run
	failure string // the detail of Failure
	// values has the words that the failure is about.
	values     []string
	operations []*operation // in the order of their calls
	// horizon is the time after which nothing can have caused the failure.
	horizon time.Duration
	faults  []time.Duration // when they have struck, other than those among the calls
	inputs  []sim.Input     // those that no operation or request shows
	calls   []*Call
	rows    []row // everything but the calls
	// hasTraffic is set if some rows are calls that were read from the wire.
	hasTraffic bool
	// legend explains the notation of the rows.
	legend []string
}

// A row is a line of the report, and the same as a step of the diagram.
type row struct {
	timeline.Line
	step view.Step
	// isTextOnly is set if the calls show the same in the diagram.
	isTextOnly bool
}

// Tell returns the story of a run.
func Tell(run Run) *Story {
	s := &Story{Run: run, horizon: sim.Never}
	if run.Failure != nil {
		s.failure, s.horizon = run.Failure.Detail, run.Failure.Time
	}
	if run.Trace != nil {
		s.Requests = slices.Concat(run.Requests, run.Trace.requestsOfDownHosts())
	}
	s.findConflicts()
	for _, note := range run.Notes {
		if note.At == 0 && run.Calls == nil { // it describes the start
			s.addNote(note)
		}
	}
	s.addFaults()
	if run.Calls != nil {
		s.chooseCalls()
	}
	s.addInputs()
	s.addOperations()
	if run.Calls != nil {
		s.addTraffic()
	}
	if run.Trace != nil {
		s.addTrace()
	}
	for _, note := range run.Notes {
		if note.At > 0 || run.Calls != nil {
			s.addNote(note)
		}
	}
	return s
}

func (s *Story) addNote(n Note) *row {
	step := view.Step{Time: n.At, From: n.From, To: n.To, Text: n.Text}
	if n.IsFault {
		step.Tone = view.Wrong
	}
	line := timeline.Line{At: n.At, Text: n.Text, Gist: n.Text, Link: n.Link, Series: n.Series}
	s.rows = append(s.rows, row{Line: line, step: step})
	return &s.rows[len(s.rows)-1]
}

// addFaults adds the faults that have begun. A trace also has those that the run has injected.
func (s *Story) addFaults() {
	faults := s.Plan.Faults
	if s.Trace != nil {
		faults = s.Trace.faults
	}
	for _, f := range faults {
		if s.Failure != nil && f.At > s.Failure.Time {
			continue
		}
		note := Note{At: f.At, Text: withoutTime(f.String()), Link: timeline.Essential, IsFault: true}
		if f.At > s.horizon {
			note.Link = timeline.Unlinked
		}
		if len(f.Hosts) > 0 {
			note.To = f.Hosts[0]
		}
		r := s.addNote(note)
		r.IsFault = true
		if f.Kind == sim.FaultPartition || f.Kind == sim.FaultPartitionOneWay {
			s.markSides(&r.step, f)
		}
		s.faults = append(s.faults, f.At)
	}
	for _, note := range s.Notes {
		if note.IsFault {
			s.faults = append(s.faults, note.At)
		}
	}
	slices.Sort(s.faults)
}

// markSides makes the step of a partition show whom it separates, and for how long.
func (s *Story) markSides(step *view.Step, f sim.Fault) {
	step.To, step.Side, step.OtherSide = "", strings.Join(f.Hosts, ","), strings.Join(f.Peers, ",")
	step.IsOneWay, step.Until = f.Kind == sim.FaultPartitionOneWay, f.At+f.For
	if f.For == 0 {
		step.Until = s.Report.VirtualTime
	}
}

// addInputs adds the inputs that no operation or request shows.
func (s *Story) addInputs() {
	unsent := map[string]int{}
	if len(s.Requests) == 0 {
		for _, in := range s.Plan.Inputs {
			unsent[in.Host]++
		}
		for _, c := range s.calls {
			if c.Kind == request {
				unsent[c.From]--
			}
		}
	}
	byHost := map[string][]*operation{}
	for _, o := range s.operations {
		byHost[o.Host] = append(byHost[o.Host], o)
	}
	link := timeline.Indirect
	if len(s.Plan.Inputs) <= room/2 { // shrinking has left only those that the failure needs
		link = timeline.Essential
	}
	for _, in := range s.Plan.Inputs {
		isSent := len(s.Requests) == 0 && unsent[in.Host] <= 0
		isLate := s.Failure != nil && in.At > s.Failure.Time
		if !isSent && !isLate && !isPerformed(in, byHost[in.Host]) {
			s.inputs = append(s.inputs, in)
			s.addNote(Note{At: in.At, To: in.Host, Text: withoutTime(in.String()), Link: link})
		}
	}
}

const (
	// room is the number of lines that a report should not exceed.
	room = 60
	// traceRoom is that of a run whose messages must explain it.
	traceRoom = 2 * room
)

// Text returns the report: the lines that are most closely linked to the failure, and the verdict.
func (s *Story) Text() string {
	all := timeline.Fold(s.lines())
	chosen, omitted := s.choose(all, room)
	var lines []timeline.Line
	for _, i := range chosen {
		lines = append(lines, all[i])
	}
	var text string
	for line := range strings.Lines(omitted) {
		text += fmt.Sprintf("%12s  %s\n", "", strings.TrimSpace(line))
	}
	text += timeline.Format(append(lines, s.ending()))
	if len(s.legend) > 0 {
		text += "\n" + strings.Join(s.legend, "\n") + "\n"
	}
	return text
}

// FullText is like Text, but leaves out only repetitions.
func (s *Story) FullText() string {
	return timeline.Format(append(timeline.Fold(s.lines()), s.ending()))
}

// ending returns the verdict as a line, so that its times are rounded like the others.
func (s *Story) ending() timeline.Line {
	return timeline.Line{At: s.Report.VirtualTime, Text: strings.TrimSpace(withoutTime(strings.TrimSpace(s.Report.Ending())))}
}

// choose returns the indexes of the lines to show, and says what it has left out, if anything.
func (s *Story) choose(lines []timeline.Line, most int) (chosen []int, omitted string) {
	hasMessages := s.Trace != nil && !s.IsLogged || s.hasTraffic
	if hasMessages {
		most = max(most, traceRoom)
	}
	if s.Trace != nil && len(lines) <= traceRoom {
		for i := range lines {
			chosen = append(chosen, i)
		}
		return chosen, ""
	}
	chosen = slices.DeleteFunc(timeline.Choose(lines, most), func(i int) bool { return !s.isWorthRoom(lines[i].Link) })
	if len(chosen) == len(lines) {
		return chosen, ""
	}
	var rest []timeline.Line
	for i, line := range lines {
		if _, isChosen := slices.BinarySearch(chosen, i); !isChosen {
			rest = append(rest, line)
		}
	}
	return chosen, describeOmitted(rest)
}

// isWorthRoom reports whether a line may fill the room of a report that cannot have all lines.
func (s *Story) isWorthRoom(link timeline.Link) bool {
	if s.Trace == nil { // nothing is known about the order of cause and effect
		return link != timeline.Routine
	}
	return link >= max(s.weakestLink(), timeline.Earlier)
}

// weakestLink returns the link that a line needs, unless the report has room for all.
func (s *Story) weakestLink() timeline.Link {
	if s.IsLogged {
		return timeline.Indirect
	}
	return timeline.Unlinked
}

func (s *Story) lines() (lines []timeline.Line) {
	for _, r := range s.rows {
		lines = append(lines, r.Line)
	}
	// A service's lines should fit into 12, so that its report has 20.
	const serviceLines, linesOfFault = 12, 3 // with its legend
	return append(lines, s.CallLines(serviceLines-len(s.Notes)-len(s.inputs)-linesOfFault*len(s.Plan.Faults))...)
}

// describeOmitted counts some lines, names their most frequent kinds, and says where to find them.
func describeOmitted(lines []timeline.Line) string {
	const mostKinds = 4
	text := fmt.Sprint(len(lines), " lines are left out")
	if len(lines) == 1 {
		text = "1 line is left out"
	}
	kinds := groupBy(lines, func(line timeline.Line) string { return line.Kind })
	kinds = slices.DeleteFunc(kinds, func(same []timeline.Line) bool { return same[0].Kind == "" })
	slices.SortStableFunc(kinds, func(a, b []timeline.Line) int { return len(b) - len(a) })
	separator := ", among them "
	for _, same := range kinds[:min(len(kinds), mostKinds)] {
		text += fmt.Sprintf("%s%d × %s", separator, len(same), strings.TrimSpace(Shorten(same[0].Kind, width/5)))
		separator = ", "
	}
	return text + ".\nThe timeline on the run's page has every event. A test saves that page, and the command view writes it."
}

// Steps returns the sequence diagram. It ends with the failure.
func (s *Story) Steps() (steps []view.Step) {
	rows := slices.DeleteFunc(slices.Clone(s.rows), func(r row) bool { return r.isTextOnly })
	rows = append(rows, s.callSteps()...)
	rows = slices.DeleteFunc(rows, func(r row) bool { return s.Failure != nil && r.At > s.Failure.Time })
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.At, b.At) })
	lines := make([]timeline.Line, len(rows))
	for i, r := range rows {
		lines[i] = r.Line
	}
	// The diagram has a step for each statement and reply that the report folds into other lines.
	const stepsOfService = 5 * room
	most := room
	if len(s.calls) > 0 {
		most = stepsOfService
	}
	chosen, omitted := s.choose(lines, most)
	if omitted != "" {
		steps = append(steps, view.Step{Text: omitted})
	}
	for _, i := range chosen {
		steps = append(steps, rows[i].step)
	}
	if f := s.Failure; f != nil {
		text := s.Report.Signature() + "\n" + strings.TrimSpace(f.Detail)
		steps = append(steps, view.Step{Time: f.Time, To: f.Host, Text: text, Tone: view.Wrong})
	}
	for _, line := range s.legend {
		steps = append(steps, view.Step{Time: s.Report.VirtualTime, Text: line})
	}
	roundTimes(steps)
	return steps
}

// roundTimes rounds the times in the texts of some steps as the report does.
func roundTimes(steps []view.Step) {
	var lines []timeline.Line
	for _, step := range steps {
		lines = append(lines, timeline.Line{At: step.Time, Text: step.Text}, timeline.Line{At: step.Time, Text: step.Result})
	}
	lines = timeline.Round(lines)
	for i := range steps {
		steps[i].Text, steps[i].Result = lines[2*i].Text, lines[2*i+1].Text
	}
}

// withoutTime removes the leading time from a line of a plan.
func withoutTime(line string) string {
	_, rest, _ := strings.Cut(line, " ")
	return rest
}

var number = regexp.MustCompile(`\d+`)

// withoutNumbers returns what the tries of one thing have in common.
func withoutNumbers(text string) string { return number.ReplaceAllString(text, "") }
