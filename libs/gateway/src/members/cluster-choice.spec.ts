// Tests which cluster's reports reach the router. Each letter is a URL.
import { type Channel, NO_PROBE } from '@conclave/base';
import type { MembersFrame } from '@conclave/wire';
import { SeededClock } from '../testing/fake-cluster.js';
import { LinkPool } from './link-pool.js';
import type { Dial, LinkOwner, RevocationPort } from './link-ports.js';

interface Cluster {
  readonly name: string;
  readonly id: bigint;
  readonly origin: number;
  readonly recoveryStamp?: number;
}

const PRODUCTION = { name: 'production', id: 1n, origin: 1 };
const STAGING = { name: 'staging', id: 2n, origin: 2 };
const RESTORED = { name: 'restored', id: 3n, origin: 3, recoveryStamp: 5 };
const SAME_ID = { ...STAGING, id: PRODUCTION.id };

let clock: SeededClock;
let running: Map<string, Cluster & { urls: string }>;
let served: Set<string>;
let log: string[];
const enforced = new Set<string>();

beforeEach(() => {
  [clock, running, served, log] = [new SeededClock(1), new Map(), new Set(), []];
});

function start(cluster: Cluster, urls: string, only = urls): void {
  for (const url of only) running.set(url, { ...cluster, urls });
}

function stop(urls: string): void {
  for (const url of urls) running.delete(url);
}

const idOf = (url: string): bigint => BigInt(url.codePointAt(0) ?? 0);

function reportOf({
  name,
  urls,
  origin,
  recoveryStamp = 0,
}: Cluster & { urls: string }): MembersFrame {
  const members = urls
    .split('')
    .map((url) => ({ id: idOf(url), name, linkUrls: [url], learner: false }));
  const timeline = { origin, appliedIndex: 9, epochs: [{ index: 5, id: origin }] };
  const applied = { appliedTerm: 3, appliedIndex: 9, timeline, recoveryStamp };
  return {
    type: 'members',
    term: 3,
    leaderId: 1n,
    ...applied,
    members,
    revocations: { serials: [name], users: [] },
  };
}

/** URLs respond in alphabetical order. */
const dial: Dial = (url, owner) => {
  let isClosed = false;
  let link: (LinkOwner & { origin: number }) | null = null;
  const poll = (): void => {
    const cluster = isClosed ? undefined : running.get(url);
    if (link !== null && link.origin !== cluster?.origin) {
      link.closed('closed');
      link = null;
    }
    if (!isClosed) clock.after(250, poll);
    if (cluster === undefined) return;
    if (link === null) {
      if (![0n, cluster.id].includes(owner.clusterId())) return owner.refused('other-cluster');
      const result = owner.connected({ clusterId: cluster.id, memberId: idOf(url), name: url });
      if (typeof result === 'string') return;
      link = { ...result, origin: cluster.origin };
      link.up({} as Channel);
    }
    link.members(reportOf(cluster));
  };
  clock.after(Number(idOf(url)), poll);
  return { close: () => void (isClosed = true) };
};

function startGateway(seeds: string): LinkPool {
  const probe = {
    ...NO_PROBE,
    log: (...line: unknown[]) => void log.push(JSON.stringify(line)),
  };
  const revoked: RevocationPort = {
    add: ({ serials }) => serials.forEach((serial) => enforced.add(serial)),
    disconnect: () => true,
  };
  enforced.clear();
  return new LinkPool({ orphanMs: 10_000 }, { clock, probe, dial, revoked }, seeds.split(''), {
    linkUp() {},
    linkDown() {},
    timelineChanged() {},
    memberReport: (_, { members }) => members.forEach(({ name }) => served.add(name)),
  });
}

function servedDuring(ms: number): string {
  served.clear();
  clock.run(ms);
  return [...served].join();
}

describe('a starting gateway', () => {
  test.each([STAGING, SAME_ID])('serves the cluster at most endpoints (%#)', (stranger) => {
    start(stranger, 'a');
    start(PRODUCTION, 'bc');
    startGateway('abc');
    expect([servedDuring(200), servedDuring(60_000)]).toEqual(['production', 'production']);
    expect([...enforced]).toEqual(['production']);
  });

  test('waits while two clusters respond and neither has a majority', () => {
    start(STAGING, 'a');
    startGateway('abc');
    expect(servedDuring(9_000)).toBe('');
    start(RESTORED, 'b');
    expect(servedDuring(60_000)).toBe('');
    expect(log.at(-1)).toContain('a: cluster 2, b: cluster 3, c: no response');
    start(RESTORED, 'bc');
    expect(servedDuring(500)).toBe('restored');
  });

  test.each([
    ['a minority of its endpoints is down', 'abc', 'abc', 'ab'],
    ['the only running member lists most endpoints', 'abc', 'abd', 'a'],
    ['most endpoints are other names of the members', 'abc', 'xyz', 'ab'],
    ['its one endpoint is a name for all members', 'a', 'xyz', 'a'],
    ['the cluster has grown beyond its endpoints', 'a', 'abc', 'a'],
  ])('serves at once if %s', (_, seeds, members, responding) => {
    start(PRODUCTION, members, responding);
    startGateway(seeds);
    expect(servedDuring(200)).toBe('production');
  });

  test.each([STAGING, RESTORED, SAME_ID])(
    'waits for its cluster beside a stranger (%#)',
    (stranger) => {
      start(stranger, 'axy');
      startGateway('abc');
      expect(servedDuring(7_200_000)).toBe('');
      expect(log).toEqual([expect.stringMatching(/a: cluster \d, b: no response.*--endpoints/)]);
      start(PRODUCTION, 'bc');
      expect(servedDuring(500)).toBe('production');
      expect([...enforced]).toEqual(['production']);
    },
  );

  test('waits if half of its endpoints are retired, until it is started without them', () => {
    start(PRODUCTION, 'a');
    const first = startGateway('ab');
    expect(servedDuring(60_000)).toBe('');
    first.close('restarting');
    startGateway('a');
    expect(servedDuring(200)).toBe('production');
  });

  test('serves a growing cluster once it lists most endpoints', () => {
    start(PRODUCTION, 'a');
    startGateway('abc');
    expect(servedDuring(60_000)).toBe('');
    start(PRODUCTION, 'ab', 'a');
    expect(servedDuring(500)).toBe('production');
  });

  test.each(['b', 'bc'])('keeps its cluster if the addresses %s are reused later', (reused) => {
    start(PRODUCTION, 'abc');
    startGateway('abc');
    clock.run(60_000);
    start(PRODUCTION, 'ade');
    start(STAGING, reused);
    clock.run(1_000);
    expect(servedDuring(60_000)).toBe('production');
  });

  test('serves the cluster of its discovery token at once, although it lacks most endpoints', () => {
    start(PRODUCTION, 'a');
    startGateway('abc').suggest(['a'], PRODUCTION.id);
    expect(servedDuring(200)).toBe('production');
  });

  test.each(['', 'abc'])('waits if its token names another cluster than most of "%s"', (seeds) => {
    start(RESTORED, 'ab');
    const pool = startGateway(seeds);
    pool.suggest(['a', 'b', 'c'], PRODUCTION.id);
    expect(servedDuring(60_000)).toBe('');
    expect(log.at(-1)).toMatch(/"discovery-cluster-id":"1".*token/);
    pool.suggest(['a', 'b'], RESTORED.id);
    expect(servedDuring(500)).toBe('restored');
  });

  test('serves the majority if a stranger has the ID that its token names', () => {
    start(SAME_ID, 'a');
    start(PRODUCTION, 'bc');
    const pool = startGateway('abc');
    pool.expectDiscovery();
    clock.run(200);
    pool.suggest(['b', 'c'], PRODUCTION.id);
    expect(servedDuring(500)).toBe('production');
  });

  test('serves only the cluster of its discovery token', () => {
    start(STAGING, 'a');
    startGateway('').suggest(['a', 'b', 'c'], PRODUCTION.id);
    expect(servedDuring(60_000)).toBe('');
    start(PRODUCTION, 'abc', 'b');
    expect(servedDuring(500)).toBe('production');
  });

  test('waits briefly for the discovery service before it uses its endpoints', () => {
    start(PRODUCTION, 'a');
    startGateway('a').expectDiscovery();
    expect([servedDuring(900), servedDuring(900)]).toEqual(['', 'production']);
  });
});

test('a restored copy that takes one retired endpoint during an outage is ignored', () => {
  start(PRODUCTION, 'bc');
  startGateway('abc');
  clock.run(1_000);
  stop('bc');
  clock.run(1_000);
  start(RESTORED, 'a');
  expect(servedDuring(120_000)).toBe('');
});

describe.each(['abc', 'a'])('a running gateway with the endpoints %s', (seeds) => {
  beforeEach(() => {
    start(PRODUCTION, 'abc');
    startGateway(seeds);
    clock.run(1_000);
  });

  test.each([
    ['removed', 'before', STAGING],
    ['removed', 'during', STAGING],
    ['removed', 'before', SAME_ID],
    ['removed', 'before', RESTORED],
    ['dead', 'before', STAGING],
  ])(
    "ignores a cluster that takes a %s member's address %s an outage (%#)",
    (state, when, stranger) => {
      const members = state === 'removed' ? 'bc' : 'abc';
      stop('a');
      start(PRODUCTION, members, 'bc');
      if (when === 'before') start(stranger, 'a');
      expect(servedDuring(5_000)).toBe('production');
      stop('bc');
      clock.run(1_000);
      start(stranger, 'a');
      expect(servedDuring(120_000)).toBe('');
      start(PRODUCTION, members, 'bc');
      expect(servedDuring(5_000)).toBe('production');
    },
  );

  test.each([
    ['a restore', RESTORED, 'abc'],
    ['a restore on one host', RESTORED, 'a'],
    ['a wiped store', STAGING, 'abc'],
    ['a wiped store with the same ID', SAME_ID, 'abc'],
  ])('follows %s', (_, successor, urls) => {
    stop('abc');
    clock.run(1_000);
    start(successor, urls);
    expect(servedDuring(11_000)).toBe(successor.name);
  });

  test('follows a restore that replaces one member at a time', () => {
    for (const url of 'abc') {
      start(RESTORED, 'abc', url);
      clock.run(1_000);
    }
    expect(servedDuring(11_000)).toBe('restored');
  });
});
