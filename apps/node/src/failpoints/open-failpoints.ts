import { writeSync } from 'node:fs';
import { Failpoints } from './failpoints.js';
import { type FailpointHooks, failpointHooks } from './hooks.js';
import { serveFailpoints } from './server.js';

/** The exit code of a Go process that panics. */
const PANIC_EXIT_CODE = 2;

/**
 * Reads GOFAIL_FAILPOINTS (`name=terms;...`) and listens on GOFAIL_HTTP (`host:port`), as gofail
 * does. Throws if either is invalid.
 */
export async function openFailpoints(environment: NodeJS.ProcessEnv): Promise<FailpointHooks> {
  const failpoints = new Failpoints({
    random: () => Math.random(),
    sleep: blockFor,
    panic,
    print: (line) => void writeSync(2, `${line}\n`),
  });
  const set = environment['GOFAIL_FAILPOINTS'] ?? '';
  if (!failpoints.enableAll(set)) throw new Error(`fail to parse failpoint: ${set}`);
  const address = environment['GOFAIL_HTTP'] ?? '';
  if (address !== '') await serveFailpoints(failpoints, address);
  return failpointHooks(failpoints);
}

/** Blocks the event loop, and therefore the whole member. */
function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Exits immediately, without flushing or notifying peers. */
function panic(message: string): never {
  try {
    writeSync(2, `panic: ${message}\n`);
  } finally {
    process.exit(PANIC_EXIT_CODE);
  }
}
