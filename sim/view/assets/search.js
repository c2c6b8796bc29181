"use strict";

// A Filter selects the records that contain all search words and whose category and host are
// enabled.
class Filter {
  constructor(run) {
    this.words = [];
    this.categories = categories.map(() => true);
    this.begin(run);
  }

  // begin switches to another run and keeps the search and the categories.
  begin(run) {
    this.run = run;
    this.hiddenHosts = new Set();
    this.texts = []; // run.texts in lower case
  }

  set query(text) { this.words = text.toLowerCase().split(/\s+/).filter((word) => word); }

  get searching() { return this.words.length > 0; }

  // matches returns the indexes of the matching records, starting at from.
  matches(from = 0) {
    const run = this.run, found = new Column(Int32Array);
    const hits = this.words.map((word) => this.hitsOf(word));
    for (let r = from; r < run.records; r++) {
      if (!this.categories[run.categories[run.action.data[r]]] || this.hiddenHosts.has(run.host.data[r])) continue;
      if (hits.every((hit) => hit(r))) found.push(r);
    }
    return found;
  }

  // hitsOf returns a function that reports whether a record contains word. It searches each
  // distinct text once, because there are far fewer texts than records.
  hitsOf(word) {
    const run = this.run;
    while (this.texts.length < run.texts.length) this.texts.push(run.texts[this.texts.length].toLowerCase());
    const inText = Uint8Array.from(this.texts, (text) => text.includes(word));
    const inHost = run.hosts.map((name) => name.toLowerCase().includes(word));
    const inAction = run.actions.map((name) => name.toLowerCase().includes(word));
    const inWorld = "world".includes(word);
    return (r) => {
      const host = run.host.data[r], peer = run.peer.data[r];
      return inText[run.text.data[r]] || inAction[run.action.data[r]] || (host < 0 ? inWorld : inHost[host]) || (peer >= 0 && inHost[peer]) ||
        ("#" + run.stream.data[r] === word);
    };
  }
}
