"use strict";

// patternOf returns the regular expression for a search word. A name that ends with a digit does not
// match one with more digits, so that client-1 is not client-10.
function patternOf(word) {
  return word.replace(/[.*+?^${}()|[\]\\]/g, "\\$&") + (/^\D.*\d$/.test(word) ? "(?!\\d)" : "");
}

// A Filter selects the records whose category and host are enabled, and that match the search. A
// record matches if it contains all search words, or belongs to an operation that does.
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
    this.operations = new Set(); // the indexes of those that match
    this.operationOf = new Map(); // by record, for those operations
  }

  set query(text) { this.words = text.toLowerCase().split(/\s+/).filter((word) => word); }

  get searching() { return this.words.length > 0; }

  // matches returns the indexes of the matching records, starting at from.
  matches(from = 0) {
    const run = this.run, found = new Column(Int32Array);
    const words = this.words.map((word) => this.find(word));
    this.findOperations(words);
    for (let r = from; r < run.records; r++) {
      if (!this.categories[run.categories[run.action.data[r]]] || this.hiddenHosts.has(run.host.data[r])) continue;
      if (this.operationOf.has(r) || words.every((word) => word.isInRecord(r))) found.push(r);
    }
    return found;
  }

  findOperations(words) {
    this.operations.clear();
    this.operationOf.clear();
    for (let i = 0; this.searching && i < this.run.operations.length; i++) {
      if (!words.every((word) => word.isInOperation(i))) continue;
      this.operations.add(i);
      for (const record of this.run.recordsOf(i)) this.operationOf.set(record, i);
    }
  }

  // find returns functions that report whether a record or an operation contains word. It searches
  // each distinct text once, because there are far fewer texts than records.
  find(word) {
    const run = this.run, pattern = new RegExp(patternOf(word), "i"), has = (text) => pattern.test(text);
    const inText = Uint8Array.from(run.texts, has), inHost = run.hosts.map(has), inAction = run.actions.map(has), inWorld = has("world");
    const isInRecord = (r) => {
      const host = run.host.data[r], peer = run.peer.data[r];
      return inText[run.text.data[r]] || inAction[run.action.data[r]] || (host < 0 ? inWorld : inHost[host]) || (peer >= 0 && inHost[peer]) ||
        ("#" + run.stream.data[r] === word);
    };
    const isInOperation = (i) => {
      const {host, request, reply, attempts} = run.operations;
      return inHost[host[i]] || inText[request[i]] || inText[reply[i]] || attempts[i].some((text, a) => a % 3 === 2 && inText[text]);
    };
    return {isInRecord, isInOperation};
  }
}
