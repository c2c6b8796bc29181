package gotest

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// progress keeps one line at the bottom of a terminal up to date. Without a terminal it shows
// nothing.
type progress struct {
	mutex    sync.Mutex
	stderr   io.Writer
	terminal bool
	drawn    time.Time // zero unless the line is on the screen
	// explained is set once the user knows why a build is slow.
	explained bool

	building, running         string
	tests, done, failed, runs int
}

func newProgress(stderr io.Writer, terminal bool) *progress {
	return &progress{stderr: stderr, terminal: terminal}
}

// update applies a change, and redraws the line unless that was done just now.
func (p *progress) update(change func()) {
	const interval, width = 100 * time.Millisecond, 78
	p.mutex.Lock()
	defer p.mutex.Unlock()
	change()
	if !p.terminal || time.Since(p.drawn) < interval {
		return
	}
	line := fmt.Sprintf("%d of %d tests, %d failed, %d runs: %s", p.done, p.tests, p.failed, p.runs, p.running)
	if p.done == p.tests {
		if p.building == "" {
			return
		}
		line = "building " + p.building
	}
	fmt.Fprintf(p.stderr, "\r\x1b[K%.*s", width, line)
	p.drawn = time.Now()
}

func (p *progress) setBuilding(name string) { p.update(func() { p.building = name }) }
func (p *progress) addTests(n int)          { p.update(func() { p.tests += n }) }

func (p *progress) beginRun(test string) {
	p.update(func() { p.running, p.runs = test, p.runs+1 })
}

func (p *progress) endTest(failed bool) {
	p.update(func() {
		p.done++
		if failed {
			p.failed++
		}
	})
}

// explainBuild says once why a build is slow.
func (p *progress) explainBuild() {
	p.update(func() {
		if !p.explained {
			p.explained = true
			p.erase()
			fmt.Fprintln(p.stderr, "embersim test: the first build compiles a patched standard library. Later ones use the build cache.")
		}
	})
}

func (p *progress) erase() {
	if !p.drawn.IsZero() {
		fmt.Fprint(p.stderr, "\r\x1b[K")
		p.drawn = time.Time{}
	}
}

// close removes the line for good.
func (p *progress) close() {
	p.update(func() {
		p.erase()
		p.terminal = false
	})
}

// before returns a writer that removes the line before it writes to w.
func (p *progress) before(w io.Writer) io.Writer { return &erasingWriter{p, w} }

type erasingWriter struct {
	progress *progress
	to       io.Writer
}

func (w *erasingWriter) Write(data []byte) (int, error) {
	w.progress.mutex.Lock()
	defer w.progress.mutex.Unlock()
	w.progress.erase()
	return w.to.Write(data)
}
