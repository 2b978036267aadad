/** The discovery service with its local registry. The joining members are real clients in this process. */
import { equal } from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { NO_PROBE, type Probe } from '@conclave/base';
import {
  DEFAULT_STORE_LIMITS,
  DEFAULT_V2_CLIENT,
  V2TokenClient,
  joinCluster,
} from '@conclave/discovery';
import { freePorts } from '../../../apps/e2e/src/testing/ports.js';
import { TestProcess, healthy } from '../../../apps/e2e/src/testing/process.js';
import { elapsedMs } from '../load.js';
import { OURS } from '../results.js';
import { type Job, type Round, closedLoop, sampled, send } from './job.js';

/** A client logs a warning before it retries a failed request. */
const FAIL_ON_RETRY: Probe = {
  ...NO_PROBE,
  log(level, message, fields) {
    if (level === 'warn') throw new Error(`${message}: ${JSON.stringify(fields)}`);
  },
};

/** Creates a token, and returns its URL once all members have seen the complete list. */
async function bootstrap(service: string, size: number): Promise<string> {
  const url = await send('GET', `${service}/new?size=${size}`);
  const join = async (id: number): Promise<void> => {
    const client = new V2TokenClient({ ...DEFAULT_V2_CLIENT, url, requestTimeoutMs: 60_000 });
    const member = { id: id.toString(16), value: `m${id}=http://m${id}.invalid:2380` };
    // Skips the fixed wait for a publication, which would hide the time of the service.
    const ports = { probe: FAIL_ON_RETRY, sleep: async (): Promise<void> => undefined };
    equal((await joinCluster(client, member, ports)).length, size);
  };
  await Promise.all(Array.from({ length: size }, (_, i) => join(i + 1)));
  return url;
}

type Prepare = (service: string, pid: number, size: number) => Promise<Round>;

export const joins: Prepare = async (service, pid, size) =>
  sampled([pid], size, () => elapsedMs(() => bootstrap(service, size)));

export const lookups: Prepare = async (service, pid, size) => {
  const url = await bootstrap(service, size);
  return closedLoop([pid], 8, async () =>
    equal(JSON.parse(await send('GET', url)).node.nodes.length, size),
  );
};

export const discoveryJob = (title: string, prepare: Prepare): Job => ({
  title,
  sizes: [3, DEFAULT_STORE_LIMITS.membersPerTokenMax],
  unit: 'members',
  async run(size, { command, parentDirectory }, compare) {
    const directory = fs.mkdtempSync(path.join(parentDirectory, 'discovery-'));
    const clientUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const service = new TestProcess(command[0]!, [
      path.join(path.dirname(command.at(-1)!), 'conclave-discovery.js'),
      `--listen-client-urls=${clientUrl}`,
      `--data-dir=${directory}`,
      // These limits apply to each address, and all clients have the same one.
      '--request-rate=0',
      '--token-rate=0',
    ]);
    const kill = (): void => service.kill('SIGKILL');
    process.once('exit', kill);
    try {
      await healthy({ name: 'the discovery service', clientUrl, process: service });
      await compare({ [OURS]: await prepare(clientUrl, service.pid, size) });
    } finally {
      process.off('exit', kill);
      await service.stop();
      fs.rmSync(directory, { recursive: true });
    }
  },
});
