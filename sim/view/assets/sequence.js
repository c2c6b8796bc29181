"use strict";

// The Sequence shows the calls and messages of a run as a sequence diagram, in place of the timeline. Each row
// has its text beside the hosts' columns, because a statement is far longer than its arrow.
class Sequence {
  static column = 92; // pixels for each host
  static bar = 9; // pixels for each concurrent transaction
  static colours = ["received", "note", "machine", "input", "cursor"];

  static names(list) { return list ? list.split(",") : []; }

  constructor(page, steps) {
    this.page = page;
    this.steps = steps;
    this.hosts = this.orderHosts();
    this.requests = [...new Set(steps.map((s) => s.request).filter(Boolean))];
    this.bars = this.placeBars();
    this.flights = this.placeFlights();
    this.partitions = this.placePartitions();
    const labels = page.run.meta.labels || {};
    const label = (name) => Object.hasOwn(labels, name) ? [element("small", {className: "quiet"}, labels[name])] : [];
    const names = this.hosts.map((name) => element("b", {title: name}, name, ...label(name)));
    const failure = element("span", {className: "text tone-3"}, page.run.meta.failure?.text.split("\n")[0] ?? "");
    if (steps.some((s) => s.tone === 2)) failure.append(element("span", {className: "quiet"}, "\u2003Yellow rows conflict. Red rows are faults and errors."));
    const head = element("div", {className: "step head"}, element("span", {}), element("span", {className: "lanes"}, ...names), failure);
    const box = byID("sequence");
    box.style.setProperty("--column", Sequence.column + "px");
    box.style.setProperty("--hosts", this.hosts.length);
    box.replaceChildren(head, ...steps.map((step, i) => this.drawRow(step, i)));
    byID("views").hidden = false;
    byID("show-sequence").addEventListener("click", () => this.show(true));
    byID("show-timeline").addEventListener("click", () => this.show(false));
  }

  show(shown) {
    byID("sequence").hidden = !shown;
    byID("show-sequence").ariaPressed = shown;
    byID("show-timeline").ariaPressed = !shown;
    document.body.classList.toggle("sequence", shown);
    byID(shown ? "sequence" : "timeline").focus();
  }

  // orderHosts puts the clients on the left, and the hosts that only serve on the right.
  orderHosts() {
    const calls = this.steps.filter((s) => s.from && !s.isReply);
    const isClient = (host) => !calls.some((s) => s.to === host) && calls.some((s) => s.from === host && s.request);
    const rank = (host) => isClient(host) ? 0 : calls.some((s) => s.from === host) ? 1 : 2;
    const hosts = new Set(this.steps.flatMap((s) => [s.from, s.to, ...Sequence.names(s.side), ...Sequence.names(s.otherSide)]).filter(Boolean));
    return [...hosts].sort((a, b) => rank(a) - rank(b) || a.localeCompare(b, "en", {numeric: true}));
  }

  // placeBars returns the rows and the position of each transaction, by its number.
  placeBars() {
    const bars = new Map(), placed = [];
    this.steps.forEach((step, i) => {
      if (!step.transaction) return;
      if (!bars.has(step.transaction)) bars.set(step.transaction, {first: i, colour: this.colour(step), x: this.x(step.to)});
      bars.get(step.transaction).last = i;
    });
    for (const bar of bars.values()) {
      while (placed.some((other) => other.x === bar.x && other.last >= bar.first)) bar.x += Sequence.bar;
      placed.push(bar);
    }
    return bars;
  }

  // placeFlights returns the rows of each late message that has both its steps, and the position at which its arrow
  // runs down from the first to the last.
  placeFlights() {
    const firsts = new Map(), flights = [];
    this.steps.forEach((step, last) => {
      if (!step.message) return;
      if (!firsts.has(step.message)) return firsts.set(step.message, last);
      const from = this.x(step.from), to = this.x(step.to), back = Math.sign(from - to);
      const flight = {first: firsts.get(step.message), last, from, to, x: to + back * 20, colour: this.colour(step)};
      const isTaken = () => flights.some((other) => other.x === flight.x && other.last >= flight.first);
      while (isTaken() && Math.abs(flight.x - to) < Sequence.column - 20) flight.x += back * 5;
      if (back) flights.push(flight);
    });
    return flights;
  }

  // placePartitions returns the rows and the two sides of each partition. Those that overlap get different slots.
  placePartitions() {
    const partitions = [];
    this.steps.forEach((step, first) => {
      if (!step.side) return;
      const side = Sequence.names(step.side);
      const others = step.otherSide ? Sequence.names(step.otherSide) : this.hosts.filter((host) => !side.includes(host));
      const last = Math.max(first, this.steps.findLastIndex((s) => s.time < step.until));
      let slot = 0;
      while (partitions.some((other) => other.slot === slot && other.last >= first)) slot++;
      partitions.push({first, last, slot, side, others});
    });
    return partitions;
  }

  x(host) { return (this.hosts.indexOf(host) + 0.5) * Sequence.column; }

  colour({request}) { return `var(--${request ? Sequence.colours[this.requests.indexOf(request) % Sequence.colours.length] : "quiet"})`; }

  drawRow(step, i) {
    const text = element("span", {className: "text"}, element("b", {className: "request"}, step.request ?? ""));
    const words = element("span", {}, element("span", {className: "quiet"}, step.connection ? step.connection + " " : ""), step.text);
    if (step.result) words.append(element("b", {}, " → " + step.result));
    if (step.side) {
      const {side, others} = this.partitions.find((p) => p.first === i);
      const badge = (className, hosts) => element("b", {className}, hosts.join(", "));
      words.append("\n", badge("side", side), step.isOneWay ? " cannot send to " : " cut off from ", badge("other-side", others));
      words.append(" until " + formatTime(step.until, 100 * microsecond));
    }
    text.append(words);
    const time = element("button", {title: "Show in the timeline", onclick: () => this.open(step)}, formatTime(step.time, 100 * microsecond));
    const row = element("div", {className: "step"}, time, this.drawLanes(step, i), text);
    row.dataset.tone = step.tone ?? 0;
    row.style.setProperty("--own", this.colour(step));
    return row;
  }

  drawLanes(step, i) {
    const lanes = element("span", {className: "lanes", role: "img", ariaLabel: [step.from, step.to].filter(Boolean).join(" to ")});
    const add = (className, left, style) => {
      Object.assign(lanes.appendChild(element("i", {className})).style, {left: left + "px"}, style);
    };
    for (const {first, last, x, colour} of this.bars.values()) {
      if (first <= i && i <= last) add("transaction", x, {background: colour, top: i === first ? "30%" : 0, bottom: i === last ? "30%" : 0});
    }
    const span = (first, last) => ({top: i === first ? "50%" : 0, bottom: i === last ? "50%" : 0});
    for (const {first, last, slot, side, others} of this.partitions.filter((p) => p.first <= i && i <= p.last)) {
      const style = {top: i === first ? "20%" : 0, bottom: i === last ? "20%" : 0};
      for (const host of side) add("partition side", this.x(host) - 8 - 6 * slot, style);
      for (const host of others) add("partition other-side", this.x(host) - 8 - 6 * slot, style);
    }
    const flights = this.flights.filter((f) => f.first <= i && i <= f.last);
    for (const {first, last, x, colour} of flights) add("flight", x, {background: colour, ...span(first, last)});
    const own = flights.find((f) => f.first === i || f.last === i);
    const from = this.x(step.from), to = this.bars.get(step.transaction)?.x ?? this.x(step.to);
    if (own?.first === i) {
      add("arrow departure", Math.min(from, own.x), {width: Math.abs(own.x - from) + "px"});
    } else if (own) {
      add(`arrow ${to < from ? "left" : "right"}`, Math.min(own.x, to + 3), {width: Math.abs(to - own.x) - 3 + "px"});
    } else if (step.from && step.from !== step.to) {
      const fate = step.isLost ? " lost" : step.isInFlight ? " in-flight" : "";
      const className = `arrow ${to < from ? "left" : "right"}${step.isReply ? " reply" : ""}${fate}`;
      const end = fate ? to + Math.sign(from - to) * Sequence.column / 3 : to;
      add(className, Math.min(from, end) + 3, {width: Math.abs(end - from) - 6 + "px"});
    } else if (step.to) {
      add("spot", to);
    }
    return lanes;
  }

  open({time}) {
    this.show(false);
    this.page.viewport.show(time - 5 * millisecond, time + 5 * millisecond);
    this.page.cursor.goTo(this.page.run.recordAt(time));
  }
}
