package checker

import (
	"errors"
	"html"
	"io"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Note annotates an instant or a span of the history, such as a fault, in the page that
// [Report.WriteHTML] writes.
type Note struct {
	Tag       string // notes with the same tag share a row
	At, Until time.Duration
	Text      string
}

// pictureBudget is the step budget for drawing a picture.
const pictureBudget = 100_000

// errNoWindow is returned by WriteHTML if there is nothing to show.
var errNoWindow = errors.New("linearizability: there is no illegal window to show")

// picture is the input to porcupine's visualizer.
type picture struct {
	model   porcupine.Model
	history []porcupine.Operation
	// writes are those that have left the state in which the window begins.
	writes []Operation
}

// WriteHTML writes porcupine's interactive view of the illegal window as one self-contained page,
// with the last earlier write of each of the window's keys. It returns an error if the report has no window.
// The order of the partial linearizations on the page is not deterministic.
func (r *Report) WriteHTML(out io.Writer, notes ...Note) error {
	if r.window == nil {
		return errNoWindow
	}
	p := r.window.picture()
	_, info := porcupine.CheckOperationsVerbose(p.model, p.history, 0)
	annotations := make([]porcupine.Annotation, len(notes))
	for i, n := range notes {
		annotations[i] = porcupine.Annotation{Tag: n.Tag, Start: int64(n.At), End: int64(n.Until), Description: n.Text}
	}
	for _, o := range p.writes {
		annotations = append(annotations, porcupine.Annotation{
			ClientId: o.Client, Start: int64(o.Call), End: int64(o.Return), Description: o.format(),
			Details: "This write has returned before the operations that no order explains.",
		})
	}
	info.AddAnnotations(annotations)
	return porcupine.Visualize(p.model, info, out)
}

// picture returns the window in porcupine's terms. A porcupine state is a frontier, and a call has
// no further effect in a configuration in which it is already done. Once the budget is spent, new
// steps fail and the page shows the orders found so far. Steps are cached because the visualizer
// repeats them.
func (w *window[V]) picture() picture {
	type transition struct {
		before *frontier[V]
		call   *call
	}
	steps := map[transition]*frontier[V]{}
	x := *w.free
	x.budget = &budget{left: pictureBudget}
	return picture{history: porcupineHistory(w.calls), writes: describe(x.object, w.lastWrites()), model: porcupine.Model{
		Init: func() any { return w.before },
		Step: func(s, input, _ any) (bool, any) {
			m := transition{s.(*frontier[V]), input.(*call)}
			next, ok := steps[m]
			if !ok {
				next = w.after(m.before, m.call, &x)
				steps[m] = next
			}
			return next != nil, next
		},
		Equal: func(a, b any) bool { return a.(*frontier[V]).equal(b.(*frontier[V])) },
		Hash:  func(s any) uint64 { return s.(*frontier[V]).hash() },
		DescribeOperation: func(input, _ any) string {
			return describe(x.object, []*call{input.(*call)})[0].format()
		},
		// The page inserts a state into its tooltip as HTML.
		DescribeState: func(s any) string {
			return html.EscapeString(s.(*frontier[V]).describe(w.keys, w.positions, w.calls))
		},
	}}
}

// lastWrites returns, for each key of the window, the write that has returned last before it.
func (w *window[V]) lastWrites() (writes []*call) {
	for _, position := range w.positions {
		for _, c := range slices.Backward(w.returned) {
			if c.operation.Reads || !slices.Contains(c.Places, position) {
				continue
			}
			if !slices.Contains(writes, c) {
				writes = append(writes, c)
			}
			break
		}
	}
	return writes
}

// after returns the frontier after one of the window's calls. It returns nil if the reply is
// impossible or the budget is spent.
func (w *window[V]) after(before *frontier[V], c *call, x *search[V]) *frontier[V] {
	next, number := newFrontier(x), slices.Index(w.calls, c)
	for _, cfg := range before.configs {
		if slices.Contains(cfg.done, number) {
			next.add(cfg.done, cfg.state)
		} else if after := x.after(cfg.state, c); after != nil {
			next.add(cfg.done, after)
		}
	}
	if x.budget.spent || len(next.configs) == 0 {
		return nil
	}
	return next
}
