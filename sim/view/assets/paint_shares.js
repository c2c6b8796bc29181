"use strict";

// paintShares draws which host holds which part of the shared space over time, with the first
// element at the top. Unowned parts stay empty, and parts with two owners get the warning colour.
function paintShares(c, page, top) {
  const {run, viewport, palette, rows} = page, height = rows.shares.height, size = run.meta.space.size;
  c.fillStyle = palette.pattern(c, palette.line, "diagonal");
  c.fillRect(viewport.left, top, viewport.width, height);
  const y = (element) => top + element / size * height;
  for (const part of shareSpans(run)) {
    const end = Math.min(part.end, run.now);
    if (end < viewport.start || part.time > viewport.end) continue;
    const x0 = Math.max(viewport.left, viewport.x(part.time)), x1 = Math.min(viewport.right, Math.max(viewport.x(end), x0 + 0.5));
    const y0 = y(part.first), y1 = y(part.last + 1);
    c.fillStyle = part.contested ? palette.trouble : palette.host(part.host);
    c.fillRect(x0, y0, x1 - x0, Math.max(1, y1 - y0));
    if (part.contested || part.host >= hostColours.length) {
      c.fillStyle = palette.pattern(c, "#ffffff88", part.contested ? "cross" : "diagonal");
      c.fillRect(x0, y0, x1 - x0, Math.max(1, y1 - y0));
    }
    if (y1 - y0 > 9.5 && x1 - x0 > 44) {
      const name = run.hosts[part.host] + (part.contested ? " and another" : "");
      const label = x1 - x0 > 130 ? `${name}  ${part.first}–${part.last}` : name;
      paintText(c, label, x0, x1, (y0 + y1) / 2 + 3.5, labelColour(palette.host(part.host)), "10px " + palette.sans);
    }
  }
}

// labelColour returns black or white, whichever is more legible on the given colour.
function labelColour(colour) {
  const [r, g, b] = [1, 3, 5].map((i) => parseInt(colour.slice(i, i + 2), 16));
  return 0.299 * r + 0.587 * g + 0.114 * b > 140 ? "#000" : "#fff";
}

// shareSpans returns each part of the space with the time during which one host held it. Contested
// parts come last. The result is cached until more shares arrive.
function shareSpans(run) {
  if (run.shareSpans?.count === run.shares.length) return run.shareSpans.list;
  const held = run.hosts.map(() => []), list = [];
  let open = new Map();
  run.shares.forEach((share, i) => {
    held[share.host] = share.ranges;
    if (run.shares[i + 1]?.time === share.time) return;
    const current = new Map();
    for (const part of partsOf(held)) {
      const key = Object.values(part).join();
      if (!open.has(key)) list.push({...part, time: share.time, end: Infinity});
      current.set(key, open.get(key) || list.at(-1));
    }
    for (const [key, span] of open) if (!current.has(key)) span.end = share.time;
    open = current;
  });
  run.shareSpans = {count: run.shares.length, list: list.sort((a, b) => a.contested - b.contested)};
  return list;
}

function partsOf(held) {
  const ranges = [];
  held.forEach((list, host) => {
    for (let i = 0; i < list.length; i += 2) ranges.push({first: list[i], last: list[i + 1], host, contested: false});
  });
  ranges.sort((a, b) => a.first - b.first);
  const parts = [];
  let reach = null; // the part that extends furthest so far
  for (const range of ranges) {
    parts.push(range);
    if (reach && range.first <= reach.last) {
      parts.push({first: range.first, last: Math.min(range.last, reach.last), host: reach.host, contested: true});
    }
    if (!reach || range.last > reach.last) reach = range;
  }
  return parts;
}
