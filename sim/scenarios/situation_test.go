package scenarios

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// A saved plan tests nothing if a change of timing takes it past the situation that it was saved
// for. Its comment therefore describes that situation as lines of its trace (embersim replay
// --trace), which must occur in this order:
//
//	# reaches: node-2 note mark: migration-frozen
//	# without: migration-committed
//	# reaches: fault \S+ crash hosts=node-2
//
// Each is a regular expression for a line without its time and with single spaces. A "without" must
// match no line between the two steps around it.
//
// Each line "# catches: BUG" names a planted bug with which some variant of the run must fail.
// "go run ./sim/mutants --saved" checks that.

// situation is the steps that a plan's comment lists.
type situation struct {
	steps []situationStep
	// bugs are the planted bugs that the plan catches.
	bugs []string
}

type situationStep struct {
	line *regexp.Regexp
	// without must not match between the previous step and this one. It may be nil.
	without *regexp.Regexp
}

func parseSituation(note string) (s situation, err error) {
	var without *regexp.Regexp
	for line := range strings.Lines(note) {
		word, pattern, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch word {
		case "catches":
			s.bugs = append(s.bugs, pattern)
		case "without":
			without, err = regexp.Compile(pattern)
		case "reaches":
			step := situationStep{without: without}
			step.line, err = regexp.Compile(pattern)
			s.steps, without = append(s.steps, step), nil
		}
		if err != nil {
			return s, err
		}
	}
	if len(s.steps) == 0 || without != nil || s.steps[0].without != nil {
		return s, fmt.Errorf("the comment needs %q lines, and each %q between two of them (see situation_test.go)", "# reaches:", "# without:")
	}
	if len(s.bugs) == 0 {
		return s, fmt.Errorf("the comment needs a line %q (see situation_test.go)", "# catches: BUG")
	}
	return s, nil
}

// progress is the trace of a run, which follows the steps of a situation.
type progress struct {
	steps []situationStep
	// possible[i] is set if the lines so far allow step i to come next.
	possible []bool
	// reached is the largest number of steps that have occurred in order.
	reached int
	partial []byte
}

func (s *situation) follow() *progress {
	p := &progress{steps: s.steps, possible: make([]bool, len(s.steps)+1)}
	p.possible[0] = true
	return p
}

func (p *progress) complete() bool { return p.reached == len(p.steps) }

// Write implements io.Writer.
func (p *progress) Write(text []byte) (int, error) {
	if p.complete() {
		return len(text), nil
	}
	p.partial = append(p.partial, text...)
	whole := bytes.LastIndexByte(p.partial, '\n') + 1
	for line := range bytes.Lines(p.partial[:whole]) {
		if words := bytes.Fields(line); len(words) > 1 && !p.complete() {
			p.read(bytes.Join(words[1:], []byte(" ")))
		}
	}
	p.partial = append(p.partial[:0], p.partial[whole:]...)
	return len(text), nil
}

func (p *progress) read(line []byte) {
	for i := len(p.steps) - 1; i >= 0; i-- { // backward, so that a line is at most one step
		switch step := p.steps[i]; {
		case !p.possible[i]:
		case step.line.Match(line):
			p.possible[i+1], p.reached = true, max(p.reached, i+1)
		case step.without != nil && step.without.Match(line):
			p.possible[i] = false
		}
	}
}

func TestSituationNeedsItsStepsInOrder(t *testing.T) {
	s, err := parseSituation("Some prose.\ncatches: a-bug\nreaches: ^n1 frozen\nwithout: committed\nreaches: crash\n")
	if err != nil {
		t.Fatal(err)
	}
	for trace, want := range map[string]int{
		"1.0  n1   frozen\n2.0 - crash\n":                               2,
		"1.0 - crash\n2.0 n1 frozen\n":                                  1,
		"1.0 n1 frozen\n2.0 n1 committed\n3.0 - crash\n":                1,
		"1.0 n1 frozen\n2.0 n1 committed\n3.0 n1 frozen\n4.0 - crash\n": 2,
	} {
		p := s.follow()
		for _, b := range []byte(trace) {
			fmt.Fprintf(p, "%c", b)
		}
		if p.reached != want {
			t.Errorf("%q reaches %d steps, want %d", trace, p.reached, want)
		}
	}
}

func TestSituationNeedsABug(t *testing.T) {
	for lines, valid := range map[string]bool{
		"catches: a\ncatches: b\n": true,
		"":                         false,
	} {
		if _, err := parseSituation(lines + "reaches: crash\n"); (err == nil) != valid {
			t.Errorf("%q: the error is %v", lines, err)
		}
	}
}
