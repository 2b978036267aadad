/** Builds a NATS release for the tests of the change feed. Each folder in `nats-releases` pins one. */
import * as path from 'node:path';
import { natsProgram } from '../../apps/e2e/src/testing/feed/nats-releases.js';
import { install, installGo } from './prerequisites.js';

/** Without optimization, the build takes less than half of the time. */
const FLAGS = ['-buildvcs=false', '-ldflags=-s -w', '-gcflags=github.com/nats-io/...=-N -l'];

export function installNats(series: string): boolean {
  const module = path.join(__dirname, 'nats-releases', series);
  const build = ['build', ...FLAGS, '-o', natsProgram(series), 'github.com/nats-io/nats-server/v2'];
  return installGo() && install('go', ['-C', module, ...build]);
}
