"use strict";

// A Page connects the run, the viewport, and the components that draw and navigate.
class Page {
  constructor(meta, actions) {
    this.run = new Run(meta, actions);
    this.palette = new Palette();
    this.viewport = new Viewport(1);
    this.filter = new Filter(this.run);
    this.hits = new Column(Int32Array);
    this.messages = "event"; // which to draw: "event", "all" or "none"
    this.operation = -1; // index of the selected operation
    this.rows = new Rows(this.run);
    this.overview = {drawWindow() {}};
    this.cursor = new Cursor(this);
    this.timeline = new Timeline(this);
    this.overview = new Overview(this);
    this.log = new Log(this);
    this.inspector = new Inspector(this);
    this.summary = new Summary(this);
    this.summary.show(false);
    this.connect();
    listenToKeys(this);
    fillHelp(this);
    this.conclude(meta);
  }

  // begin switches to a new, empty run.
  begin(meta) {
    this.run = new Run(meta, this.run.actions);
    this.filter.begin(this.run);
    this.hits = new Column(Int32Array);
    this.rows = new Rows(this.run, this.rows.details);
    this.cursor.record = 0;
    this.operation = -1;
    this.viewport.limit = 1;
    this.fillFilters();
    this.conclude(meta);
  }

  // append adds a chunk of the run.
  append(chunk) {
    const from = this.run.records;
    this.run.append(chunk);
    if (chunk.hosts) this.fillFilters();
    if (this.filter.searching) { // an answer can make the earlier records of its operation match
      this.hits = this.filter.matches();
    } else {
      const more = this.filter.matches(from);
      for (let i = 0; i < more.length; i++) this.hits.push(more.data[i]);
    }
    this.rows.layOut(this.filter.hiddenHosts);
    this.extend(this.run.now);
  }

  // extend makes the time axis reach at least limit.
  extend(limit) { this.viewport.limit = Math.max(this.viewport.limit, limit, 1); }

  // conclude shows the run's title and result.
  conclude(meta) {
    this.run.meta = meta;
    this.run.unexplained = new Set(meta.unexplained || []);
    this.run.addMilestones(meta.milestones);
    this.rows.layOut(this.filter.hiddenHosts);
    this.timeline.resize();
    byID("explanation").querySelector("iframe").srcdoc = "";
    byID("title").textContent = meta.title;
    const verdict = byID("verdict");
    verdict.hidden = !meta.verdict;
    verdict.textContent = meta.verdict;
    verdict.title = meta.detail;
    verdict.className = "verdict " + (meta.verdict === "ok" ? "good" : "bad");
    byID("to-failure").hidden = !meta.failure;
    byID("explain").hidden = !meta.explanation && !meta.detail;
  }

  // redraw draws everything.
  redraw() {
    this.overview.drawBackground();
    this.log.refresh();
    this.summary.refresh();
    this.moved();
  }

  // moved updates the page after the cursor has moved.
  moved() {
    const {run, cursor} = this, operations = run.operations, chosen = this.operation;
    if (chosen >= 0 && (cursor.time < operations.call[chosen] || cursor.time > operations.end[chosen])) this.operation = -1;
    this.panels ||= requestAnimationFrame(() => {
      this.panels = 0;
      this.inspector.draw(); // first, because it determines the log's height
      this.log.reveal();
    });
    this.timeline.invalidate();
    const event = run.records ? run.event.data[cursor.record] : 0;
    byID("clock").textContent = `${(cursor.time / second).toFixed(9)} s · event ${formatCount(event)} of ${formatCount(run.events)}`;
    clearTimeout(this.announcing);
    this.announcing = setTimeout(() => {
      if (run.records) byID("announce").textContent = `${run.who(cursor.record)} ${run.what(cursor.record)}`.slice(0, 200);
    }, 300);
  }

  // play starts or stops automatic stepping.
  play() { this.cursor.play(); }

  zoom(factor) {
    const x = this.viewport.x(this.cursor.time), inside = x > this.viewport.left && x < this.viewport.right;
    this.viewport.zoom(factor, inside ? x : (this.viewport.left + this.viewport.right) / 2);
    this.timeline.invalidate();
  }

  pan(part) {
    this.viewport.pan(part * this.viewport.width);
    this.timeline.invalidate();
  }

  fit() {
    this.viewport.fit();
    this.timeline.invalidate();
  }

  // goToFailure shows the failure's cause, or the operations that are not linearizable, or else the
  // event at which the run failed.
  goToFailure() {
    const {run, viewport} = this, failure = run.meta.failure, operations = run.operations;
    if (!failure) return;
    if (failure.cause) return this.goToCause(failure.cause);
    const wrong = [...run.unexplained].map((id) => operations.byID.get(id)).filter((i) => i !== undefined);
    const offender = wrong.filter((i) => operations.end[i] !== Infinity).sort((a, b) => operations.end[b] - operations.end[a])[0];
    if (offender === undefined) {
      viewport.show(failure.time - second, failure.time + second / 4);
      this.cursor.goTo(run.recordAt(failure.time));
      return;
    }
    const start = Math.min(...wrong.map((i) => operations.call[i])), end = operations.end[offender];
    viewport.show(start - (end - start) * 0.2, end + (end - start) * 0.2);
    this.rows.revealLane(operations.host[offender], this.timeline.height);
    this.operation = offender;
    this.cursor.goTo(run.recordAt(end));
  }

  // goToCause shows a span of time with what has followed, and selects the operation that lasts so long.
  goToCause({time, end, operation}) {
    const index = this.run.operations.byID.get(operation);
    if (index === undefined) return this.goToMilestone({time, end});
    this.viewport.show(time - second / 2, end + 2 * second);
    this.rows.revealLane(this.run.operations.host[index], this.timeline.height);
    this.selectOperation(index);
  }

  // goToMilestone shows a milestone with the seconds that led to it.
  goToMilestone({time, end}) {
    const margin = Math.max(second, (end - time) / 2);
    this.viewport.show(time - 2 * margin, end + margin);
    this.cursor.goTo(this.run.recordAt(end));
  }

  toggleDetails() {
    byID("details").ariaPressed = this.rows.details = !this.rows.details;
    this.refilter();
  }

  // goToFragment applies the URL fragment: event=N, span=SECONDS, search=WORDS, messages=all|none
  // and theme=light|dark.
  goToFragment(fragment) {
    const wanted = new URLSearchParams(fragment), {run, viewport} = this;
    if (wanted.has("theme")) {
      document.documentElement.dataset.theme = wanted.get("theme");
      this.repaint();
    }
    if (wanted.has("messages")) this.setMessages(wanted.get("messages"));
    if (wanted.has("search")) this.search(byID("search").value = wanted.get("search"));
    if (wanted.has("event")) {
      const i = firstFrom(run.event.data, run.records, Number(wanted.get("event")));
      const span = Number(wanted.get("span")) * second || viewport.span;
      viewport.show(run.time.data[i] - span / 2, run.time.data[i] + span / 2);
      this.cursor.goTo(i);
    }
  }

  selectOperation(index) {
    this.operation = index;
    this.cursor.goTo(this.run.recordAt(this.run.operations.call[index]));
  }

  // nextUnusualOperation selects the next or previous operation that was retried, refused or has an
  // unknown outcome. During a search it considers only those that match.
  nextUnusualOperation(by) {
    const {run, cursor} = this, operations = run.operations, here = this.operation >= 0 ? operations.call[this.operation] : cursor.time;
    let best = -1;
    for (let i = 0; i < operations.length; i++) {
      if (this.filter.searching && !this.filter.operations.has(i)) continue;
      const unusual = operations.attempts[i].length > 3 || operations.outcome[i] > 1, ahead = (operations.call[i] - here) * by;
      if (unusual && ahead > 0 && (best < 0 || ahead < (operations.call[best] - here) * by)) best = i;
    }
    if (best < 0) return;
    this.rows.revealLane(operations.host[best], this.timeline.height);
    this.selectOperation(best);
  }

  explain() {
    const {explanation, detail} = this.run.meta, dialog = byID("explanation"), frame = dialog.querySelector("iframe");
    if (!explanation && !detail) return;
    byID("explanation-text").textContent = detail;
    frame.hidden = !explanation;
    dialog.showModal();
    // Load the frame after showing it, because its page measures itself.
    if (explanation && !frame.srcdoc) frame.srcdoc = explanation;
  }

  setMessages(which) {
    this.messages = byID("messages").value = which;
    this.timeline.invalidate();
  }

  nextMessages() {
    const order = ["event", "all", "none"];
    this.setMessages(order[(order.indexOf(this.messages) + 1) % order.length]);
  }

  toggleTheme() {
    const root = document.documentElement, dark = matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = (root.dataset.theme || (dark ? "dark" : "light")) === "dark" ? "light" : "dark";
    this.repaint();
  }

  // repaint redraws the page after a change of theme.
  repaint() {
    this.palette = new Palette();
    fillHelp(this);
    this.fillFilters();
    this.redraw();
  }

  search(query) {
    this.filter.query = query;
    this.summary.show(false);
    this.refilter();
    byID("hits").textContent = this.filter.searching ? plural(this.hits.length, "hit") : "";
  }

  refilter() {
    this.hits = this.filter.matches();
    this.rows.layOut(this.filter.hiddenHosts);
    this.rows.scrollBy(0, this.timeline.height);
    this.redraw();
  }

  fillFilters() {
    const {filter, run, palette} = this, box = byID("filters"), parts = [element("h2", {}, "Events")];
    const labels = {received: "received", sent: "sent", timer: "deadlines and timers", input: "inputs", machine: "start, stop, disk", trouble: "faults", note: "notes"};
    const option = (text, checked, change, colour) => {
      const swatch = element("span", {className: "swatch"});
      swatch.style.background = colour;
      parts.push(element("label", {}, element("input", {type: "checkbox", checked, onchange: (e) => { change(e.target.checked); this.refilter(); }}), swatch, text));
    };
    categories.forEach((name, i) => option(labels[name], filter.categories[i], (on) => { filter.categories[i] = on; }, palette[name]));
    parts.push(element("h2", {}, "Hosts"));
    run.hosts.forEach((name, host) => option(name, !filter.hiddenHosts.has(host), (on) => {
      if (on) filter.hiddenHosts.delete(host); else filter.hiddenHosts.add(host);
    }, "transparent"));
    box.replaceChildren(...parts);
  }

  connect() {
    const on = (id, name, f) => byID(id).addEventListener(name, f);
    let waiting = 0;
    on("search", "input", (e) => { clearTimeout(waiting); waiting = setTimeout(() => this.search(e.target.value), 120); });
    on("search", "keydown", (e) => {
      if (e.key === "Enter") { clearTimeout(waiting); this.search(e.target.value); this.cursor.hit(e.shiftKey ? -1 : 1); }
      if (e.key === "Escape") { e.target.value = ""; this.search(""); this.timeline.element.focus(); }
    });
    const menu = byID("filters").parentElement;
    document.addEventListener("keydown", (e) => {
      if (e.key !== "Escape" || !menu.open) return;
      menu.open = false;
      menu.querySelector("summary").focus();
    });
    on("next-hit", "click", () => this.cursor.hit(1));
    on("previous-hit", "click", () => this.cursor.hit(-1));
    on("messages", "change", (e) => this.setMessages(e.target.value));
    on("details", "click", () => this.toggleDetails());
    on("theme", "click", () => this.toggleTheme());
    on("help", "click", () => byID("help-dialog").showModal());
    on("to-failure", "click", () => this.goToFailure());
    on("explain", "click", () => this.explain());
    on("back", "click", () => this.cursor.step(-1));
    on("forward", "click", () => this.cursor.step(1));
    on("play", "click", () => this.play());
    on("zoom-in", "click", () => this.zoom(0.5));
    on("zoom-out", "click", () => this.zoom(2));
    on("fit", "click", () => this.fit());
    for (const button of document.querySelectorAll("[data-key]")) button.addEventListener("click", () => press(this, button.dataset.key));
    for (const button of document.querySelectorAll("[data-close]")) button.addEventListener("click", () => button.closest("dialog").close());
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.repaint());
  }
}

// unpack decodes the output of pack in page.go.
async function unpack(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return JSON.parse(await new Response(stream).text());
}

// page is the Page, once the data has been unpacked.
let page = null;

// opened resolves when the page is ready.
const opened = unpack(packedRun).then(({meta, actions, chunks}) => {
  document.querySelector("aside").classList.toggle("story", Boolean(meta.story));
  page = new Page(meta, actions);
  for (const chunk of chunks) page.append(chunk);
  page.fit();
  page.redraw();
  if (meta.failure) page.goToFailure();
  // A run with a story is shrunk, so everything before its failure matters.
  if (meta.story) page.viewport.show(-0.02 * page.viewport.end, page.viewport.end);
  if (meta.story || (meta.lines?.length && (!meta.failure || meta.failure.cause))) page.summary.show(true);
  page.goToFragment(location.hash.slice(1));
  byID("timeline").focus();
  if (meta.sequence) new Sequence(page, meta.sequence).show(!/event=|search=/.test(location.hash));
  performance.mark("opened");
  return page;
});
