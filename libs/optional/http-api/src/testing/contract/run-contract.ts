/**
 * Generates a history from a seed, and checks the guarantees of the client port.
 *
 * Servers fail in the first phase. In the second, only clients, proxies and quotas do, and no lease may be
 * left behind. A server that stops between two steps of a request leaves its lease until the TTL ends.
 */
import { Random, assertDefined, decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  EventType,
  KvService,
  LeaseService,
  QuotaService,
  modifiedAt,
  prefixRange,
  putOp,
} from '@conclave/wire';
import { type Change, History } from './history.js';
import * as jobs from './jobs.js';
import { ServiceClient } from './service-client.js';
import { type Site, pause } from './site.js';

export interface ContractOptions {
  /** How often each fault is injected. */
  readonly rounds: number;
  readonly extraJobs: readonly jobs.Job[];
}

const CLIENTS = 8;
const CLEANUP_MS_MAX = 70_000;
const PATIENT = { timeoutMs: 60_000 };

export async function runContract(
  site: Site,
  seed: number,
  options: ContractOptions,
): Promise<History> {
  const [random, history] = [new Random(seed), new History()];
  const subscribers = [new jobs.Subscriber(), new jobs.Subscriber()];
  const { swap, readTogether, putOnce, putJson, putCarelessly, register, list } = jobs;
  const mixed = [
    swap,
    readTogether,
    putOnce,
    putJson,
    putCarelessly,
    register,
    register,
    register,
    list,
    jobs.listLevel,
    jobs.transfer,
    jobs.transfer,
  ];
  mixed.push(...site.rpcClients.map(jobs.useRpc), ...options.extraJobs);
  const following = subscribers.map(({ follow }) => [follow]);
  const everyone = [
    ...following,
    ...Array<jobs.Job[]>(3).fill([jobs.holdKey('app/lock')]),
    ...Array<jobs.Job[]>(3).fill([jobs.holdLock('app/queue')]),
    ...Array<jobs.Job[]>(2).fill([
      jobs.holdLock('app/queue/nested'),
      jobs.holdKey('app/queue/key'),
    ]),
    ...Array<jobs.Job[]>(CLIENTS).fill(mixed),
  ];

  /** Runs a client for each list of jobs until `task` has ended. */
  async function during(roles: readonly jobs.Job[][], task: () => Promise<unknown>): Promise<void> {
    const state = { isOver: false };
    const clients = roles.map((_, i) => new ServiceClient(site, history, i, random.fork()));
    await Promise.all(clients.map((client) => client.learnTime()));
    const loops = clients.map(async (client, i) => {
      for (; !state.isOver; await pause(client.random.below(400)))
        await client.random.pick(roles[i] ?? [])(client, history);
      await client.close();
    });
    await Promise.all([task().finally(() => (state.isOver = true)), ...loops]);
  }

  await during(everyone, async () => {
    const left = Array.from({ length: options.rounds }, () => site.faults).flat();
    while (left.length > 0) {
      await pause(500 + random.below(1_000));
      await left.splice(random.below(left.length), 1)[0]?.(random);
    }
  });
  const { ID: session } = await site.admin.request(
    LeaseService.leaseGrant,
    { TTL: jobs.LONG_TTL },
    PATIENT,
  );
  await putAsEtcdClient(site, history, 'app/services/0', session);
  const before = new Set([session, ...(await emptyLeases(site))]);
  await during(everyone, () => changeQuotas(site, history, options.rounds));
  const added = async (): Promise<bigint[]> =>
    (await emptyLeases(site)).filter((id) => !before.has(id));
  if (!(await eventually(async () => (await added()).length === 0)))
    history.report(5, `${(await added()).length} leases have no key`);
  const { TTL } = await site.admin.request(LeaseService.leaseTimeToLive, { ID: session }, PATIENT);
  if (TTL < 0) history.report(5, 'the lease of an etcd client was revoked');

  const last = await putAsEtcdClient(site, history, 'app/last', 0n);
  await during(following, () =>
    eventually(() => subscribers.every(({ revisions }) => (revisions.at(-1) ?? 0) >= last)),
  );
  const changes = await changesUpTo(site, await putAsEtcdClient(site, history, 'app/last', 0n));
  history.check(changes);
  for (const { key, value } of changes) {
    if (value === null && key.startsWith('app/shared/'))
      history.report(5, `${key} was deleted with a lease`);
  }
  for (const { revisions } of subscribers) {
    const expected = new Set(
      changes
        .map(({ revision }) => revision)
        .filter((at) => at > (revisions[0] ?? 0) && at <= last),
    );
    const received = revisions.slice(1).filter((at) => at <= last);
    if (received.join() !== [...expected].join())
      history.report(6, 'a subscriber has missed or repeated a revision');
  }
  return history;
}

async function eventually(check: () => boolean | Promise<boolean>): Promise<boolean> {
  for (const endMs = performance.now() + CLEANUP_MS_MAX; !(await check()); await pause(500)) {
    if (performance.now() > endMs) return false;
  }
  return true;
}

async function putAsEtcdClient(
  { admin }: Site,
  history: History,
  key: string,
  lease: bigint,
): Promise<number> {
  const fields = { key: encodeUtf8(key), value: encodeUtf8(history.newWrite(key).value), lease };
  return (await admin.request(KvService.put, fields, PATIENT)).header?.revision ?? 0;
}

/** Meanwhile, an etcd client attaches keys of its own to the leases of services. */
async function changeQuotas(site: Site, history: History, rounds: number): Promise<void> {
  const { admin } = site;
  const prefix = encodeUtf8(jobs.LIMITED_PREFIX);
  for (let round = 0; round < rounds; round++) {
    for (const limit of [{ maxBytes: 1 }, { writesPerSecond: 1 }]) {
      const { kvs } = await admin.request(KvService.range, prefixRange('app/services/'), PATIENT);
      for (const { key, modRevision, lease } of kvs.slice(1)) {
        const shared = history.newWrite(`app/shared/${modRevision}`);
        const success = [putOp(encodeUtf8(shared.key), encodeUtf8(shared.value), lease)];
        await admin.request(
          KvService.txn,
          { compare: [modifiedAt(key, modRevision)], success },
          PATIENT,
        );
      }
      await admin.request(QuotaService.set, { prefix, ...limit }, PATIENT);
      await pause(2_500);
      await admin.request(QuotaService.remove, { prefix }, PATIENT);
    }
  }
}

/** The leases without keys that would outlast the run. */
async function emptyLeases({ admin }: Site): Promise<bigint[]> {
  const { leases } = await admin.request(LeaseService.leaseLeases, {}, PATIENT);
  const details = leases.map(({ ID }) =>
    admin.request(LeaseService.leaseTimeToLive, { ID, keys: true }, PATIENT),
  );
  return (await Promise.all(details)).flatMap(({ ID, grantedTTL, keys }) =>
    grantedTTL === jobs.LONG_TTL && keys.length === 0 ? ID : [],
  );
}

export async function changesUpTo(
  { admin }: Site,
  last: number,
  prefix = 'app/',
): Promise<Change[]> {
  const changes: Change[] = [];
  for await (const { events } of admin.requestWatch({ ...prefixRange(prefix), startRevision: 1 })) {
    for (const { type, kv } of events) {
      const { key, value, modRevision: revision } = assertDefined(kv, 'an event has a key');
      changes.push({
        key: decodeUtf8(key),
        value: type === EventType.PUT ? decodeUtf8(value) : null,
        revision,
      });
    }
    if ((changes.at(-1)?.revision ?? 0) >= last) break;
  }
  return changes;
}
