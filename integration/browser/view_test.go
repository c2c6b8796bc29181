//go:build external

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// A viewer runs embersim in a directory of its own, and opens the pages that it writes as files.
type viewer struct {
	page               *Page
	program, directory string
}

// TestPagesOfTheCommand uses the pages of embersim view as a newcomer would.
func TestPagesOfTheCommand(t *testing.T) {
	v := viewer{page: Start(t, 1280, 800), directory: t.TempDir()}
	v.program = filepath.Join(v.directory, "embersim")
	if output, err := exec.Command("go", "build", "-C", root, "-o", v.program, "./cmd/embersim").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	t.Run("readme", v.readmesRun)
	t.Run("demo", v.demosRun)
	t.Run("porcupine alone", v.porcupineAlone)
	t.Run("missed expectation", v.missedExpectation)
	t.Run("firefox", func(t *testing.T) {
		v.run(t, "view", "--scenario", "reshard-failover", "--seed", "3", "--duration", "10s")
		checkInFirefox(t, filepath.Join(v.directory, "run.html"))
	})
	if errors := v.page.Errors(); len(errors) > 0 {
		t.Errorf("the console shows %q", errors)
	}
}

// run runs a command, and reports whether its run has passed.
func (v viewer) run(t *testing.T, args ...string) bool {
	command := exec.Command(v.program, args...)
	command.Dir = v.directory
	output, err := command.CombinedOutput()
	if err != nil && command.ProcessState.ExitCode() != 2 {
		t.Fatalf("%v: %v\n%s", args, err, output)
	}
	return err == nil
}

// open opens the page that the last command has written.
func (v viewer) open(t *testing.T) *Page {
	page := v.page.In(t)
	page.Open("about:blank", "true")
	page.Open("file://"+filepath.Join(v.directory, "run.html"), "page !== null && page.run.records > 0")
	drawn(page)
	return page
}

func (v viewer) readmesRun(t *testing.T) {
	v.run(t, "view", "--scenario", "reshard-failover", "--seed", "3")
	page := v.open(t)
	page.Screenshot("readme")
	// Each long gap in the lane of the last slot lies mostly within outages.
	gaps := Evaluate[[][2]float64](page, `(() => {
		const served = shareSpans(page.run).filter((part) => part.last === 16383).sort((a, b) => a.time - b.time);
		const outages = page.run.milestones.filter((m) => m.kind === "outage" && m.label === "shard 2");
		const covered = (from, to) => outages.reduce((sum, o) => sum + Math.max(0, Math.min(to, o.end) - Math.max(from, o.time)), 0);
		return served.slice(1).map((part, i) => [part.time - served[i].end, covered(served[i].end, part.time)])
			.filter(([gap]) => gap > second);
	})()`)
	for _, gap := range gaps {
		if gap[0]-gap[1] > 0.25e9 { // a late commit can cut a short part off
			t.Errorf("the outages cover %.0f ns of a gap of %.0f", gap[1], gap[0])
		}
	}
	if len(gaps) == 0 {
		t.Error("the lane has no long gap")
	}
	searchForAKey(t, page)
	page.do(chromedp.EmulateViewport(1024, 768))
	defer page.do(chromedp.EmulateViewport(1280, 800))
	Evaluate[bool](page, `document.querySelector(".menu summary").click(), true`)
	page.Screenshot("narrow")
	page.Press("\x1b")
	look := Evaluate[string](page, `[byID("title").scrollWidth <= byID("title").clientWidth, document.querySelector(".menu").open].join()`)
	if look != "true,false" {
		t.Errorf("the title is whole, and the menu is open: %s", look)
	}
}

func searchForAKey(t *testing.T, page *Page) {
	// The key is that of an operation that was redirected.
	key := Evaluate[string](page, `(() => {
		const {run} = page, {request, attempts} = run.operations;
		const i = request.findIndex((text, i) => /^GET \w+$/.test(run.texts[text]) && run.texts[attempts[i][2]]?.startsWith("MOVED"));
		return run.texts[request[i]].slice(4);
	})()`)
	search := func(query string) string {
		return Evaluate[string](page, fmt.Sprintf(`page.search(byID("search").value = %q),
			Array.from(page.hits.data.subarray(0, page.hits.length), (r) => page.run.who(r) + " " + page.run.what(r)).join("\n")`, query))
	}
	if hits := search(key + " MOVED"); !strings.Contains(hits, "GET "+key) || !strings.Contains(hits, "MOVED") {
		t.Errorf("%s MOVED finds:\n%.1000s", key, hits)
	}
	const selected = `page.operation < 0 ? "" : describeOperation(page.run, page.operation)`
	for _, shortcut := range []string{"n", "o"} {
		Evaluate[bool](page, `page.operation = -1, page.cursor.goTo(0), press(page, "`+shortcut+`"), true`)
		if operation := Evaluate[string](page, selected); !strings.Contains(operation, key) || !strings.Contains(operation, "MOVED") {
			t.Errorf("%s selects %q", shortcut, operation)
		}
	}
	drawn(page)
	page.Screenshot("search-for-a-key")
	search("")
}

// explanationBoxes returns the operations that porcupine's diagram shows.
func explanationBoxes(page *Page) string {
	page.Press("e")
	page.Await(`byID("explanation").querySelector("iframe").srcdoc !== ""`)
	Evaluate[bool](page, `new Promise((done) => setTimeout(() => done(true), 500))`) // for the screenshot
	page.Screenshot("explanation-of-" + filepath.Base(page.t.Name()))
	defer page.Press("\x1b")
	return Evaluate[string](page, `[...page.run.meta.explanation.matchAll(/"Description":"([^"]*)/g)].map((match) => match[1]).join("\n")`)
}

func (v viewer) demosRun(t *testing.T) {
	v.run(t, "demo")
	v.run(t, "view", "demo.sim")
	page := v.open(t)
	if boxes := explanationBoxes(page); !strings.Contains(boxes, "SET ") || !strings.Contains(boxes, "GET ") {
		t.Errorf("the diagram has:\n%s", boxes)
	}
	Evaluate[bool](page, `byID("show-timeline").click(), press(page, "End"), byID("to-failure").click(), true`)
	drawn(page)
	page.Screenshot("demo-failure")
	if operation := Evaluate[string](page, `describeOperation(page.run, page.operation)`); !strings.Contains(operation, ": SET ") {
		t.Errorf("Failure selects %q", operation)
	}
}

func (v viewer) porcupineAlone(t *testing.T) {
	for seed := 1; v.run(t, "view", "--scenario", "async-failover", "--only-check", "porcupine", "--seed", fmt.Sprint(seed)); seed++ {
		if seed == 20 {
			t.Fatal("no seed fails")
		}
	}
	if boxes := explanationBoxes(v.open(t)); !strings.Contains(boxes, "SET ") || !strings.Contains(boxes, "\n") {
		t.Errorf("the diagram has:\n%s", boxes)
	}
}

func (v viewer) missedExpectation(t *testing.T) {
	const file = "nodes 3 zones=australia-southeast1-a,australia-southeast1-b,australia-southeast1-c\nclients 10 rate=20/s\n" +
		"6s kill primary for=3s\nexpect lost=0 outage<100ms\n"
	if err := os.WriteFile(filepath.Join(v.directory, "zones.sim"), []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	v.run(t, "view", "zones.sim", "--seed", "1")
	page := v.open(t)
	page.Screenshot("missed-expectation")
	first := Evaluate[string](page, `(() => {
		const box = byID("summary").getBoundingClientRect();
		return document.elementFromPoint(box.left + 40, box.top + 20).textContent;
	})()`)
	if !strings.Contains(first, "expected outage<100ms, but measured") {
		t.Errorf("the summary begins with %q", first)
	}
	Evaluate[bool](page, `press(page, "End"), byID("to-failure").click(), true`)
	if at := Evaluate[float64](page, "page.cursor.time / second"); at < 6 || at > 9 {
		t.Errorf("Failure goes to %v s", at)
	}
	labels := Evaluate[string](page, `(() => {
		const c = page.timeline.scene.getContext("2d"), labels = [];
		c.fillText = (text, x, y, most) => { if (text.startsWith("austr")) labels.push(text + (most ? " squeezed" : "")); };
		page.timeline.drawScene();
		delete c.fillText;
		return labels.sort().join();
	})()`)
	if labels != "australia-southeast1-a,australia-southeast1-b,australia-southeast1-c" {
		t.Errorf("the labels are %s", labels)
	}
	hosts := Evaluate[string](page, `page.search("client-1"), [...new Set(Array.from(page.hits.data.subarray(0, page.hits.length),
		(r) => page.run.who(r)).filter((host) => host.startsWith("client")))].join()`)
	if hosts != "client-1" {
		t.Errorf("client-1 finds the records of %s", hosts)
	}
}
