"use strict";

// clientKinds matches the names of the hosts that only send requests.
const clientKinds = /^(client|operator|prober|lifetime)/;
const mapWidth = 380, ringHeight = 204, rowStart = 78, rowPitch = 22;

// kindOf returns a host's name without its number.
function kindOf(name) { return name.replace(/-\d+$/, ""); }

// A HostMap shows the current state of the hosts and their links. Clicking a host or a link shows
// the faults available for it, and a link that is cut also heals.
class HostMap {
  constructor(page, act) {
    this.page = page;
    this.element = byID("map");
    this.chosen = -1; // the selected host
    this.pair = null; // the two hosts of the selected link
    this.lively = new Map(); // by link: the real time until which it is highlighted
    this.controls = new HostControls(page, act);
  }

  // clear removes the hosts of the previous run.
  clear() {
    this.nodes = null;
    this.element.replaceChildren();
  }

  // begin draws the hosts of a run: servers in a ring, and each kind of client in a row below it.
  begin(hint, faultsEnd) {
    const {run} = this.page, svg = shape("svg", {role: "group", "aria-label": "Hosts and links"});
    this.clients = run.hosts.map((name) => clientKinds.test(name));
    this.chosen = -1;
    this.pair = null;
    this.places = [];
    const hosts = run.hosts.map((_, host) => host);
    this.placeRing(hosts.filter((host) => !this.clients[host]));
    let y = ringHeight;
    for (const [kind, row] of Map.groupBy(hosts.filter((host) => this.clients[host]), (host) => kindOf(run.hosts[host]))) {
      svg.append(shape("text", {class: "kind", x: 4, y: y + 14}, row.length > 1 ? kind + "s" : kind));
      y = this.placeRow(row, y);
    }
    svg.setAttribute("viewBox", `0 0 ${mapWidth} ${y + 2}`);
    this.links = [];
    for (let a = 0; a < run.hosts.length; a++) {
      for (let b = a + 1; b < run.hosts.length; b++) {
        if (!this.clients[a] || !this.clients[b]) this.addLink(svg, a, b);
      }
    }
    this.nodes = run.hosts.map((name, host) => this.addHost(svg, name, host));
    this.controls.begin(this.clients, faultsEnd, hint);
    this.element.replaceChildren(svg, this.controls.element);
    this.draw();
  }

  // close is called when the run takes no more faults, with the reason.
  close(reason) {
    if (!this.nodes) return;
    this.controls.close(reason);
    this.choose(-1, null);
  }

  // placeRing spreads hosts over an ellipse, and makes them small enough not to touch.
  placeRing(hosts) {
    const across = 140, down = 72, radius = Math.min(16, 0.9 * down * Math.sin(Math.PI / Math.max(hosts.length, 2)));
    const oneKind = new Set(hosts.map((host) => kindOf(this.page.run.hosts[host]))).size === 1;
    hosts.forEach((host, i) => {
      const angle = 2 * Math.PI * i / hosts.length - Math.PI / 2, name = this.page.run.hosts[host];
      const number = name.slice(kindOf(name).length + 1), label = oneKind && number ? number : name[0] + (number || name.slice(1, 3));
      this.places[host] = {x: mapWidth / 2 + across * Math.cos(angle), y: 94 + down * Math.sin(angle), radius, label};
    });
  }

  // placeRow puts hosts side by side from the given height on, and returns the height below them.
  placeRow(hosts, top) {
    const perLine = Math.floor((mapWidth - rowStart) / rowPitch);
    hosts.forEach((host, i) => {
      const name = this.page.run.hosts[host], label = name.slice(kindOf(name).length + 1);
      this.places[host] = {x: rowStart + rowPitch * (i % perLine), y: top + 10 + rowPitch * Math.floor(i / perLine), radius: 9, label};
    });
    return top + rowPitch * Math.ceil(hosts.length / perLine);
  }

  addLink(svg, a, b) {
    const {run} = this.page, from = this.places[a], to = this.places[b], ends = {x1: from.x, y1: from.y, x2: to.x, y2: to.y};
    const line = shape("line", {...ends, class: "link"});
    svg.append(line);
    if (!this.clients[a] && !this.clients[b]) {
      const grip = shape("line", {...ends, class: "grip", tabindex: 0, role: "button", "aria-label": `link between ${run.hosts[a]} and ${run.hosts[b]}`});
      grip.append(shape("title", {}, `${run.hosts[a]} – ${run.hosts[b]}`));
      onPress(grip, () => { this.controls.heal(a, b); this.choose(-1, [a, b]); });
      svg.append(grip);
    }
    this.links.push({a, b, line});
  }

  addHost(svg, name, host) {
    const {x, y, radius, label} = this.places[host];
    const group = shape("g", {class: "host", tabindex: 0, role: "button", "aria-label": name, transform: `translate(${x} ${y})`});
    const state = shape("text", {class: "state", y: radius + 12});
    group.append(shape("circle", {r: radius}), shape("text", {y: 4}, label), state);
    group.append(shape("title", {}, name));
    onPress(group, () => this.choose(host, null));
    svg.append(group);
    return {group, state};
  }

  choose(host, pair) {
    this.chosen = host;
    this.pair = pair;
    this.draw();
  }

  // highlight marks the links that carried the given messages.
  highlight(messages) {
    const {run} = this.page, until = performance.now() + 250;
    for (const record of messages.to || []) {
      const host = run.host.data[record], peer = run.peer.data[record] >= 0 ? run.peer.data[record] : this.sender(record);
      if (peer >= 0 && host >= 0) this.lively.set(Math.min(host, peer) * 1000 + Math.max(host, peer), until);
    }
  }

  sender(record) {
    const message = this.page.run.firstIn.data[record];
    return message < 0 ? -1 : this.page.run.host.data[this.page.run.from.data[message]];
  }

  draw() {
    const {run} = this.page, now = performance.now();
    if (!this.nodes) return;
    for (const {a, b, line} of this.links) {
      const cut = this.controls.cuts(a, b).length > 0, lively = (this.lively.get(a * 1000 + b) || 0) > now;
      const chosen = this.pair && this.pair[0] === a && this.pair[1] === b;
      const look = (this.clients[a] || this.clients[b] ? "link client" : "link") + (cut ? " cut" : lively ? " lively" : "") + (chosen ? " chosen" : "");
      if (line.getAttribute("class") !== look) line.setAttribute("class", look);
    }
    this.nodes.forEach(({group, state}, host) => {
      const [up, role] = run.tracks[host], condition = up ? run.fact(up, Infinity).value : "down";
      const tone = role ? run.fact(role, Infinity).tone : 0, looks = ["host", condition === "up" ? ["", "leading", "", "wrong"][tone] : condition];
      if (host === this.chosen) looks.push("chosen");
      group.setAttribute("class", looks.join(" "));
      state.textContent = condition === "up" || this.clients[host] ? "" : condition;
    });
    this.controls.draw(this.chosen, this.pair);
  }
}

// shape creates an SVG element.
function shape(name, attributes, text) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  if (text !== undefined) e.textContent = text;
  return e;
}

// onPress calls f on a click, Enter or space.
function onPress(target, f) {
  target.addEventListener("click", f);
  target.addEventListener("keydown", (e) => {
    if (e.key !== "Enter" && e.key !== " ") return;
    e.preventDefault();
    e.stopPropagation();
    f();
  });
}
