package reshard

import (
	"fmt"
	"io"
	"os"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/ember-cluster/ember/internal/tools/remote"
)

// moveProgress shows a progress bar on a terminal, and one line per migration otherwise.
type moveProgress struct {
	out         io.Writer
	bar         *progressbar.ProgressBar // nil if out is not a terminal
	done, total int
}

func newMoveProgress(out io.Writer, moves []transfer) *moveProgress {
	p := &moveProgress{out: out}
	for _, move := range moves {
		p.total += move.slots.Len()
	}
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		p.bar = progressbar.NewOptions(p.total, progressbar.OptionSetWriter(out), progressbar.OptionSetDescription("slots"),
			progressbar.OptionShowCount(), progressbar.OptionSetPredictTime(true), progressbar.OptionThrottle(remote.PollInterval),
			progressbar.OptionSpinnerType(14), progressbar.OptionClearOnFinish())
		_ = p.bar.RenderBlank() // the bar is cosmetic
	}
	return p
}

// add records a finished migration.
func (p *moveProgress) add(move transfer) {
	p.done += move.slots.Len()
	if p.bar != nil {
		_ = p.bar.Add(move.slots.Len())
		return
	}
	fmt.Fprintf(p.out, "%d of %d: %s from %s to %s\n", p.done, p.total, remote.Brief(move.slots), move.from, move.to)
}

// end removes the bar.
func (p *moveProgress) end() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
