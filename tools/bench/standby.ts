/** The `standby` command: what a standby costs the primary, and what a failover to it loses. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Random, encodeUtf8 } from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import { RawClient } from '../../apps/e2e/src/testing/clients/raw-client.js';
import { AUTO_JOIN, logged } from '../../apps/e2e/src/testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../../apps/e2e/src/testing/cluster/cluster.js';
import { Writer } from '../../apps/e2e/src/testing/cluster/load.js';
import { putOf } from '../../apps/e2e/src/testing/cluster/steady-client.js';
import { type Options, defineCommand } from '../command.js';

const FLAGS = {
  rounds: [5, 'Failovers'],
  seconds: [5, 'Duration of the load, without and with the standby'],
  writers: [4, 'Clients, each of which pauses 20 ms between its writes'],
  delayMs: [40, 'One-way delay between the sites'],
} as const;
const READY = 'ready to serve client requests';

export const standby = defineCommand(
  'Fail over from three members to a standby',
  FLAGS,
  async (flags) => {
    const rows = [];
    for (let round = 0; round < flags.rounds; round++) rows.push(await failOver(flags));
    console.table(rows);
  },
);

async function failOver({ seconds, writers, delayMs }: Options<typeof FLAGS>): Promise<object> {
  const cluster = await TestCluster.start({
    members: 3,
    failover: true,
    flags: AUTO_JOIN,
    proxied: new Random(1),
  });
  try {
    const primary = [...cluster.members];
    const { clientUrl } = (await cluster.leader()) as MemberSlot;
    const load = Array.from({ length: writers }, (_, i) =>
      new Writer(`w/${i}`, clientUrl, 20).start(),
    );
    const medianMs = async (): Promise<number> => {
      for (const writer of load) writer.recent = [];
      await sleep(1_000 * seconds);
      const times = load.flatMap(({ recent }) => recent.map((one) => one.endMs - one.startMs));
      return times.sort((a, b) => a - b)[times.length >> 1] ?? Number.NaN;
    };
    // The first period is a warm-up.
    await medianMs();
    const aloneMs = await medianMs();
    const far = await cluster.newMember('standby');
    for (const { name } of primary) {
      cluster.mesh.set(name, far.name, { delayMs });
      cluster.mesh.set(far.name, name, { delayMs });
    }
    cluster.startMember(far, ['--standby']);
    await logged(far, READY);
    const latencyRatio = (await medianMs()) / aloneMs;

    // Data in transit is lost together with the site.
    for (const { name } of primary) cluster.mesh.set(name, far.name, { blocked: true });
    await Promise.all([
      ...primary.map(({ process }) => process.stop('SIGKILL')),
      ...load.map((one) => one.stop()),
    ]);
    const startMs = performance.now();
    await far.process.stop('SIGTERM');
    cluster.mesh.close();
    cluster.startMember(far, ['--force-new-cluster']);
    await logged(far, READY);
    const client = new RawClient(far.clientUrl);
    await client.put(putOf('first', ''));
    const firstWriteSeconds = (performance.now() - startMs) / 1_000;
    const { kvs } = await client.range(
      RangeRequest.create({ key: encodeUtf8('w/'), rangeEnd: encodeUtf8('w0') }),
    );
    client.close();
    const kept = new Set(kvs.map(({ key }) => Buffer.from(key).toString()));
    const acknowledged = load.flatMap((writer) => [...writer.acknowledged.keys()]);
    return {
      'writes/s': Math.round(load.flatMap(({ recent }) => recent).length / seconds),
      'p50 with / without': Number(latencyRatio.toFixed(2)),
      'writes lost': acknowledged.filter((key) => !kept.has(key)).length,
      'first write (s)': Number(firstWriteSeconds.toFixed(1)),
    };
  } finally {
    await cluster.stop();
  }
}
