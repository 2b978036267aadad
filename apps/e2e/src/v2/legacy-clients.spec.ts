/**
 * Replays the calls of systems written for etcd 2, taken from their source, on a member and through
 * a gateway. Locks and leases must survive a leader failure.
 */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../testing/cluster/cluster.js';
import { sendHttp } from '../testing/clients/json-client.js';
import { until } from '../testing/process.js';
import { V2Client, V2Error, type V2Event, v2CodeOf } from '../testing/v2/client.js';

let cluster: TestCluster;
const clients: V2Client[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    failover: true,
    gateways: 1,
    flags: ['--enable-v2', '--bcrypt-cost=4'],
  });
});
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster?.stop();
});

function clientAt(...urls: string[]): V2Client {
  const client = new V2Client(...urls);
  clients.push(client);
  return client;
}

const urlOf = (front: string): string =>
  (front === 'a member' ? cluster.members[0] : cluster.gateways[0])?.clientUrl ?? '';

describe.each(['a member', 'a gateway'])('on %s', (front) => {
  let v2: V2Client;
  /** Each target uses a separate tree. */
  const root = `/${front.slice(2)}`;
  beforeEach(() => {
    v2 = clientAt(urlOf(front));
  });

  test('Cloud Foundry: a presence is created with a TTL, renewed by its value and released', async () => {
    // go-etcd adds a parameter to the content type, and requests `consistent` reads.
    const form = { 'content-type': 'application/x-www-form-urlencoded; param=value' };
    const endpoint = urlOf(front).replace('http://', '');
    const put = (query: string, body: string): ReturnType<typeof sendHttp> =>
      sendHttp(endpoint, {
        method: 'PUT',
        path: `/v2/keys${root}/v1/cell/a?${query}`,
        body,
        headers: form,
      });
    expect((await put('prevExist=false', 'ttl=60&value=me')).status).toBe(201);
    expect(JSON.parse((await put('prevExist=false', 'ttl=60&value=you')).body).errorCode).toBe(105);
    expect(JSON.parse((await put('prevValue=you', 'ttl=60&value=you')).body).errorCode).toBe(101);
    const renewed = JSON.parse((await put('prevValue=me', 'ttl=60&value=me')).body) as V2Event;
    expect(renewed).toMatchObject({ action: 'compareAndSwap', node: { value: 'me', ttl: 60 } });
    const { modifiedIndex } = renewed.node;
    const byIndex = await put(`prevIndex=${modifiedIndex}`, 'value=me');
    expect(JSON.parse(byIndex.body).node.ttl).toBeUndefined();
    expect(JSON.parse((await put(`prevIndex=${modifiedIndex}`, 'value=me')).body).errorCode).toBe(
      101,
    );
    const path = `/v2/keys${root}/v1?consistent=true&quorum=false&recursive=true&sorted=false`;
    const { body } = await sendHttp(endpoint, { method: 'GET', path });
    expect(JSON.parse(body).node.nodes[0].nodes[0]).toMatchObject({ key: `${root}/v1/cell/a` });
    expect(await v2CodeOf(v2.delete(`${root}/v1/cell/a`, { prevValue: 'you' }))).toBe(101);
    expect((await v2.delete(`${root}/v1/cell/a`, { prevValue: 'me' })).action).toBe(
      'compareAndDelete',
    );
    expect(await v2CodeOf(v2.get(`${root}/v1/cell/a`))).toBe(100);
    const machines = await sendHttp(endpoint, { method: 'GET', path: '/v2/machines' });
    const urls = cluster.members.map((member) => member.clientUrl).sort();
    expect(machines.body.split(', ')).toEqual(urls);
  });

  test('fleet: a lease is acquired once, renewed by its index, stolen, and released', async () => {
    const key = `${root}/_coreos.com/fleet/lease/engine-leader`;
    const machine = (id: string): string => JSON.stringify({ MachineID: id, Version: 1 });
    const held = await v2.create(key, machine('a'), 10);
    expect(await v2CodeOf(v2.create(key, machine('b'), 10))).toBe(105);
    const renewed = await v2.set(key, machine('a'), {
      prevIndex: held.node.modifiedIndex,
      ttl: 10,
    });
    const stale = { prevIndex: held.node.modifiedIndex, ttl: 10 };
    expect(await v2CodeOf(v2.set(key, machine('a'), stale))).toBe(101);
    const stolen = await v2.set(key, machine('b'), {
      prevIndex: renewed.node.modifiedIndex,
      ttl: 10,
    });
    expect(stolen.prevNode?.value).toBe(machine('a'));
    await v2.delete(key, { prevIndex: stolen.node.modifiedIndex });
    // A hidden key is omitted from listings, but can be read directly.
    expect((await v2.get(root, { recursive: true })).node.nodes ?? []).not.toContainEqual(
      expect.objectContaining({ key: `${root}/_coreos.com` }),
    );
    const machines = `${root}/_coreos.com/fleet/machines`;
    expect(
      await v2CodeOf(v2.set(`${machines}/m1/object`, '{}', { prevExist: true, ttl: 30 })),
    ).toBe(100);
    await v2.create(`${machines}/m1/object`, '{}', 30);
    await v2.set(`${machines}/m1/object`, '{}', { prevExist: true, ttl: 30 });
    const listed = await v2.get(machines, { sort: true, recursive: true });
    expect(listed.node.nodes?.map(({ key: name }) => name)).toEqual([`${machines}/m1`]);
  });

  test('confd: keys are read as a tree, and a change below a prefix wakes it', async () => {
    await v2.set(`${root}/confd/database/url`, 'db');
    await v2.set(`${root}/confd/database/user`, 'rob');
    const read = { recursive: true, sort: true, quorum: true };
    const tree = await v2.get(`${root}/confd`, read);
    expect(tree.node.nodes?.[0]?.nodes?.map(({ value }) => value)).toEqual(['db', 'rob']);
    const next = v2.watcher(`${root}/confd`, { recursive: true, afterIndex: tree.index }).next();
    await v2.set(`${root}/confd/database/url`, 'db2');
    expect(await next).toMatchObject({ action: 'set', prevNode: { value: 'db' } });
  });

  test("vulcand: a directory's TTL is renewed, and its content expires with it", async () => {
    const frontend = `${root}/vulcand/frontends/f1`;
    const changes = v2.watcher(`${root}/vulcand`, {
      recursive: true,
      afterIndex: (await v2.get('/')).index,
    });
    await v2.set(`${frontend}/frontend`, '{"Type":"http"}');
    await v2.set(frontend, '', { dir: true, prevExist: true, ttl: 60 });
    const renewed = await v2.set(frontend, '', { dir: true, prevExist: true, ttl: 1 });
    expect(renewed).toMatchObject({ action: 'update', node: { dir: true, ttl: 1 } });
    const actions: string[] = [];
    while (actions.at(-1) !== 'expire') actions.push((await changes.next()).action);
    expect(actions).toEqual(['set', 'update', 'update', 'expire']);
    expect(await v2CodeOf(v2.get(`${frontend}/frontend`))).toBe(100);
  });

  test('flannel: a subnet is leased and renewed, and an outdated watcher gets an error and reads again', async () => {
    const subnets = `${root}/coreos.com/network/subnets`;
    expect(await v2CodeOf(v2.get(subnets, { recursive: true, quorum: true }))).toBe(100);
    const leased = await v2.create(`${subnets}/10.5.34.0-24`, '{"PublicIP":"1.2.3.4"}', 86_400);
    expect(Date.parse(leased.node.expiration ?? '')).toBeGreaterThan(Date.now() + 86_000_000);
    const since = leased.node.modifiedIndex;
    await v2.set(`${subnets}/10.5.34.0-24`, '{"PublicIP":"1.2.3.4"}', {
      prevIndex: since,
      ttl: 86_400,
    });
    for (let at = 0; at < 1_000; at += 50) {
      await Promise.all(Array.from({ length: 50 }, () => v2.set(`${root}/noise`, 'x')));
    }
    const late = v2.watcher(subnets, { recursive: true, afterIndex: since }).next();
    const error = (await late.catch((failure: unknown) => failure)) as V2Error;
    expect(error.code).toBe(401);
    const { index, node } = await v2.get(subnets, { recursive: true, quorum: true });
    expect(node.nodes).toHaveLength(1);
    const next = v2.watcher(subnets, { recursive: true, afterIndex: index }).next();
    await v2.delete(`${subnets}/10.5.34.0-24`);
    expect(await next).toMatchObject({ action: 'delete' });
  });

  test('SkyDNS: names are directories, and a record reports its remaining TTL', async () => {
    const name = `${root}/skydns/local/skydns/east/production/rails`;
    await v2.set(`${name}/1`, '{"host":"service1.example.com","port":8080}', { ttl: 30 });
    await v2.set(`${name}/2`, '{"host":"service2.example.com","port":8080}');
    const { node } = await v2.get(`${root}/skydns/local/skydns/east`, { recursive: true });
    const records = [...(node.nodes?.[0]?.nodes?.[0]?.nodes ?? [])];
    records.sort((a, b) => ((a.key ?? '') < (b.key ?? '') ? -1 : 1));
    expect(records.map(({ ttl }) => ttl)).toEqual([expect.any(Number), undefined]);
    expect(records[0]?.ttl).toBeGreaterThan(20);
  });

  test('over HTTP/2, a wait sends its headers immediately and its events as they occur', async () => {
    const session = connect(urlOf(front));
    const path = `/v2/keys${root}/h2?wait=true&stream=true`;
    const stream = session.request({ ':method': 'GET', ':path': path });
    const [head] = (await once(stream, 'response')) as [Record<string, unknown>];
    expect([head[':status'], head['x-etcd-index']]).toEqual([200, expect.any(String)]);
    for (const value of ['1', '2']) {
      const came = once(stream, 'data');
      await v2.set(`${root}/h2`, value);
      expect(JSON.parse(String(await came))).toMatchObject({ action: 'set', node: { value } });
    }
    session.destroy();
  });

  test('in-order keys are listed in the order of their creation', async () => {
    for (const value of ['1', '2', '3']) await v2.createInOrder(`${root}/queue`, value);
    const { node } = await v2.get(`${root}/queue`, { sort: true });
    expect(node.nodes?.map(({ value }) => value)).toEqual(['1', '2', '3']);
    expect(node.nodes?.[0]?.key).toMatch(/\/\d{20}$/);
  });
});

interface Semaphore {
  readonly semaphore: number;
  readonly max: number;
  readonly holders: readonly string[];
}

const SEMAPHORE = 'coreos.com/updateengine/rebootlock/semaphore';

/**
 * Updates the semaphore as locksmith does: read, modify, compare-and-swap by index, and retry on a
 * conflict.
 */
async function changeSemaphore(
  v2: V2Client,
  change: (now: Semaphore) => Semaphore | null,
): Promise<void> {
  for (;;) {
    try {
      const { node } = await v2.get(SEMAPHORE);
      const next = change(JSON.parse(node.value ?? '') as Semaphore);
      if (next === null) await pause(20);
      else {
        await v2.set(SEMAPHORE, JSON.stringify(next), { prevIndex: node.modifiedIndex });
        return;
      }
    } catch (error) {
      // Retry after a conflict, or while there is no leader.
      if (!(error instanceof V2Error) || (error.code !== 101 && error.code !== 0)) throw error;
    }
  }
}

test('locksmith: one machine reboots at a time across a leader failure, and a watcher misses nothing', async () => {
  const gateway = cluster.gateways[0]?.clientUrl ?? '';
  const first = clientAt(gateway);
  await first.create(SEMAPHORE, JSON.stringify({ semaphore: 1, max: 1, holders: [] }));
  expect(await v2CodeOf(first.create(SEMAPHORE, '{}'))).toBe(105);
  const { index } = await first.get(SEMAPHORE);
  const holding = new Set<string>();
  const ids = ['a', 'b', 'c', 'd'];
  const rounds = 15;
  let changes = 0;
  const machine = async (id: string): Promise<void> => {
    const v2 = clientAt(gateway);
    for (let round = 0; round < rounds; round++) {
      await changeSemaphore(v2, (now) => {
        // If a response was lost, the change may already have been applied.
        if (now.holders.includes(id)) return { ...now };
        return now.semaphore === 0
          ? null
          : { ...now, semaphore: now.semaphore - 1, holders: [...now.holders, id] };
      });
      holding.add(id);
      expect([...holding]).toEqual([id]);
      holding.delete(id);
      await changeSemaphore(v2, (now) => {
        if (!now.holders.includes(id)) return { ...now };
        return {
          ...now,
          semaphore: now.semaphore + 1,
          holders: now.holders.filter((one) => one !== id),
        };
      });
      changes += 2;
    }
  };
  const seen: V2Event[] = [];
  const watching = (async () => {
    const watcher = clientAt(gateway).watcher(SEMAPHORE, { afterIndex: index });
    while (seen.at(-1)?.node.value !== 'done') seen.push(await watcher.next());
  })();
  const machines = Promise.all(ids.map(machine));
  await until('some have rebooted', () => changes > 10);
  const leader = await cluster.leader();
  await leader?.process.stop('SIGKILL');
  await machines;
  if (leader !== null) cluster.startMember(leader);
  const last = await first.set(SEMAPHORE, 'done');
  await watching;
  expect(seen.at(-1)?.node.modifiedIndex).toBe(last.node.modifiedIndex);
  // Each event must follow the previous one, with no gap or duplicate.
  for (const [i, event] of seen.entries()) {
    if (i > 0) expect(event.prevNode?.modifiedIndex).toBe(seen[i - 1]?.node.modifiedIndex);
  }
  expect(seen.length).toBeGreaterThan(2 * rounds * ids.length);
  await cluster.ready();
});

/** This test runs last, because it enables authentication. */
test("with authentication enabled, the v2 API requires root's name and password", async () => {
  expect((await cluster.etcdctl(['user', 'add', 'root:secret'])).code).toBe(0);
  expect((await cluster.etcdctl(['auth', 'enable'])).code).toBe(0);
  // The health check is a linearizable read, so every member has applied the change after it.
  await cluster.ready();
  const fronts = [...cluster.members, ...cluster.gateways];
  for (const { clientUrl } of fronts) {
    const asked = async (user: string): Promise<unknown[]> => {
      const authorization = `Basic ${Buffer.from(user).toString('base64')}`;
      const headers = user === '' ? {} : { authorization };
      const request = { method: 'GET', path: '/v2/keys', headers };
      const { status, body } = await sendHttp(clientUrl.replace('http://', ''), request);
      return [status, (JSON.parse(body) as { errorCode?: number }).errorCode];
    };
    expect(await asked('')).toEqual([401, 110]);
    expect(await asked('root:wrong')).toEqual([401, 110]);
    expect(await asked('root:secret')).toEqual([200, undefined]);
  }
});
