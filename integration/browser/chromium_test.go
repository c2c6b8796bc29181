//go:build external

package browser

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Special keys for [Page.Press].
const (
	ArrowLeft  = kb.ArrowLeft
	ArrowRight = kb.ArrowRight
	End        = kb.End
)

// screenshots is the environment variable that names the directory for [Page.Screenshot].
const screenshots = "EMBER_SCREENSHOTS"

// deadlineMargin is how long before the test's deadline a wait gives up, so that the test can
// report what it was waiting for.
const deadlineMargin = 10 * time.Second

// longestWait ends a wait for something that never happens, so that the other tests keep their time.
const longestWait = 4 * time.Minute

// browserNames are the names under which Chromium may be installed.
var browserNames = []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"}

// A Page is the only tab of a browser.
type Page struct {
	t       *testing.T
	context context.Context
	console *console
}

// console collects a page's exceptions, errors and warnings.
type console struct {
	mutex  sync.Mutex
	errors []string
}

// In returns the same page for use in a subtest, so that failures are reported to the subtest.
func (p *Page) In(t *testing.T) *Page { return &Page{t: t, context: p.context, console: p.console} }

// Start starts a browser that stops when the test ends. It skips the test if none is installed.
func Start(t *testing.T, width, height int) *Page {
	t.Helper()
	path, ok := find()
	if !ok {
		longtest.Skip(t, "Chromium is not installed")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.WindowSize(width, height),
		chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), // it would look up its maker's hosts
	)
	bounded := t.Context()
	if end, ok := t.Deadline(); ok {
		var cancel context.CancelFunc
		bounded, cancel = context.WithDeadline(bounded, end.Add(-deadlineMargin))
		t.Cleanup(cancel)
	}
	allocator, cancel := chromedp.NewExecAllocator(bounded, options...)
	t.Cleanup(cancel)
	tab, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	p := &Page{t: t, context: tab, console: &console{}}
	p.do(chromedp.EmulateViewport(int64(width), int64(height)))
	p.watchConsole()
	t.Cleanup(func() { _ = chromedp.Cancel(tab) })
	return p
}

func find() (path string, ok bool) {
	for _, name := range browserNames {
		if path, err := exec.LookPath(name); err == nil {
			return path, true
		}
	}
	return "", false
}

// watchConsole collects errors and warnings.
func (p *Page) watchConsole() {
	messages := chromedp.Console(p.context)
	go func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.IsException() || m.Type == "error" || m.Type == "warning" {
				p.console.mutex.Lock()
				p.console.errors = append(p.console.errors, m.String())
				p.console.mutex.Unlock()
			}
		}
	}()
}

// Errors returns the exceptions, errors and warnings that the console has shown so far.
func (p *Page) Errors() []string {
	p.console.mutex.Lock()
	defer p.console.mutex.Unlock()
	return append([]string{}, p.console.errors...)
}

func (p *Page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.context, steps...); err != nil {
		p.t.Fatalf("browser: %v; console: %q", err, p.Errors())
	}
}

// Open loads a URL and waits until the JavaScript expression until is true.
func (p *Page) Open(address, until string) {
	p.t.Helper()
	p.do(chromedp.Navigate(address))
	p.Await(until)
}

// Await waits until a JavaScript expression is true.
func (p *Page) Await(expression string) {
	p.t.Helper()
	if _, err := chromedp.Run(p.context, chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingTimeout(longestWait))); err != nil {
		p.t.Fatalf("waiting for %s: %v; console: %q", expression, err, p.Errors())
	}
}

// Press sends the keys, in order, to the element that has the focus.
func (p *Page) Press(keys string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(keys))
}

// Click clicks at a point of the page, in pixels from its upper left corner.
func (p *Page) Click(x, y float64) {
	p.t.Helper()
	p.do(chromedp.MouseClickXY(x, y))
}

// Screenshot saves an image of the page if EMBER_SCREENSHOTS names a directory.
func (p *Page) Screenshot(name string) {
	p.t.Helper()
	directory := os.Getenv(screenshots)
	if directory == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(directory, name+".png"), p.capture(), 0o644); err != nil {
		p.t.Fatalf("screenshot: %v", err)
	}
}

// capture returns what the window shows, as a PNG file.
func (p *Page) capture() []byte {
	p.t.Helper()
	picture, err := chromedp.Run(p.context, chromedp.CaptureScreenshot())
	if err != nil {
		p.t.Fatalf("screenshot: %v", err)
	}
	return picture
}

// Evaluate returns the value of a JavaScript expression. It waits if the value is a promise.
func Evaluate[T any](p *Page, expression string) T {
	p.t.Helper()
	value, err := chromedp.Run(p.context, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %v; console: %q", expression, err, p.Errors())
	}
	return value
}
