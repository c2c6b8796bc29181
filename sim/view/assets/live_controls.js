"use strict";

// faultButtons lists the faults that a button can start and end. Each applies to a host's machine,
// disk, clocks or links, or to one link.
const faultButtons = [
  {of: "machine", kind: "pause", begin: "Pause", end: "Resume", title: "freeze the host without losing any state"},
  {of: "machine", kind: "slow", amount: "20ms", begin: "Slow down", end: "Speed up", title: "handling an event takes 20 ms longer"},
  {of: "clocks", kind: "wall-jump", amount: "10s", begin: "Clock +10 s", end: "Undo clock jump", title: "its wall clock jumps ahead by 10 seconds"},
  {of: "clocks", kind: "clock-drift", amount: "100000ppm", begin: "Clock 10% fast", end: "Stop clock drift", title: "its monotonic clock runs 10% fast"},
  {of: "disk", kind: "disk-slow", amount: "200x", begin: "Slow disk", end: "Normal disk", title: "syncs take 200 times as long"},
  {of: "disk", kind: "disk-full", begin: "Full disk", end: "Free disk", title: "the disk has no free space"},
  {of: "disk", kind: "disk-read-error", amount: "1000000ppm", begin: "Unreadable disk", end: "Readable disk", title: "every read fails"},
  {of: "links", kind: "partition", begin: "Isolate", end: "Rejoin", title: "cut all its links"},
  {of: "links", kind: "loss", amount: "300000ppm", begin: "Lose 30%", end: "No loss", title: "drop 30% of the packets to and from it"},
  {of: "link", kind: "throttle", amount: "2000B/s", begin: "Throttle", end: "Full speed", title: "limit the link to 2 kB per second"},
  {of: "link", kind: "delay", amount: "300ms", begin: "Delay", end: "No delay", title: "packets take 300 ms longer"},
  {of: "link", kind: "loss", amount: "300000ppm", begin: "Lose 30%", end: "No loss", title: "drop 30% of its packets"},
];

// usualMove is how many elements of the space a move has at first.
const usualMove = 100;

// latestShares returns the ranges that each host holds now, by host. It omits those that hold nothing.
function latestShares(run) {
  const latest = new Map(run.shares.map((share) => [share.host, share.ranges]));
  return new Map([...latest].filter(([, ranges]) => ranges.length).sort(([a], [b]) => a - b));
}

// HostControls are the buttons below the map, which act on the selected host or link.
class HostControls {
  constructor(page, act) {
    this.page = page;
    this.act = act; // calls the simulator, as in act("apply", the fault as a plan line)
    this.moves = false; // whether the simulator can move parts of the space
    this.element = element("div", {className: "act"});
    this.shown = "";
  }

  // begin is called for each run. clients[host] is true if the host is a client, and faultsEnd is 0 if
  // that time is not known.
  begin(clients, faultsEnd, hint = "Click a host or a link to inject a fault.") {
    this.hint = hint;
    this.faultsEnd = faultsEnd;
    this.clients = clients;
    this.shown = "";
    this.ended = false;
  }

  // close replaces the buttons with the reason why the run takes no more faults.
  close(reason) {
    this.ended = true;
    this.element.replaceChildren(this.row("", element("strong", {}, reason)));
  }

  active(fits) { return this.page.run.faults.filter((f) => f.end === Infinity && fits(f)); }

  // cuts returns the active faults that block traffic between two hosts in either direction.
  cuts(a, b) {
    const joins = (f, from, to) => f.hosts.includes(from) && (f.peers.length ? f.peers.includes(to) : !f.hosts.includes(to));
    return this.active((f) => ["partition", "partition-one-way", "clog"].includes(f.kind) && (joins(f, a, b) || joins(f, b, a)));
  }

  // heal ends the cuts of one link, and leaves the other links as they are.
  heal(a, b) {
    const {hosts} = this.page.run;
    for (const fault of this.cuts(a, b)) this.act("spare", fault.text, hosts[a], hosts[b]);
  }

  draw(host, pair) {
    if (this.ended) return;
    const {run} = this.page, any = this.active(() => true);
    const condition = host < 0 ? "" : run.fact(run.tracks[host][0], Infinity).value;
    const holders = this.moves && host >= 0 ? latestShares(run) : new Map();
    const wanted = [host, pair, condition, holders.get(host), [...holders.keys()], any.map((f) => f.text)].join();
    if (wanted === this.shown) return;
    this.shown = wanted;
    const rows = [];
    if (pair) rows.push(this.linkRow(pair));
    else if (host >= 0) rows.push(...this.hostRows(host, condition), ...this.moveRows(host, holders));
    else rows.push(this.row("", element("strong", {}, this.hint)));
    const ending = any.length ? [this.button("End all faults", "end every active fault", () => this.lift(any))] : [];
    if (this.faultsEnd) ending.push(element("span", {className: "quiet"}, `All faults end at ${formatDuration(this.faultsEnd)}.`));
    rows.push(this.row("", ...ending));
    this.element.replaceChildren(...rows);
  }

  row(name, ...parts) { return element("div", {}, element("span", {className: "quiet"}, name), ...parts); }

  button(label, title, press) { return element("button", {onclick: press, title}, label); }

  lift(faults) { for (const fault of faults) this.act("lift", fault.text); }

  linkRow([a, b]) {
    const {hosts} = this.page.run;
    const cut = this.cuts(a, b).length ? this.button("Heal", "let this link carry packets again", () => this.heal(a, b))
      : this.button("Cut", "drop all packets", () => this.act("apply", `0s partition hosts=${hosts[a]} peers=${hosts[b]}`));
    return this.row("", element("strong", {}, `${hosts[a]} – ${hosts[b]}`), cut, ...this.buttons("link", a, b));
  }

  // moveRows returns the controls that move some of a host's share to another of the holders.
  moveRows(host, holders) {
    const {hosts, meta: {space}} = this.page.run, others = [...holders.keys()].filter((other) => other !== host);
    if (!holders.has(host) || !others.length) return [];
    const [from, to] = holders.get(host);
    const number = (name, value) => element("input", {type: "number", min: 0, max: space.size - 1, value, className: "small", ariaLabel: name, required: true});
    const first = number("First", from), last = number("Last", Math.min(to, from + usualMove - 1));
    const target = element("select", {ariaLabel: "Target"}, ...others.map((other) => element("option", {}, hosts[other])));
    const move = (keyByKey) => () => {
      if (![first, last].every((input) => input.reportValidity())) return;
      this.act("move", JSON.stringify({first: first.valueAsNumber, last: last.valueAsNumber, to: target.value, keyByKey}));
    };
    return [this.row(space.name, first, "–", last, "to", target),
      this.row(" ", this.button("Move atomically", "CLUSTER MIGRATESLOTS", move(false)), this.button("Move key by key", "CLUSTER SETSLOT and MIGRATE", move(true)))];
  }

  hostRows(host, condition) {
    const machine = condition === "down" ? [this.start(host)] : this.buttons("machine", host);
    if (condition !== "down" && !this.clients[host]) {
      const begin = (kind) => () => this.act("apply", `0s ${kind} hosts=${this.page.run.hosts[host]}`);
      machine.push(this.button("Kill", "kill the process; the disk loses nothing", begin("kill")),
        this.button("Crash", "cut the power; unsynced data may be lost", begin("crash")));
    }
    const rows = [this.row("", element("strong", {}, this.page.run.hosts[host]), ...machine), this.row("links", ...this.buttons("links", host))];
    if (!this.clients[host]) rows.push(this.row("clocks", ...this.buttons("clocks", host)), this.row("disk", ...this.buttons("disk", host)));
    return rows;
  }

  // start returns a button that boots a host, whichever fault keeps it down.
  start(host) {
    const name = this.page.run.hosts[host];
    const of = (...kinds) => this.active((f) => kinds.includes(f.kind) && f.hosts.includes(host));
    return this.button("Start", "boot the host", () => {
      const downs = of("kill", "crash", "wipe", "upgrade");
      this.lift([...of("pause", "suspend", "busy"), ...downs]);
      if (!downs.length) this.act("apply", `0s restart hosts=${name}`);
    });
  }

  // buttons returns the buttons that start or end one group of faults, for a host or for its link
  // to peer.
  buttons(of, host, peer) {
    const {hosts} = this.page.run, link = peer !== undefined;
    const concerns = (f) => link
      ? f.hosts.length === 1 && f.peers.length === 1 && [f.hosts[0], f.peers[0]].sort().join() === [host, peer].sort().join()
      : f.hosts.includes(host) && f.peers.length !== 1;
    return faultButtons.filter((spec) => spec.of === of).map((spec) => {
      const there = this.active((f) => f.kind === spec.kind && concerns(f));
      if (there.length) return this.button(spec.end, "end this fault", () => this.lift(there));
      const line = `0s ${spec.kind} hosts=${hosts[host]}` + (link ? ` peers=${hosts[peer]}` : "") + (spec.amount ? ` amount=${spec.amount}` : "");
      return this.button(spec.begin, spec.title, () => this.act("apply", line));
    });
  }
}
