/**
 * Leaks everything that a client can create, until a server with little memory refuses it. The cases come
 * from `apps/gateway/src/testing/leak-table.ts`. Select one with `-t 'leaked watches at a member'`.
 */
import { encodeUtf8 } from '@conclave/base';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { AlarmType, MaintenanceService, type WatchResponse } from '@conclave/wire';
import type { HeldLeak, StoredLeak } from '../../../gateway/src/testing/leak-table.js';
import { Bystander } from '../testing/cluster/bystander.js';
import type { MemberSlot } from '../testing/cluster/cluster.js';
import { HELD_CASES, type HeldCase, LeakingClient } from '../testing/leaks/held-leaks.js';
import { Leak, forEachConcurrently } from '../testing/leaks/leak.js';
import {
  LimitedCluster,
  type Topology,
  containerLimit,
  heapLimit,
} from '../testing/leaks/limited-cluster.js';
import {
  STORED_CASES,
  type StoredCase,
  TTL_SECONDS,
  TXN_PUTS,
  newKeys,
} from '../testing/leaks/stored-leaks.js';
import { healthy, httpGet, until } from '../testing/process.js';

const CLIENT_MEMORY_FULL = /the server has no memory for more watches or streams/;
/** The cases that have three members behind their gateway. The others have one, to save time. */
const REPLICATED = ['leases-with-keys', 'watches'];

// Filling the memory takes minutes of CPU time, which other tests share.
jest.setTimeout(1_200_000);

let site: LimitedCluster;
let bystander: Bystander | undefined;

afterEach(async () => {
  await bystander?.stop();
  const { crashes } = site;
  await site.stop();
  expect(crashes).toEqual([]);
});

function rowsOf<Name extends string, Case>(
  cases: Record<Name, Case>,
): [string, string, Topology, Case][] {
  return Object.entries<Case>(cases).flatMap(([name, one]): [string, string, Topology, Case][] => [
    [name, 'at a member', { members: 1, gateways: 0 }, one],
    [name, 'through a gateway', { members: REPLICATED.includes(name) ? 3 : 1, gateways: 1 }, one],
  ]);
}

async function startBystander(): Promise<Bystander> {
  return (bystander = await Bystander.start({ endpoint: site.url, prefix: 'service/' }));
}

/** A new client watches `key` and then deletes it, which is possible even during an alarm. */
async function expectNewWatchToWork(key: Uint8Array): Promise<void> {
  const client = site.connect();
  const received: (WatchResponse | Error | null)[] = [];
  const record = (one: WatchResponse | Error | null): void => void received.push(one);
  site.closeAtEnd(client.watch({ response: record, end: record })).create({ key });
  await until('the watch is created', () => received.length > 0);
  expect(received).toMatchObject([{ created: true, canceled: false }]);
  await client.deleteRange({ key });
  await until('the watch has an event', () => received.length > 1);
  expect(received[1]).toMatchObject({ events: [{ kv: { key } }] });
}

linuxOnly(describe)('stored data', () => {
  const rows = rowsOf<StoredLeak, StoredCase>(STORED_CASES);

  it.each(rows)('leaked %s %s', async (_name, _path, topology, one) => {
    site = await LimitedCluster.start(topology, one.limit);
    const client = site.connect();
    const watched = encodeUtf8('watched');
    await client.put({ key: watched });
    const service = await startBystander();
    const leak = new Leak((index) => one.create(client, index));
    const refusal = /etcdserver: mvcc: database space exceeded$/;

    for (const error of await leak.untilRefused()) expect(error).toMatch(refusal);
    await until('the alarm is raised', async () => {
      const { alarms } = await client.call(MaintenanceService.alarm, {});
      return alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE);
    });
    const cause = new RegExp(`memory is full; raising alarm.*${one.kind}`);
    await until('the cause is logged', async () =>
      site.cluster.members.some(({ process }) => cause.test(process.output)),
    );
    await expectNewWatchToWork(watched);
    expect(await service.disturbances()).toEqual({ writes: expect.stringMatching(refusal) });
    await service.stop();
    site.endStep('leak');

    await site.restartMembers('SIGKILL');
    site.endStep('restart');
    await site.backUp();
    site.endStep('backup');

    const operator = site.connect();
    await one.free(operator, site);
    await site.untilFreed('state');
    await site.cli('alarm', 'disarm');
    await leak.once();
    await startBystander();
    site.endStep('clean-up');
    expect(site.excessMib).toEqual({});
  });

  it('a full member starts under a lower limit, and can be emptied', async () => {
    site = await LimitedCluster.start({ members: 1, gateways: 0 }, 'container');
    const [client, { keys }] = [site.connect(), STORED_CASES];
    const leak = new Leak((index) => keys.create(client, index));
    await leak.untilRefused();
    await site.restartMembers('SIGTERM', containerLimit(224 * 2 ** 20));
    await until('the usage is far above the new limit', async () => {
      const { body } = await httpGet(`${site.url}/metrics`);
      return Number(/^conclave_memory_usage_ratio{.*"state".*} (.+)$/m.exec(body)?.[1]) > 1.1;
    });
    await keys.free(client, site);
    await site.untilFreed('state');
    await site.cli('alarm', 'disarm');
    await keys.create(site.connect(), 0);
  });

  it('names the limit that a member needs, if its data no longer fits', async () => {
    site = await LimitedCluster.start({ members: 1, gateways: 0 }, 'heap', heapLimit(256));
    const member = site.cluster.members[0] as MemberSlot;
    const client = site.connect();
    // The keys of a lease are on the heap. These 62.5 MiB leave no room in 64 MiB.
    const batches = Array.from({ length: 512 }, (_, index) => index);
    const { ID } = await client.leaseGrant(0n, TTL_SECONDS);
    await forEachConcurrently(batches, (index) => client.txn(newKeys(index, 1_000, ID)));
    await member.process.stop('SIGTERM');

    site.cluster.startMember(member, [], heapLimit(64));
    await until('the member exits', () => member.process.exit !== null);
    const { output, exit } = member.process;
    expect(output).toContain('not enough memory for the keys, history and leases');
    expect(exit).toEqual({ code: 1, signal: null });

    const neededMib = Number(/set NODE_OPTIONS=--max-old-space-size=(\d+)/.exec(output)?.[1]);
    site.cluster.startMember(member, [], { NODE_OPTIONS: `--max-old-space-size=${neededMib}` });
    await healthy(member);
    const all = { key: encodeUtf8('leak/'), rangeEnd: encodeUtf8('leak0'), countOnly: true };
    expect((await site.connect().range(all)).count).toBe(batches.length * TXN_PUTS);
    await startBystander();
  });
});

linuxOnly(describe)('what clients hold open', () => {
  const rows = rowsOf<HeldLeak, HeldCase>(HELD_CASES);

  it.each(rows)('leaked %s %s', async (name, _path, topology, prepare) => {
    site = await LimitedCluster.start(topology, 'heap');
    const service = await startBystander();
    const client = site.closeAtEnd(new LeakingClient(site.connect()));
    await client.write();
    const leak = new Leak(await prepare(client));

    // A connection is closed without a response, so only the log has the reason.
    const refusal = name === 'connections' ? /socket hang up|ECONNRESET|EPIPE/ : CLIENT_MEMORY_FULL;
    for (const error of await leak.untilRefused()) expect(error).toMatch(refusal);
    await until('a server logs the refusal', () =>
      site.servers.some(({ process }) => process.output.includes('memory for clients is full')),
    );
    await client.write();
    await expectNewWatchToWork(encodeUtf8('written'));
    await site.backUp();
    // The gateway must resume everything at the other members.
    if (topology.members > 1) await site.restartMembers('SIGTERM');
    expect(await service.disturbances()).toEqual({});

    client.release();
    await site.untilFreed('clients');
    await leak.once();
    expect(await service.disturbances()).toEqual({});
    await service.stop();

    await site.restartMembers('SIGKILL');
    await site.restartGateways();
    await startBystander();
  });
});
