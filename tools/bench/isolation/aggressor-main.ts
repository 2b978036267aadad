/**
 * The aggressor process. It prepares the load in its arguments and sends an empty message. When it
 * receives a message, it runs the load and sends the figures.
 */
import { once } from 'node:events';
import * as os from 'node:os';
import { AGGRESSORS, type AggressorOptions } from './aggressors.js';

const NICENESS = 10;

async function main(name: keyof typeof AGGRESSORS, options: AggressorOptions): Promise<void> {
  process.once('disconnect', () => process.exit());
  const run = await AGGRESSORS[name](options);
  os.setPriority(NICENESS);
  process.send!({});
  await once(process, 'message');
  process.send!(await run());
}

void main(process.argv[2] as keyof typeof AGGRESSORS, JSON.parse(process.argv[3]!));
