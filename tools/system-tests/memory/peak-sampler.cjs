// Records the peak of a process's anonymous memory. It has its own thread, because the load blocks the
// main one. A container's own peak is of no use, because the page cache fills any limit.
const { readFileSync } = require('node:fs');
const { workerData } = require('node:worker_threads');

const SAMPLE_MS = 10;
const { pid, peakKib } = workerData;

const timer = setInterval(() => {
  try {
    const kib = Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]);
    if (kib > Atomics.load(peakKib, 0)) Atomics.store(peakKib, 0, kib);
  } catch {
    // The process has exited.
    clearInterval(timer);
  }
}, SAMPLE_MS);
