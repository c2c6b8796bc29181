package story

import (
	"strings"

	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// callSteps returns the calls for the diagram. They are not sorted.
func (s *Story) callSteps() (rows []row) {
	add := func(c *Call, step view.Step) {
		line := s.lineOf(c, step.Text)
		if line.At = step.Time; line.Series != "" && step.IsReply {
			line.Series += arrow
		}
		rows = append(rows, row{Line: line, step: step})
	}
	bars := map[unit]int{}
	for _, c := range s.calls {
		step := view.Step{Time: c.At, From: c.From, To: c.To, Request: c.root().label, Connection: c.Connection}
		step.Text, step.Result, _ = strings.Cut(c.Text+c.repetitions(), arrow)
		if c.Transaction != 0 && bars[c.transaction()] == 0 {
			bars[c.transaction()] = len(bars) + 1
		}
		step.Transaction = bars[c.transaction()]
		switch {
		case c.hasFailed() && c.link >= timeline.Direct:
			step.Tone = view.Wrong
		case c.conflicts:
			step.Tone = view.Worried
		}
		switch c.Kind {
		case Wait, Fault, Delay:
			step.From = ""
		case request:
			reply := view.Step{Time: c.end(), From: c.To, To: c.From, Request: step.Request, Text: c.reply(), IsReply: true}
			if reply.Time == c.At {
				step.Result = reply.Text
				break
			}
			if reply.Tone = step.Tone; !c.conflicts {
				step.Tone = view.Plain
			}
			step.Tone = min(step.Tone, view.Worried)
			add(c, reply)
		}
		add(c, step)
	}
	return rows
}
