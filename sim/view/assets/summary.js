"use strict";

// The Summary shows the run's result and its milestones. It shares the side panel with the
// inspector and the log.
class Summary {
  constructor(page) {
    this.page = page;
    this.element = byID("summary");
    byID("show-summary").addEventListener("click", () => this.show(true));
    byID("show-events").addEventListener("click", () => { this.show(false); page.moved(); });
  }

  // show switches the side panel to the summary or to the events.
  show(shown) {
    if (shown) this.draw();
    this.element.parentElement.classList.toggle("summary", shown);
    byID("show-summary").ariaPressed = shown;
    byID("show-events").ariaPressed = !shown;
  }

  draw() {
    const {run} = this.page, parts = [];
    let name = ""; // of the previous row, which is not repeated
    for (const line of run.meta.lines || []) {
      const row = /^([a-z]+(?: [a-z]+)?): (.*)$/.exec(line);
      if (!row) {
        parts.push(element("p", {}, line));
        continue;
      }
      if (parts.at(-1)?.tagName !== "DL") parts.push(element("dl", {}));
      parts.at(-1).append(element("dt", {}, row[1] === name ? "" : row[1]), element("dd", {}, row[2]));
      name = row[1];
    }
    const {story, detail} = run.meta;
    // The failure comes first, because a story that could not be shrunk is long.
    if (detail && (story || !parts.length)) parts.push(element("pre", {}, detail));
    if (story) parts.push(element("h2", {}, "The run"), element("pre", {}, story));
    if (!parts.length) parts.push(element("p", {}, `${run.meta.verdict || "running"}: ${plural(run.events, "event")} on ${plural(run.hosts.length, "host")}`));
    if (run.milestones.length) parts.push(element("h2", {}, "What happened"));
    for (const milestone of run.milestones.toSorted((a, b) => a.end - b.end)) {
      parts.push(element("button", {className: "milestone", onclick: () => { this.page.goToMilestone(milestone); this.show(true); }},
        element("span", {className: "quiet"}, formatTime(milestone.end, millisecond)), element("span", {}, milestone.text)));
    }
    this.element.replaceChildren(...parts);
  }
}
