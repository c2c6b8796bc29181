"use strict";

// The Summary shows the run's result and its milestones. It shares the side panel with the
// inspector and the log.
class Summary {
  constructor(page) {
    this.page = page;
    this.element = byID("summary");
    this.progress = element("p", {});
    this.drawn = {};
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

  // refresh follows a run that goes on. It keeps the buttons while they are current, because a click
  // on one that is being replaced would be lost.
  refresh() {
    const {run} = this.page;
    if (byID("show-summary").ariaPressed !== "true") return;
    if (this.drawn.meta !== run.meta || this.drawn.milestones !== run.milestones) this.draw();
    else this.progress.textContent = this.describeProgress();
  }

  describeProgress() {
    const {run} = this.page;
    return `${run.meta.verdict || "running"}: ${plural(run.events, "event")} on ${plural(run.hosts.length, "host")}`;
  }

  draw() {
    const {run} = this.page, {story, detail} = run.meta, parts = [];
    this.drawn = {meta: run.meta, milestones: run.milestones};
    if (detail) parts.push(element("pre", {className: "failure"}, detail));
    let name = ""; // of the previous row, which is not repeated
    for (const line of run.meta.lines || []) {
      const row = /^([a-z]+(?: [a-z]+)?): (.*)$/.exec(line);
      if (!row) {
        parts.push(element("p", {}, line));
        continue;
      }
      if (parts.at(-1)?.tagName !== "DL") parts.push(element("dl", {}));
      const isMissed = row[1] === "expected" && row[2].includes(" is missed");
      parts.at(-1).append(element("dt", {}, row[1] === name ? "" : row[1]), element("dd", {className: isMissed ? "missed" : ""}, row[2]));
      name = row[1];
    }
    if (story) parts.push(element("h2", {}, "The run"), element("pre", {}, story));
    this.progress.textContent = this.describeProgress();
    if (!parts.length) parts.push(this.progress);
    if (run.milestones.length) parts.push(element("h2", {}, "What happened"));
    for (const milestone of run.milestones.toSorted((a, b) => a.end - b.end)) {
      parts.push(element("button", {className: "milestone", onclick: () => { this.page.goToMilestone(milestone); this.show(true); }},
        element("span", {className: "quiet"}, formatTime(milestone.end, millisecond)), element("span", {}, milestone.text)));
    }
    this.element.replaceChildren(...parts);
  }
}
