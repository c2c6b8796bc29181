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

// startOpening starts the run with which the page opens, and stops it where the user takes over.
func startOpening(page *Page) {
	Evaluate[bool](page, `(async () => {
		live.controls.nodes.value = "";
		live.choose(live.opening);
		await live.start(live.chosenOpening());
		live.setPlaying(false);
		await live.idle();
		return true;
	})()`)
}

// selectHost clicks a host of the map.
func selectHost(page *Page, name string) {
	Evaluate[bool](page, `document.querySelector('#map .host[aria-label="`+name+`"]').dispatchEvent(new MouseEvent("click"))`)
}

// pressButton clicks a button of the map, and waits until the simulator has followed.
func pressButton(page *Page, label string) {
	button := `[...document.querySelectorAll("#map button")].find((b) => b.textContent === "` + label + `")`
	page.Await(button + " !== undefined")
	Evaluate[bool](page, button+`.click(), true`)
	settle(page)
}

func settle(page *Page) { page.Await("live.simulator.waiting.size === 0 && !live.busy") }

// playFor advances the run by some seconds.
func playFor(page *Page, seconds float64) {
	Evaluate[bool](page, fmt.Sprintf(`live.advance(page.run.now + %f * second, 1e6).then(() => true)`, seconds))
}

func playToTheEnd(page *Page) {
	Evaluate[bool](page, "live.toEnd(), true")
	page.Await("live.ended && !page.timeline.requested")
}

const summaryText = `byID("summary").innerText`

func secondRunForgetsTheFirst(t *testing.T, page *Page) {
	startOpening(page)
	selectHost(page, "node-1")
	if text := Evaluate[string](page, `byID("map").innerText`); !strings.Contains(text, "All faults end at 60 s") {
		t.Errorf("the map does not say when the faults end:\n%s", text)
	}
	pressButton(page, "Kill")
	Evaluate[bool](page, `byID("show-summary").click(), true`)
	playFor(page, 4)
	if text := Evaluate[string](page, summaryText); !strings.Contains(text, "replaces node-1") {
		t.Errorf("the summary has not followed the run:\n%s", text)
	}
	playToTheEnd(page)
	page.Screenshot("live-first-run")
	const outages = `page.run.milestones.filter((m) => m.kind === "outage").length`
	if Evaluate[int](page, outages) == 0 || !strings.Contains(Evaluate[string](page, summaryText), "kill of node-1") {
		t.Errorf("the first run lacks its outage:\n%s", Evaluate[string](page, summaryText))
	}
	startOpening(page)
	playToTheEnd(page)
	if n := Evaluate[int](page, outages); n > 0 || strings.Contains(Evaluate[string](page, summaryText), "node-1") {
		t.Errorf("the second run, in which nothing was killed, has %d outages:\n%s", n, Evaluate[string](page, summaryText))
	}
	Evaluate[bool](page, `byID("show-events").click(), true`)
}

// savedRunRepeats moves slots in both ways amid faults, and replays the file that Save downloads.
func savedRunRepeats(t *testing.T, page *Page, program string) {
	startOpening(page)
	selectHost(page, "node-1")
	page.Screenshot("live-moves")
	pressButton(page, "Move atomically")
	playFor(page, 2)
	selectHost(page, "node-3")
	pressButton(page, "Move key by key") // as many as the page proposes
	playFor(page, 0.1)
	pressButton(page, "Isolate")
	playFor(page, 3)
	pressButton(page, "Rejoin")
	selectHost(page, "node-2")
	pressButton(page, "Crash")
	playToTheEnd(page)
	moves := Evaluate[string](page, `page.run.milestones.map((m) => m.text).join("\n")`)
	if !strings.Contains(moves, "100 slots moved from shard 1 to shard 2, atomically") ||
		!strings.Contains(moves, "to shard 1, key by key") {
		t.Errorf("the run lacks a migration:\n%s", moves)
	}
	if verdict := Evaluate[string](page, "page.run.meta.verdict + page.run.meta.detail"); verdict != "ok" {
		t.Error(verdict)
	}
	download := Evaluate[[2]string](page, `new Promise((done) => {
		const click = HTMLAnchorElement.prototype.click;
		HTMLAnchorElement.prototype.click = async function () {
			HTMLAnchorElement.prototype.click = click;
			done([this.download, await (await fetch(this.href)).text()]);
		};
		live.controls.save.click();
	})`)
	path := filepath.Join(t.TempDir(), download[0])
	if err := os.WriteFile(path, []byte(download[1]), 0o644); err != nil {
		t.Fatal(err)
	}
	hash := Evaluate[string](page, "page.run.hash")
	output, err := exec.Command(program, "replay", path).CombinedOutput()
	if err != nil || !strings.Contains(string(output), "hash "+hash) {
		t.Errorf("the live run has the hash %s, but its file gives %v:\n%s", hash, err, output)
	}
}

func startEndsAPause(t *testing.T, page *Page) {
	startOpening(page)
	selectHost(page, "node-4")
	for _, label := range []string{"Pause", "Kill", "Start"} {
		pressButton(page, label)
	}
	playFor(page, 0.1)
	if state := Evaluate[string](page, "page.run.fact(page.run.tracks[3][0], Infinity).value"); state != "up" {
		t.Errorf("the node is %s", state)
	}
}

func linksHealOneByOne(t *testing.T, page *Page) {
	const cut = `[1, 2, 3].map((peer) => live.map.controls.cuts(0, peer).length).join()`
	clickLink := func() {
		Evaluate[bool](page, `document.querySelector("#map .grip").dispatchEvent(new MouseEvent("click"))`)
		settle(page)
	}
	startOpening(page)
	clickLink()
	pressButton(page, "Delay")
	if got := Evaluate[string](page, cut); got != "0,0,0" {
		t.Errorf("selecting a link has made these cuts: %s", got)
	}
	selectHost(page, "node-1")
	pressButton(page, "Isolate")
	clickLink()
	if got := Evaluate[string](page, cut); got != "0,1,1" {
		t.Errorf("after a click on the first link, the cuts are %s", got)
	}
	selectHost(page, "node-1")
	pressButton(page, "Rejoin")
	if got := Evaluate[string](page, cut); got != "0,0,0" {
		t.Errorf("after Rejoin, the cuts are %s", got)
	}
}

func datagramInFlightIsNotLost(t *testing.T, page *Page) {
	startOpening(page)
	drawing := Evaluate[string](page, `(async () => {
		const {run, cursor} = page, sends = () => run.isUnreceived(run.records - 1) || run.isUnreceived(run.records - 2);
		do await live.step(); while (!sends());
		const drawn = [], [arrow, cross] = [paintArrow, paintCross];
		paintArrow = (c, ...rest) => { if (c.getLineDash().length) drawn.push("arrow"); arrow(c, ...rest); };
		paintCross = (...all) => { drawn.push("cross"); cross(...all); };
		cursor.goTo(run.records - 1);
		page.viewport.show(run.now - millisecond, run.now + millisecond);
		page.timeline.stale = true;
		page.timeline.draw();
		[paintArrow, paintCross] = [arrow, cross];
		return [...new Set(drawn)].join();
	})()`)
	page.Screenshot("live-in-flight")
	if drawing != "arrow" {
		t.Errorf("the page has drawn %q", drawing)
	}
}

func logStaysVisible(t *testing.T, page *Page) {
	defer page.do(chromedp.EmulateViewport(1600, 1000))
	startOpening(page)
	selectHost(page, "node-1")
	for _, size := range [][2]int64{{1280, 800}, {1366, 768}} {
		page.do(chromedp.EmulateViewport(size[0], size[1]))
		drawn(page)
		page.Screenshot(fmt.Sprint("live-", size[0]))
		visible := Evaluate[float64](page, `Math.min(byID("log").getBoundingClientRect().bottom,
			document.querySelector("footer").getBoundingClientRect().top) - byID("log").getBoundingClientRect().top`)
		if visible < 57 {
			t.Errorf("at %v, the log shows %v px, which is less than three lines", size, visible)
		}
	}
}

func seedsAreExact(t *testing.T, page *Page) {
	const large = "9007199254740993"
	if message := Evaluate[string](page, start(`"`+large+`"`, "steady")); message != "" {
		t.Fatal(message)
	}
	if text := Evaluate[string](page, `live.simulator.call("save")`); !strings.Contains(text, "\nseed "+large+"\n") {
		t.Errorf("the run does not have the seed %s:\n%.300s", large, text)
	}
	for _, seed := range []string{`"-1"`, `""`, `"1.5"`, `"18446744073709551616"`} {
		if message := Evaluate[string](page, start(seed, "steady")); !strings.Contains(message, "the seed must be a whole number") {
			t.Errorf("the seed %s gives %q", seed, message)
		}
	}
	Evaluate[bool](page, `live.controls.nodes.value = 2.5, true`)
	if message := Evaluate[string](page, start("1", "steady")); !strings.Contains(message, "nodes must be a whole number") {
		t.Errorf("2.5 nodes give %q", message)
	}
}
