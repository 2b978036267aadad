/** `startTestServer` for this repository's tests, whose worker thread must compile the sources. */
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { type TestServer, serverIn } from '../index.js';

const FILES = ['../../../../../tools/run.cjs', '../worker.ts'];

export function startTestServer(): Promise<TestServer> {
  const script = FILES.map((file) => `require(${JSON.stringify(join(__dirname, file))});`).join('');
  return serverIn(new Worker(script, { eval: true }));
}
