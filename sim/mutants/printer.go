package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// printer prints findings.
type printer struct {
	out              io.Writer
	json, shrinks    bool
	caught, survived int
	large            int // shrunk runs that miss the size or time goal
}

func (p *printer) print(f *finding) {
	if p.caught+p.survived == 0 && !p.json {
		p.heading()
	}
	if f.Caught {
		p.caught++
	} else {
		p.survived++
	}
	if f.Shrunk != nil && !f.Shrunk.small() {
		p.large++
	}
	if p.json {
		if err := json.NewEncoder(p.out).Encode(f); err != nil {
			panic("mutants: cannot write a finding: " + err.Error())
		}
		return
	}
	fmt.Fprintf(p.out, "| %s | %s | %s | %s | ", f.Bug, f.caughtBy(), f.seeds(), seconds(f.CPU))
	if p.shrinks {
		fmt.Fprintf(p.out, "%s | ", f.Shrunk.columns())
	}
	fmt.Fprintf(p.out, "%s |\n", f.Description)
}

func (p *printer) heading() {
	fmt.Fprint(p.out, "| bug | caught by | seeds | CPU seconds | ")
	rule := "|---|---|--:|--:|"
	if p.shrinks {
		fmt.Fprint(p.out, "faults | operations | nodes | runs | seconds | ")
		rule += "--:|--:|--:|--:|--:|"
	}
	fmt.Fprintf(p.out, "description |\n%s---|\n", rule)
}

func (p *printer) finish() {
	if p.json {
		return
	}
	fmt.Fprintf(p.out, "\n%d caught, %d survived\n", p.caught, p.survived)
	if p.shrinks {
		fmt.Fprintf(p.out, "%d shrunk runs are larger than %d faults and %d operations, or took longer than %v\n",
			p.large, maxFaults, maxOperations, maxTime)
	}
}

func seconds(d time.Duration) string {
	return fmt.Sprintf("%.1f", d.Round(100*time.Millisecond).Seconds())
}

// caughtBy names the check that caught the bug, and the expected one if that differs.
func (f *finding) caughtBy() string {
	switch {
	case !f.Caught && f.Lacks != "":
		return "**not caught**, needs " + f.Lacks
	case f.Lacks != "":
		return f.Check + ", unexpected"
	case !f.Caught && f.Expected == anyCheck:
		return "**not caught**"
	case !f.Caught:
		return "**not caught**, expected " + f.Expected
	case f.Expected == "tests":
		return strings.Fields(f.Detail + " tests")[0]
	case f.Expected == savedRunCheck:
		return f.Check + ", in a saved run"
	case f.Alone:
		return f.Check + ", with all other checks off"
	case f.Check != f.Expected && f.Expected != anyCheck:
		return f.Check + ", expected " + f.Expected
	}
	return f.Check
}

func (f *finding) seeds() string {
	if f.Expected == "tests" || f.Expected == savedRunCheck {
		return ""
	}
	return fmt.Sprint(f.Seeds)
}

// columns returns the table cells that describe the shrunk run.
func (s *shrunk) columns() string {
	if s == nil {
		return " | | | | "
	}
	return fmt.Sprintf("%d | %d | %d | %d | %s", s.After.Faults, s.After.Operations, s.After.Nodes, s.Runs, seconds(s.Wall))
}
