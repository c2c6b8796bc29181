"use strict";

// The live page runs the simulator in this worker, so that it does not block the page. A message
// {id, call, args} calls the function simulator_<call>. The answer is {id, reply}, where reply is
// the JSON text of {value} or {error}.
importScripts("wasm_exec.js");

const go = new Go();
const ready = WebAssembly.instantiateStreaming(fetch("live.wasm"), go.importObject).then(({instance}) => {
  go.run(instance); // main defines the functions before it first blocks
});

onmessage = async ({data: {id, call, args}}) => {
  let reply;
  try {
    await ready;
    reply = self["simulator_" + call](...args);
  } catch (e) {
    reply = JSON.stringify({error: String(e)});
  }
  postMessage({id, reply});
};
