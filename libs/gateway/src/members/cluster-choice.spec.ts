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
let isUnconfirmed: boolean;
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
    gauge: (_name: string, value: number) => void (isUnconfirmed = value === 1),
  };
  const revoked: RevocationPort = {
    add: ({ serials }) => serials.forEach((serial) => enforced.add(serial)),
    reset: () => enforced.clear(),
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
    ['down', 'abd', 200],
    ['retired', 'ade', 11_000],
  ])('needs only one endpoint if the others are %s', (_, members, ms) => {
    start(PRODUCTION, members, 'ad');
    startGateway('abc');
    expect(servedDuring(ms)).toBe('production');
  });

  test.each([STAGING, RESTORED])('leaves $name when most endpoints return', (stranger) => {
    start(stranger, 'axy');
    startGateway('abc');
    expect(servedDuring(60_000)).toBe(stranger.name);
    expect(log.join()).toContain('lacks most of the endpoints');
    start(PRODUCTION, 'bc');
    clock.run(500);
    expect([servedDuring(9_000), servedDuring(60_000)]).toEqual(['', 'production']);
    expect([...enforced]).toEqual(['production']);
  });

  test.each([
    ['one address is reused', 'ade', 'b', 60_000],
    ['most addresses are reused much later', 'ade', 'bc', 3_700_000],
    ['it had most endpoints at first', 'abc', 'bc', 60_000],
  ])('keeps its cluster if %s', (_, members, reused, ms) => {
    start(PRODUCTION, members);
    startGateway('abc');
    clock.run(ms);
    start(PRODUCTION, 'ade');
    start(STAGING, reused);
    clock.run(1_000);
    expect(servedDuring(60_000)).toBe('production');
  });

  test('reports a cluster that lacks most endpoints until they confirm it', () => {
    start(PRODUCTION, 'ade');
    startGateway('abc');
    clock.run(7_200_000);
    expect(isUnconfirmed).toBe(true);
    start(PRODUCTION, 'abe');
    clock.run(1_000);
    expect(isUnconfirmed).toBe(false);
  });

  test('does not count the members that it ignores as a confirmation', () => {
    start(SAME_ID, 'a');
    startGateway('abc');
    clock.run(11_000);
    start(PRODUCTION, 'bcd');
    expect(servedDuring(2_000)).toBe('staging');
    expect(isUnconfirmed).toBe(true);
  });

  test('counts a served member at an endpoint that its cluster does not list', () => {
    start(PRODUCTION, 'ade', 'a');
    startGateway('abc');
    clock.run(11_000);
    expect(isUnconfirmed).toBe(true);
    start(PRODUCTION, 'ade', 'b');
    clock.run(1_000);
    expect(isUnconfirmed).toBe(false);
  });

  test('does not report a cluster whose other members are only down', () => {
    start(PRODUCTION, 'abc', 'a');
    startGateway('abc');
    expect(servedDuring(60_000)).toBe('production');
    expect(isUnconfirmed).toBe(false);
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
