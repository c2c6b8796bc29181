"use strict";

// A Simulator is a proxy for the simulator, which runs in a web worker.
class Simulator {
  constructor() {
    this.worker = new Worker("worker.js");
    this.waiting = new Map();
    this.calls = 0;
    this.worker.onmessage = ({data: {id, reply}}) => {
      const {value, error} = JSON.parse(reply), {resolve, reject} = this.waiting.get(id);
      this.waiting.delete(id);
      if (error === undefined) resolve(value); else reject(new Error(error));
    };
  }

  // call calls a function of the simulator and returns a promise of its result.
  call(name, ...args) {
    const id = ++this.calls;
    return new Promise((resolve, reject) => {
      this.waiting.set(id, {resolve, reject});
      this.worker.postMessage({id, call: name, args});
    });
  }
}

// maxEventsAtOnce limits the events between two frames, so that the page stays responsive.
const maxEventsAtOnce = 2000;

// Live controls a simulation from the page: it starts runs, advances their time and injects faults.
class Live {
  constructor(page) {
    this.page = page;
    this.simulator = new Simulator();
    this.map = new HostMap(page, (call, ...args) => this.inject(call, ...args));
    this.playing = false;
    this.started = false;
    this.ended = false;
    this.touched = false;
    this.busy = false;
    this.opening = null;
    this.current = null; // what the simulator has said about the run when it started
    this.controls = this.build();
    page.play = () => this.play();
    this.unfollowOnInput();
  }

  // unfollowOnInput stops following the run when the user navigates.
  unfollowOnInput() {
    const {follow} = this.controls;
    for (const id of ["timeline", "overview", "log"]) byID(id).addEventListener("pointerdown", () => { follow.checked = false; });
    document.addEventListener("keydown", (e) => {
      if (!e.target.matches("input, select") && /^(Arrow|Page|Home|End|Enter)/.test(e.key)) follow.checked = false;
    });
  }

  // build creates the toolbar above the lanes.
  build() {
    const field = (label, input) => element("label", {}, label, input);
    const seed = element("input", {inputMode: "numeric", value: 42, className: "seed"}), nodes = element("input", {type: "number", min: 1, max: 50, placeholder: "auto", className: "small"});
    const scenario = element("select", {}), faults = element("input", {type: "checkbox", checked: true}), follow = element("input", {type: "checkbox", checked: true});
    const speed = element("input", {type: "range", min: -3, max: 2, step: 0.25, value: 0, title: "Ratio of virtual time to real time"});
    const start = element("button", {onclick: () => this.start(this.chosenOpening())}, "Start"), play = element("button", {onclick: () => this.play(), disabled: true}, "▶ Play");
    const step = element("button", {onclick: () => this.step(), disabled: true, title: "One event (.)"}, "Step");
    const end = element("button", {onclick: () => this.toEnd(), disabled: true, title: "Run to the end as fast as possible"}, "To the end");
    const save = element("button", {onclick: () => this.save(), disabled: true, title: "Download a file that repeats this run, with your faults and moves"}, "Save");
    const rate = element("output", {}), status = element("output", {className: "hash", id: "live-status"}), error = element("output", {className: "error"});
    speed.oninput = () => { rate.textContent = Number((10 ** speed.value).toPrecision(2)) + "×"; };
    speed.oninput();
    byID("live").append(field("Seed", seed), field("Scenario", scenario), field("Nodes", nodes), field(faults, "planned faults"), start,
      play, step, end, save, field("Speed", speed), rate, field(follow, "follow"), error, element("span", {className: "gap"}), status);
    return {seed, nodes, scenario, faults, follow, speed, start, play, step, end, save, status, error};
  }

  // begin loads the list of scenarios from the simulator, and plays the first run.
  async begin() {
    this.controls.status.textContent = "loading the simulator…";
    const {scenarios, sized, moves, opening} = await this.simulator.call("choices");
    this.map.controls.moves = moves;
    this.controls.scenario.append(...scenarios.map((name) => element("option", {}, name)));
    if (!sized) this.controls.nodes.parentElement.remove();
    this.controls.status.textContent = "";
    if (opening) this.choose(opening);
    await this.start(this.chosenOpening());
    this.ready = true;
  }

  // choose selects the simulator's opening run, which leaves the faults to the user.
  choose(opening) {
    const {seed, scenario, faults} = this.controls;
    this.opening = opening;
    seed.value = opening.seed;
    scenario.value = opening.scenario;
    faults.checked = false;
    // A user who picks a scenario expects its faults.
    scenario.addEventListener("change", () => { faults.checked = true; }, {once: true});
  }

  // chosenOpening returns the opening run if the controls still select it, so that Start repeats it.
  chosenOpening() {
    const {opening, controls: {seed, scenario, nodes, faults}} = this;
    if (!opening || faults.checked || nodes.value) return {};
    return scenario.value === opening.scenario && seed.value === String(opening.seed) ? opening : {};
  }

  // chosenNodes returns the number of nodes, or 0 for the scenario's own.
  chosenNodes() {
    const {nodes} = this.controls;
    if (nodes.validity.badInput || !/^\d{0,9}$/.test(nodes.value)) throw new Error("the number of nodes must be a whole number");
    return Number(nodes.value);
  }

  // start starts a run and advances it to its first event, or to the time from. The optional hint
  // says what to try.
  async start({from, hint} = {}) {
    const {seed, scenario, faults, error, play, step, end, save} = this.controls;
    this.setPlaying(false);
    error.textContent = "";
    await this.idle();
    try {
      this.current = await this.simulator.call("start", seed.value.trim(), faults.checked, JSON.stringify({nodes: this.chosenNodes(), scenario: scenario.value}));
    } catch (e) {
      error.textContent = e.message;
      return;
    }
    this.started = true;
    this.ended = this.touched = this.fastForward = false;
    this.map.clear();
    this.page.begin({title: `${scenario.value}, seed ${seed.value.trim()}, live`, space: this.page.run.meta.space, live: true, verdict: "", detail: ""});
    for (const button of [play, step, end, save]) button.disabled = false;
    this.page.extend(5 * second);
    this.page.fit();
    await this.advance(0, 1);
    if (from) await this.advance(from, 10 * maxEventsAtOnce);
    this.map.begin(hint, this.current.faultsEnd);
    byID("timeline").focus();
    this.setPlaying(true);
  }

  // idle waits until no call to advance is in progress.
  async idle() { while (this.busy) await new Promise((done) => setTimeout(done, 5)); }

  play() {
    if (!this.started || this.ended) return this.page.cursor.play();
    this.setPlaying(!this.playing);
  }

  setPlaying(on) {
    this.playing = on;
    this.fastForward = this.fastForward && on;
    this.controls.play.textContent = on ? "❚❚ Pause" : "▶ Play";
    byID("play").textContent = on ? "❚❚" : "▶";
    if (!on) return;
    this.last = performance.now();
    this.target = this.page.run.now;
    requestAnimationFrame(() => this.tick());
  }

  // tick advances virtual time by the elapsed real time multiplied by the speed.
  async tick() {
    if (!this.playing) return;
    const now = performance.now(), passed = Math.min(now - this.last, 100);
    this.last = now;
    this.target = Math.max(this.target, this.page.run.now - second) + passed * millisecond * 10 ** this.controls.speed.value;
    if (!this.busy) await this.advance(this.fastForward ? 1e18 : this.target, this.fastForward ? 5 * maxEventsAtOnce : maxEventsAtOnce);
    if (this.playing) requestAnimationFrame(() => this.tick());
  }

  async step(events = 1) {
    this.setPlaying(false);
    await this.idle();
    if (this.started && !this.ended) await this.advance(1e18, events);
  }

  // instant runs everything that is due now, and the first event after that.
  async instant() {
    await this.idle();
    if (this.started && !this.ended) await this.advance(this.page.run.now + 1, maxEventsAtOnce);
  }

  toEnd() {
    this.setPlaying(true);
    this.fastForward = true;
  }

  // advance continues the run and shows the new records.
  async advance(until, events) {
    this.busy = true;
    try {
      this.show(await this.simulator.call("advance", until, events));
    } catch (e) {
      this.controls.error.textContent = e.message;
      this.setPlaying(false);
    } finally {
      this.busy = false;
    }
  }

  show(progress) {
    const {page, controls} = this, {run, cursor, viewport} = page, before = run.records;
    page.append(progress.chunk);
    this.map.highlight(progress.chunk.messages);
    const hasHealed = run.now >= this.current.faultsEnd && progress.chunk.records.action?.includes(run.actions.indexOf("heal"));
    if (hasHealed) this.map.close("All faults have ended, and the run now checks the recovery.");
    if (controls.follow.checked && run.records > before) {
      const {span} = viewport;
      cursor.record = run.starts.data[run.starts.length - 1];
      viewport.show(run.now - span * 0.92, run.now + span * 0.08);
    }
    if (progress.ended) this.end(progress);
    page.redraw();
    this.map.draw();
    controls.status.textContent = `${formatTime(run.now, millisecond)} · ${plural(run.events, "event")} · hash ${run.hash}${this.touched ? " (with your changes)" : ""}`;
  }

  end(progress) {
    const {page, controls} = this;
    this.ended = true;
    this.map.close("The run has ended. Press Save to keep it, or Start to run it again.");
    this.setPlaying(false);
    for (const button of [controls.play, controls.step, controls.end]) button.disabled = true;
    if (progress.error) controls.error.textContent = progress.error;
    else page.conclude({...progress.meta, title: page.run.meta.title, live: true});
    page.viewport.fit();
    if (progress.meta && progress.meta.failure) page.goToFailure();
  }

  // save downloads the run's file.
  async save() {
    const text = await this.simulator.call("save");
    element("a", {href: URL.createObjectURL(new Blob([text], {type: "application/octet-stream"})), download: this.current.file}).click();
  }

  // inject starts or ends a fault, or begins a move.
  async inject(call, ...args) {
    this.controls.error.textContent = "";
    try {
      await this.simulator.call(call, ...args);
      this.touched = true;
      // show the fault and its immediate effects, such as a boot
      if (!this.playing) await this.instant();
    } catch (e) {
      this.controls.error.textContent = e.message;
    }
  }
}

keys.push([".", ["."], "live: one event", () => live.step()]);

// live is the Live, once the page is ready.
let live = null;
opened.then((page) => {
  live = new Live(page);
  live.begin().catch((e) => { live.controls.error.textContent = e.message; });
});
