import { Client, type Entry, prefix } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let client: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
});
beforeEach(() => {
  client = new Client({ channel: member.channel });
});
afterEach(async () => {
  await client.kv.delete(prefix(''));
  client.close();
});
afterAll(() => member.stop());

test('the leader publishes its value, and its successor has a higher token', async () => {
  const election = client.election('office');
  expect(await election.leader()).toBeNull();
  const alice = await election.campaign('alice');
  const next = election.campaign('bob');
  expect((await election.leader())?.text()).toBe('alice');
  expect((await election.leader())?.createRevision).toBe(alice.token);
  await alice.proclaim('alice, at home');
  expect((await election.leader())?.text()).toBe('alice, at home');
  expect((await election.leader())?.lease).toBeGreaterThan(0n);
  await alice.resign();
  const bob = await next;
  expect(bob.token).toBeGreaterThan(alice.token);
  await expect(alice.proclaim('me again')).rejects.toMatchObject({ code: 'lost' });
  expect((await election.leader())?.text()).toBe('bob');
  await bob.resign();
});

test('observe yields each leader, each value, and null if there is no leader', async () => {
  const election = client.election('office');
  const seen: (string | null)[] = [];
  const steps = [
    async () => void (leadership = await election.campaign('alice')),
    () => leadership?.proclaim('alice 2'),
    async () => {
      const next = election.campaign('bob');
      while ((await client.kv.count(prefix('office/'))) < 2);
      await leadership?.resign();
      leadership = await next;
    },
    () => leadership?.resign(),
  ];
  let leadership: Awaited<ReturnType<typeof election.campaign>> | undefined;
  for await (const leader of election.observe()) {
    seen.push((leader as Entry | null)?.text() ?? null);
    const step = steps.shift();
    if (step === undefined) break;
    await step();
  }
  expect(seen).toEqual([null, 'alice', 'alice 2', 'bob', null]);
});

test('data and nested elections under the name are not candidates', async () => {
  const election = client.election('office');
  await client.kv.put('office/budget', 'data');
  await client.election('office/annex').campaign('carol');
  expect(await election.leader()).toBeNull();
  const leaders = election.observe();
  expect((await leaders.next()).value).toBeNull();
  const next = leaders.next();
  await client.kv.put('office/budget', 'more data');
  const alice = await election.campaign('alice');
  expect((await next).value?.text()).toBe('alice');
  await alice.proclaim('still alice');
  expect((await leaders.next()).value?.text()).toBe('still alice');
  expect((await election.leader())?.text()).toBe('still alice');
  await alice.resign();
  expect((await leaders.next()).value).toBeNull();
  await leaders.return();
});

const aborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

test("a campaign's ttl overrides the election's", async () => {
  const election = client.election('office', { ttl: 20 });
  await election.campaign('alice', { ttl: 40 });
  expect((await client.leases.info((await election.leader())?.lease ?? 0n))?.grantedTtl).toBe(40);
});

test('runAsLeader settles as its function does, and resigns', async () => {
  const election = client.election('office');
  const leader = await election.runAsLeader('alice', () => election.leader());
  expect(leader?.text()).toBe('alice');
  const failing = election.runAsLeader('alice', () => Promise.reject(new Error('broken')));
  await expect(failing).rejects.toThrow('broken');
  expect(await election.leader()).toBeNull();
});

test('runAsLeader runs its function again after leadership was lost', async () => {
  const tokens: number[] = [];
  const result = await client.election('office').runAsLeader('alice', async (leadership) => {
    const { signal, token, key } = leadership;
    if (tokens.push(token) === 3) return 'finished';
    await Promise.all([aborted(signal), client.kv.delete(key)]);
    // A function may react to the signal by throwing or by returning.
    if (tokens.length === 1) signal.throwIfAborted();
    return 'interrupted';
  });
  expect(result).toBe('finished');
  expect(new Set(tokens).size).toBe(3);
});

test('runAsLeader campaigns again only after its function has ended', async () => {
  const election = client.election('office');
  const events: string[] = [];
  await election.runAsLeader('alice', async ({ signal, key }) => {
    if (events.push('start') === 1) {
      await Promise.all([aborted(signal), client.kv.delete(key)]);
      // Candidates win in order, so an early campaign would win before the last of these.
      for (const name of ['bob', 'carol']) await (await election.campaign(name)).resign();
    }
    events.push('end');
  });
  expect(events).toEqual(['start', 'end', 'start', 'end']);
});

test('concurrent runAsLeader calls of one client lead one after the other', async () => {
  const election = client.election('office');
  const events: string[] = [];
  const work = async (): Promise<void> => {
    events.push('start');
    while (events.length === 1 && (await client.kv.count(prefix('office/'))) < 2);
    await election.leader();
    events.push('end');
  };
  await Promise.all([election.runAsLeader('alice', work), election.runAsLeader('alice', work)]);
  expect(events).toEqual(['start', 'end', 'start', 'end']);
});

test('a signal stops the function of runAsLeader, which then resigns and rejects', async () => {
  const election = client.election('office');
  const control = new AbortController();
  const running = election.runAsLeader('alice', { signal: control.signal }, async ({ signal }) => {
    control.abort(new Error('shutting down'));
    expect(signal.aborted).toBe(true);
    expect((await election.leader())?.text()).toBe('alice');
  });
  await expect(running).rejects.toThrow('shutting down');
  expect(await election.leader()).toBeNull();
});

test('runAsLeader rejects when the client is closed', async () => {
  const closing = new Client({ channel: member.channel });
  const running = closing.election('office').runAsLeader('alice', () => closing.close());
  await expect(running).rejects.toMatchObject({ code: 'closed' });
});
