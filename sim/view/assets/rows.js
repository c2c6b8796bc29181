"use strict";

const axisHeight = 26, laneHeight = 18, trackHeight = 14, faultHeight = 15, shareHeight = 66, headingHeight = 18, operationHeight = 10;
const minGutterWidth = 132, maxGutterWidth = 320;
const maxFaultRows = 3; // per kind
const maxAllFaultRows = 10; // in total, to leave room for the hosts
const maxOperationRows = 8;

// Rows is the vertical layout: faults, milestones, the ownership strip, then a lane for each host,
// by group. The axis above them does not scroll.
class Rows {
  constructor(run, details = false) {
    this.run = run;
    this.details = details; // whether facts that are details get a track
    this.scroll = 0;
    this.layOut(new Set());
  }

  // layOut computes the layout. Hidden hosts get no lane.
  layOut(hidden) {
    const run = this.run;
    let y = 6;
    this.faultRows = packFaults(run.faults);
    this.faults = {y, height: this.faultRows.count * faultHeight};
    if (this.faultRows.count > 0) y += this.faults.height + 8;
    this.milestoneRows = packFaultsBy("kind", maxFaultRows, run.milestones.map((m) => ({...m, end: Math.max(m.end, m.time + run.now / 12)})));
    this.milestones = {y, height: this.milestoneRows.count * faultHeight};
    if (this.milestoneRows.count > 0) y += this.milestones.height + 8;
    this.shares = null;
    if (run.meta.space.size > 0 && run.shares.length > 0) {
      this.shares = {y, height: shareHeight};
      y += shareHeight + 10;
    }
    this.lanes = [];
    this.headings = [];
    const hosts = run.hosts.map((_, host) => ({host, group: run.groupOf(host)})).filter(({host}) => !hidden.has(host));
    hosts.sort((a, b) => !a.group - !b.group || a.group.localeCompare(b.group, "en", {numeric: true}));
    let current = "";
    for (const {host, group} of hosts) {
      if (group !== current) {
        this.headings.push({y, name: group || "other hosts"});
        y += headingHeight;
        current = group;
      }
      const lane = this.lane(host, y);
      this.lanes.push(lane);
      y += lane.height + 5;
    }
    this.height = y;
  }

  lane(host, y) {
    const tracks = this.run.tracks[host].slice(2).filter((track) => !track.empty && (this.details || !track.detail));
    const operations = this.run.operations.lanes[host];
    const rows = operations ? Math.min(maxOperationRows, operations.rowEnds.length) : 0;
    const operationsY = laneHeight + tracks.length * trackHeight + (rows ? 3 : 0);
    return {host, y, tracks, operationRows: rows, operationsY, height: operationsY + rows * operationHeight};
  }

  laneOf(host) { return this.lanes.find((lane) => lane.host === host); }

  // middle returns the screen y coordinate of the centre of a host's main bar, or null if it has no
  // lane. Records of the world are placed at the axis.
  middle(host) {
    if (host < 0) return axisHeight;
    const lane = this.laneOf(host);
    return lane ? axisHeight + lane.y - this.scroll + laneHeight / 2 : null;
  }

  scrollBy(pixels, visible) {
    this.scroll = Math.max(0, Math.min(this.scroll + pixels, this.height + axisHeight - visible));
  }

  // revealLane scrolls a host's lane into view.
  revealLane(host, visible) {
    const lane = this.laneOf(host);
    if (!lane) return;
    const top = lane.y - this.scroll, bottom = top + lane.height + axisHeight + 8;
    if (top < 0) this.scrollBy(top - 8, visible);
    else if (bottom > visible) this.scrollBy(bottom - visible, visible);
  }
}

// packFaults assigns rows to faults. Each kind gets its own rows, fewer if there are many kinds. If
// one row per kind is still too many, faults are grouped by family instead.
function packFaults(faults) {
  let packed;
  for (const [name, most] of [["kind", maxFaultRows], ["kind", 2], ["kind", 1], ["family", maxFaultRows]]) {
    packed = packFaultsBy(name, most, faults);
    if (packed.count <= maxAllFaultRows) break;
  }
  return packed;
}

// packFaultsBy groups faults by the property name and gives each group up to most rows. A fault
// takes the first row that is free at its start, or else shares the last one.
function packFaultsBy(name, most, faults) {
  const kinds = [], places = [];
  for (const fault of faults) {
    let kind = kinds.find((k) => k.name === fault[name]);
    if (!kind) kinds.push(kind = {name: fault[name], ends: [], shared: -1});
    let row = kind.ends.findIndex((end) => end <= fault.time);
    if (row < 0) row = kind.ends.length;
    if (row >= most) kind.shared = row = most - 1;
    kind.ends[row] = Math.max(kind.ends[row] || 0, fault.end, fault.time + 1);
    places.push({kind, row});
  }
  let count = 0;
  for (const kind of kinds) {
    kind.first = count;
    count += kind.ends.length;
  }
  for (const place of places) {
    place.shared = place.row === place.kind.shared;
    place.row += place.kind.first;
  }
  return {kinds, places, count};
}
