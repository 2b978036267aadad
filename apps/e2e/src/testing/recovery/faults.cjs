/**
 * Preloaded into a program. `CRASH_AT=N` kills it before its Nth change to a directory, and `CLOCK_MS` shifts
 * its wall clock. `CRASH_CALLS` lists the functions that count.
 */
const fs = require('node:fs');

const { CRASH_AT = '0', CRASH_CALLS = '', CLOCK_MS = '0' } = process.env;
let left = Number(CRASH_AT);
for (const name of CRASH_CALLS.split(',').filter(Boolean)) {
  for (const [owner, key] of [
    [fs, name],
    [fs, `${name}Sync`],
    [fs.promises, name],
  ]) {
    const original = owner[key];
    owner[key] = (...args) => {
      if (--left === 0) process.kill(process.pid, 'SIGKILL');
      return original(...args);
    };
  }
}

const { now } = Date;
Date.now = () => now() + Number(CLOCK_MS);
