/** The latency of a one-level list of ten folders, by the number of keys in them. */
import { KvService, putOp } from '@conclave/wire';
import { defineCommand } from '../command.js';
import { Cluster, SERVER_FLAGS, conclaveProgram } from './cluster.js';
import { fill } from './key-load.js';
import { digits, head, row, whole } from './page.js';
import { median } from './results.js';

const FOLDERS = 10;
const SIZES = [10_000, 1_000_000];
const TXN_KEYS = 100;
const VALUE = Buffer.alloc(100);
const FLAGS = { ...SERVER_FLAGS, rounds: [1_000, 'Lists of each size'] } as const;

export const level = defineCommand('List ten small and ten large folders', FLAGS, (options) =>
  Cluster.run(conclaveProgram(options), { members: 1 }, async (cluster) => {
    for (const size of SIZES) {
      await fill(cluster, size / TXN_KEYS, (connection, txn) => {
        const key = (i: number): Buffer => Buffer.from(`${size}/${txn % FOLDERS}/${txn}-${i}`);
        const success = Array.from({ length: TXN_KEYS }, (_, i) => putOp(key(i), VALUE, 0n));
        return connection.call(KvService.txn, { success });
      });
    }
    const results = SIZES.map((size) => ({ size, times: [] as number[] }));
    for (let round = 0; round < options.rounds; round++) {
      for (const { size, times } of results) times.push(await listMs(cluster, size));
    }
    const rows = results.map(({ size, times }) => row(whole(size), digits(median(times))));
    console.log([...head('Keys in the ten folders', 'Latency p50, ms'), ...rows].join('\n'));
  }),
);

async function listMs({ first }: Cluster, size: number): Promise<number> {
  const startMs = performance.now();
  const response = await fetch(`${first.clientUrl}/api/list?prefix=${size}/&delimiter=/`);
  const page = (await response.json()) as { folders?: unknown[] };
  if (page.folders?.length !== FOLDERS) throw new Error(`wrong list: ${JSON.stringify(page)}`);
  return performance.now() - startMs;
}
