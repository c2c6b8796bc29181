package tools

import (
	"fmt"
	"io"
	"os"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// moveProgress shows how many slots have moved: as a bar on a terminal, by a line for each move elsewhere.
type moveProgress struct {
	out         io.Writer
	bar         *progressbar.ProgressBar // nil elsewhere
	done, total int
}

func newMoveProgress(out io.Writer, moves []transfer) *moveProgress {
	p := &moveProgress{out: out}
	for _, move := range moves {
		p.total += move.slots.Len()
	}
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		p.bar = progressbar.NewOptions(p.total, progressbar.OptionSetWriter(out), progressbar.OptionSetDescription("slots"),
			progressbar.OptionShowCount(), progressbar.OptionSetPredictTime(true), progressbar.OptionThrottle(lookPause),
			progressbar.OptionSpinnerType(14), progressbar.OptionClearOnFinish())
		_ = p.bar.RenderBlank() // the errors of a bar concern nobody
	}
	return p
}

// add shows a move that has ended.
func (p *moveProgress) add(move transfer) {
	p.done += move.slots.Len()
	if p.bar != nil {
		_ = p.bar.Add(move.slots.Len())
		return
	}
	fmt.Fprintf(p.out, "%d of %d: %s from %s to %s\n", p.done, p.total, brief(move.slots), move.from, move.to)
}

// end removes the bar.
func (p *moveProgress) end() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
