"use strict";

// A Viewport maps the visible range of virtual time to screen coordinates.
class Viewport {
  constructor(limit) {
    this.limit = Math.max(limit, 1); // the end of the run
    this.left = 0; // left and right are the pixel bounds; right is exclusive
    this.right = 1;
    this.start = 0;
    this.end = this.limit;
  }

  get span() { return this.end - this.start; }
  get width() { return Math.max(1, this.right - this.left); }
  get perPixel() { return this.span / this.width; }

  x(time) { return this.left + (time - this.start) / this.perPixel; }
  time(x) { return this.start + (x - this.left) * this.perPixel; }

  // show sets the visible range, clamped to the run plus a small margin.
  show(start, end) {
    const span = Math.min(Math.max(end - start, 200 * nanosecond), this.limit * 1.04);
    const room = span * 0.02;
    let first = (start + end - span) / 2;
    first = Math.max(-room, Math.min(first, this.limit + room - span));
    this.start = first;
    this.end = first + span;
  }

  fit() { this.show(-this.limit * 0.02, this.limit * 1.02); }

  // zoom scales the range while keeping the time at pixel x fixed.
  zoom(factor, x) {
    const time = this.time(x), span = this.span * factor, part = (x - this.left) / this.width;
    this.show(time - span * part, time + span * (1 - part));
  }

  pan(pixels) {
    const by = pixels * this.perPixel;
    this.show(this.start + by, this.end + by);
  }

  // reveal scrolls a time that is out of view to a third of the width.
  reveal(time) {
    const margin = this.span * 0.05;
    if (time < this.start + margin || time > this.end - margin) this.show(time - this.span / 3, time + this.span * 2 / 3);
  }

  // ticks calls visit(time, x) for each tick of the axis, and returns their spacing.
  ticks(visit) {
    const step = niceStep(this.perPixel * 95);
    for (let i = Math.ceil(Math.max(0, this.start) / step); i * step <= this.end; i++) visit(i * step, this.x(i * step));
    return step;
  }
}
