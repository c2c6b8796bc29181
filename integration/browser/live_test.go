//go:build external

package browser

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/scenarios"
)

// serveLive builds the simulator in a directory, runs its command serve, and opens the page. It
// also returns the path of the program.
func serveLive(t *testing.T, dir string) (page *Page, program string) {
	t.Helper()
	page = Start(t, 1600, 1000)
	program = filepath.Join(t.TempDir(), "simulator")
	if output, err := exec.Command("go", "build", "-C", dir, "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	serve := exec.Command(program, "serve", "--addr", "127.0.0.1:0")
	out, err := serve.StdoutPipe()
	if err == nil {
		err = serve.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = serve.Process.Signal(os.Interrupt)
		if err := serve.Wait(); err != nil {
			t.Error(err)
		}
	})
	address, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	page.Open(strings.TrimSpace(address), "live !== null && live.ready")
	t.Cleanup(func() {
		if errors := page.Errors(); len(errors) > 0 {
			t.Errorf("the console shows %q", errors)
		}
	})
	return page, program
}

// start returns a JavaScript expression that starts a run in the live page.
func start(seed, scenario string) string {
	return `(async () => {
		live.controls.seed.value = ` + seed + `;
		live.controls.scenario.value = "` + scenario + `";
		live.controls.scenario.dispatchEvent(new Event("change"));
		await live.start();
		return live.controls.error.textContent;
	})()`
}

func TestLivePage(t *testing.T) {
	page, program := serveLive(t, "../../cmd/embersim")
	t.Run("opening", func(t *testing.T) { openingShowsAFailover(t, page.In(t)) })
	t.Run("same hash as native", func(t *testing.T) { matchesNativeRun(t, page.In(t)) })
	t.Run("map", func(t *testing.T) { mapIsReadable(t, page.In(t)) })
	t.Run("fault at a busy instant", func(t *testing.T) { faultAtBusyInstant(t, page.In(t)) })
	t.Run("manual faults", func(t *testing.T) { manualFaults(t, page.In(t)) })
	t.Run("every fault button", func(t *testing.T) { everyFaultButton(t, page.In(t)) })
	t.Run("two runs", func(t *testing.T) { secondRunForgetsTheFirst(t, page.In(t)) })
	t.Run("moves and saving", func(t *testing.T) { savedRunRepeats(t, page.In(t), program) })
	t.Run("start after a pause", func(t *testing.T) { startEndsAPause(t, page.In(t)) })
	t.Run("links", func(t *testing.T) { linksHealOneByOne(t, page.In(t)) })
	t.Run("in flight", func(t *testing.T) { datagramInFlightIsNotLost(t, page.In(t)) })
	t.Run("small windows", func(t *testing.T) { logStaysVisible(t, page.In(t)) })
	t.Run("seeds", func(t *testing.T) { seedsAreExact(t, page.In(t)) })
	t.Run("invalid settings", func(t *testing.T) { invalidSettingsAreReported(t, page.In(t)) })
}

// openingShowsAFailover follows the hint of the run with which the page opens.
func openingShowsAFailover(t *testing.T, page *Page) {
	page.Await("live.playing")
	page.Screenshot("live-opening")
	const hosts = `[...document.querySelectorAll("#map .host")]`
	const primaries = hosts + `.filter((host) => host.classList.contains("leading")).map((host) => host.ariaLabel).join()`
	if got := Evaluate[string](page, primaries); got != "node-1,node-2,node-3" {
		t.Fatalf("the primaries are %s", got)
	}
	Evaluate[bool](page, hosts+`[0].dispatchEvent(new MouseEvent("click"))`)
	Evaluate[bool](page, `[...document.querySelectorAll("#map button")].find((b) => b.textContent === "Kill").click(), true`)
	page.Await(primaries + ` === "node-2,node-3,node-4"`)
	page.Screenshot("live-failover")

	Evaluate[bool](page, "live.controls.start.click(), true")
	page.Await("live.playing")
	if hint := Evaluate[string](page, "live.map.controls.element.textContent"); !strings.Contains(hint, "press Kill") {
		t.Errorf("after Start, the hint is %q", hint)
	}
}

func matchesNativeRun(t *testing.T, page *Page) {
	scenario, err := scenarios.Find("swarm")
	if err != nil {
		t.Fatal(err)
	}
	native, err := scenario.Run(scenarios.Options{Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	if message := Evaluate[string](page, start("1", "swarm")); message != "" {
		t.Fatal(message)
	}
	page.Await("page.run.now > 2e8")
	page.Screenshot("live")
	begun := time.Now()
	Evaluate[bool](page, "live.toEnd(), true")
	page.Await("live.ended && !page.timeline.requested")
	if n := Evaluate[int](page, `live.map.choose(0, null), document.querySelectorAll("#map button").length`); n != 0 {
		t.Errorf("a run that has ended offers %d buttons", n)
	}
	t.Logf("%d events ran in the browser in %v", native.Events, time.Since(begun))
	page.Screenshot("live-end")
	status := Evaluate[string](page, `byID("live-status").textContent`)
	if hash := Evaluate[string](page, "page.run.hash"); hash != native.Hash || !strings.Contains(status, "hash "+native.Hash) {
		t.Errorf("in the browser the run has hash %s (%s), natively %s", hash, status, native.Hash)
	}
	if verdict := Evaluate[string](page, `byID("verdict").textContent`); verdict != string(native.Verdict) {
		t.Errorf("in the browser the verdict is %q, natively %q", verdict, native.Verdict)
	}
}

// mapIsReadable checks that the circles and labels of a run with many hosts lie inside the map, and
// that no two circles overlap.
func mapIsReadable(t *testing.T, page *Page) {
	Evaluate[bool](page, `live.controls.nodes.value = 12, true`)
	message := Evaluate[string](page, start("42", "swarm"))
	Evaluate[bool](page, `live.controls.nodes.value = "", true`)
	if message != "" {
		t.Fatal(message)
	}
	page.Await(`document.querySelectorAll("#map circle").length > 12`)
	flaws := Evaluate[[]string](page, `(() => {
		const frame = document.querySelector("#map svg").getBoundingClientRect(), flaws = [];
		const boxes = (selector) => [...document.querySelectorAll(selector)].map((e) => e.getBoundingClientRect());
		const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
		const inside = (a) => a.left >= frame.left && a.right <= frame.right && a.top >= frame.top && a.bottom <= frame.bottom;
		boxes("#map circle").forEach((a, i, all) => {
			if (all.slice(0, i).some((b) => overlap(a, b))) flaws.push(page.run.hosts[i] + " overlaps another host");
		});
		if (!boxes("#map circle, #map text").every((a) => a.width === 0 || inside(a))) flaws.push("a host or a label is clipped");
		return flaws;
	})()`)
	if len(flaws) > 0 {
		t.Error(flaws)
	}
}

// faultAtBusyInstant pauses a node at time 0, when all nodes are about to start. The page must show
// the pause although many other events are due at that instant.
func faultAtBusyInstant(t *testing.T, page *Page) {
	look := Evaluate[string](page, `(async () => {
		live.controls.seed.value = 1;
		live.controls.scenario.value = "steady";
		await live.start();
		live.setPlaying(false); // before the first frame
		const before = [page.run.now, page.run.events].join();
		await live.inject("apply", "0s pause hosts=node-4");
		return [before, document.querySelectorAll("#map .host")[3].classList.contains("paused"), live.controls.error.textContent].join();
	})()`)
	if look != "0,1,true," {
		t.Errorf("instant, events, paused, error: %s", look)
	}
}

func manualFaults(t *testing.T, page *Page) {
	Evaluate[string](page, start("1", "steady"))
	page.Await("page.run.now > 3e8")
	page.Press(" ") // stop
	page.Await("!live.playing && !live.busy")
	before := Evaluate[int](page, "page.run.events")
	page.Press(".")
	page.Await("!live.busy && page.run.events > 0")
	if after := Evaluate[int](page, "page.run.events"); after != before+1 {
		t.Errorf("one step leads from event %d to %d", before, after)
	}
	// Cut the link between the first two nodes, pause the third and kill the fourth, by clicking.
	Evaluate[bool](page, `(async () => {
		const click = (target) => target.dispatchEvent(new MouseEvent("click", {bubbles: true}));
		const press = (label) => click([...document.querySelectorAll("#map button")].find((b) => b.textContent === label));
		click(document.querySelector("#map .grip"));
		press("Cut");
		click(document.querySelectorAll("#map .host")[2]);
		press("Pause");
		click(document.querySelectorAll("#map .host")[3]);
		press("Kill");
		return true;
	})()`)
	Evaluate[bool](page, `live.controls.speed.value = 1, live.setPlaying(true), true`)
	page.Await("page.run.now > 8e9")
	page.Press(" ")
	page.Await("!live.playing && !live.busy")
	page.Screenshot("live-faults")
	look := Evaluate[string](page, `[document.querySelectorAll("#map .link.cut").length > 0,
		document.querySelectorAll("#map .host")[2].classList.contains("paused"),
		document.querySelectorAll("#map .host")[3].classList.contains("down"),
		page.run.tracks[0].find((track) => track.name === "suspects").empty, live.touched, live.controls.error.textContent].join()`)
	if look != "true,true,true,false,true," {
		t.Errorf("cut, paused, down, no suspicions, touched, error: %s", look)
	}
	press := func(label string) {
		Evaluate[bool](page, `[...document.querySelectorAll("#map button")].find((b) => b.textContent === "`+label+`").click(), true`)
	}
	press("Start")
	page.Await(`!live.busy && !document.querySelectorAll("#map .host")[3].classList.contains("down")`)
	press("Lose 30%")
	page.Await(`!live.busy && page.run.faults.some((f) => f.kind === "loss" && f.end === Infinity)`)
	press("End all faults")
	page.Await(`!live.busy && page.run.faults.every((f) => f.end < Infinity)`)
}

// everyFaultButton starts and ends each fault that the page has a button for: on a machine, its
// clocks, its disk, all its links and a single link.
func everyFaultButton(t *testing.T, page *Page) {
	Evaluate[string](page, start("2", "steady"))
	page.Await("page.run.now > 3e8")
	page.Press(" ")
	page.Await("!live.playing && !live.busy")
	click := func(what string) {
		Evaluate[bool](page, what+`.dispatchEvent(new MouseEvent("click", {bubbles: true})), true`)
		page.Await("!live.busy")
	}
	press := func(label string) {
		button := `[...document.querySelectorAll("#map button")].find((b) => b.textContent === "` + label + `")`
		page.Await(button + " !== undefined")
		click(button)
	}
	const active = `page.run.faults.filter((f) => f.end === Infinity).map((f) => f.kind).sort().join()`
	for _, test := range []struct {
		chosen string
		begin  []string
		end    []string
		faults string
	}{
		{`document.querySelectorAll("#map .host")[1]`, []string{"Slow down"}, []string{"Speed up"}, "slow"},
		{`document.querySelectorAll("#map .host")[1]`, []string{"Clock +10 s", "Clock 10% fast"},
			[]string{"Undo clock jump", "Stop clock drift"}, "clock-drift,wall-jump"},
		{
			`document.querySelectorAll("#map .host")[2]`, []string{"Slow disk", "Full disk", "Unreadable disk"},
			[]string{"Normal disk", "Free disk", "Readable disk"}, "disk-full,disk-read-error,disk-slow",
		},
		{`document.querySelectorAll("#map .host")[0]`, []string{"Isolate", "Lose 30%"}, []string{"Rejoin", "No loss"}, "loss,partition"},
		{
			`document.querySelectorAll("#map .grip")[1]`, []string{"Throttle", "Delay", "Lose 30%", "Cut"},
			[]string{"Full speed", "No delay", "No loss", "Heal"}, "delay,loss,partition,throttle",
		},
	} {
		click(test.chosen)
		for _, label := range test.begin {
			press(label)
		}
		page.Await("!live.busy && " + active + ` === "` + test.faults + `"`)
		if strings.Contains(test.faults, "throttle") || strings.Contains(test.faults, "disk") {
			page.Screenshot("live-" + strings.ReplaceAll(test.faults, ",", "-"))
		}
		for _, label := range test.end {
			press(label)
		}
		page.Await("!live.busy && " + active + ` === ""`)
	}
	if message := Evaluate[string](page, "live.controls.error.textContent"); message != "" {
		t.Error(message)
	}
}

func invalidSettingsAreReported(t *testing.T, page *Page) {
	Evaluate[bool](page, `live.controls.nodes.value = 5000, true`)
	if message := Evaluate[string](page, start("1", "steady")); !strings.Contains(message, "from 1 to 1000") {
		t.Errorf("5000 nodes give %q", message)
	}
}
