/** The `write-ids` command: the SDK's puts per second with write IDs, relative to without them. */
import type { Client } from '@conclave/sdk';
import { type Options, defineCommand } from '../command.js';
import { Cluster, SERVER_FLAGS, builtSdk, conclaveProgram } from './cluster.js';
import { cell, digits, head, hundredths, row } from './page.js';
import { type Figures, type Point, figureOf, ratioOf } from './results.js';

const FLAGS = {
  rounds: [15, 'Rounds, each of which measures both variants once'],
  seconds: [1, 'Duration of one measurement'],
  ...SERVER_FLAGS,
} as const;

const VALUE = 'v'.repeat(256);
const KEYS = 10_000;

export const writeIds = defineCommand('Measure the cost of write IDs', FLAGS, async (flags) => {
  const cluster = await Cluster.start(conclaveProgram(flags), { members: 3, gateways: 2 });
  try {
    const { members, gateways } = cluster.harness;
    const lines = head('Puts', 'Without IDs', 'With IDs');
    for (const [title, servers] of Object.entries({ gateways, members })) {
      for (const writers of [1, 200]) {
        const point = await compare(
          servers.map(({ clientUrl }) => clientUrl),
          writers,
          flags,
        );
        const base = `${digits(figureOf(point, 'off', 'rate')!.median)}/s`;
        const ratio = ratioOf(
          point,
          { system: 'on', figure: 'rate' },
          { system: 'off', figure: 'rate' },
        );
        lines.push(row(`${writers} at a time, to ${title}`, base, cell(ratio, hundredths)));
      }
    }
    console.log(lines.join('\n'));
  } finally {
    await cluster.stop();
  }
});

/** The first round is a warm-up. The order of the variants changes with each round. */
async function compare(
  endpoints: readonly string[],
  writers: number,
  { rounds, seconds }: Options<typeof FLAGS>,
): Promise<Point> {
  const sdk = await builtSdk();
  const variants = ['off', 'on'].map((name) => {
    const client = new sdk.Client({ endpoints, exactlyOnce: name === 'on', timeoutMs: 30_000 });
    // Both clients start at the same server.
    client.setEndpoints(endpoints);
    return { name, client };
  });
  const runs: Record<string, Figures[]> = {};
  for (let round = 0; round <= rounds; round++, variants.reverse()) {
    for (const { name, client } of variants) {
      const rate = await measure(client, writers, round === 0 ? 2 : seconds);
      if (round > 0) (runs[name] ??= []).push({ rate });
    }
  }
  for (const { client } of variants) client.close();
  return { x: null, runs };
}

async function measure(client: Client, writers: number, seconds: number): Promise<number> {
  const startMs = performance.now();
  let puts = 0;
  const write = async (): Promise<void> => {
    while (performance.now() - startMs < seconds * 1_000) {
      await client.kv.put(`bench/${puts++ % KEYS}`, VALUE);
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
  return (1_000 * puts) / (performance.now() - startMs);
}
