package progress

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// Output is a command's output, which on a terminal has a progress bar below its lines. It
// is safe for concurrent use. It ignores the bar's errors, because the bar is cosmetic.
type Output struct {
	mutex sync.Mutex
	Out   io.Writer
	bar   *progressbar.ProgressBar // nil while there is none
}

// UnknownTotal makes a bar show only the amount and the rate.
const UnknownTotal = -1

const redrawInterval = 100 * time.Millisecond

// InBytes makes a bar show its amounts as bytes.
var InBytes = progressbar.OptionShowBytes(true)

// IsTerminal reports whether out is a terminal.
func IsTerminal(out io.Writer) bool {
	file, ok := out.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Begin shows a bar until end is called.
func (p *Output) Begin(label string, total int64, options ...progressbar.Option) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if total == 0 || !IsTerminal(p.Out) {
		return
	}
	p.bar = progressbar.NewOptions64(total, append(options,
		progressbar.OptionSetWriter(p.Out), progressbar.OptionSetDescription(label), progressbar.OptionSetWidth(20),
		progressbar.OptionShowCount(), progressbar.OptionShowTotalBytes(total != UnknownTotal),
		progressbar.OptionThrottle(redrawInterval), progressbar.OptionSetSpinnerChangeInterval(0),
		progressbar.OptionSetRenderBlankState(true), progressbar.OptionClearOnFinish())...)
}

// Add advances the bar.
func (p *Output) Add(amount int) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.bar != nil {
		_ = p.bar.Add(amount)
	}
}

// End removes the bar.
func (p *Output) End() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.erase()
	p.bar = nil
}

// Write prints whole lines. The bar returns with the next progress.
func (p *Output) Write(lines []byte) (int, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.erase()
	return p.Out.Write(lines)
}

func (p *Output) erase() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
