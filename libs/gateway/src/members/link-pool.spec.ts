// Tests which URLs a gateway dials, and which member lists it accepts.
import { type Channel, NO_PROBE } from '@conclave/base';
import type { MembersFrame } from '@conclave/wire';
import { LinkPool } from './link-pool.js';
import type { Dial, LinkOwner } from './link-ports.js';
import { SeededClock } from '../testing/fake-cluster.js';

const ORPHAN_MS = 10_000;
const NO_CHANNEL = {} as Channel;

/** The term and index of the last applied entry, or zeros if the member does not report them. */
type Applied = readonly [number, number];

/** Members at URLs, and a pool that dials them. */
class PoolFixture {
  readonly clock = new SeededClock(1);
  readonly pool: LinkPool;
  /** The member at each URL. Several URLs may lead to one member. */
  readonly #ids: Map<string, bigint>;
  readonly #links = new Map<string, LinkOwner>();
  readonly #dialled = new Set<string>();
  clusterId = 7n;
  /** The IDs of the links that the router has. */
  readonly routed = new Set<number>();
  /** The IDs of the links whose last report lets the router use them. */
  readonly usable = new Set<number>();
  /** The last member list that the router received. */
  list: MembersFrame['members'] = [];
  readonly messages: string[] = [];

  constructor(ids: Readonly<Record<string, bigint>>, ...seeds: readonly string[]) {
    this.#ids = new Map(Object.entries(ids));
    const log = (_level: string, message: string): void => void this.messages.push(message);
    const ports = { clock: this.clock, probe: { ...NO_PROBE, log }, dial: this.#dial };
    this.pool = new LinkPool({ orphanMs: ORPHAN_MS }, ports, seeds, {
      linkUp: ({ linkId }) => void this.routed.add(linkId),
      linkDown: (linkId) => expect(this.routed.delete(linkId)).toBe(true),
      timelineChanged() {},
      memberReport: (linkId, { members, isExcluded }) => {
        this.usable[isExcluded ? 'delete' : 'add'](linkId);
        expect(this.routed.has(linkId)).toBe(true);
        this.list = members;
      },
    });
    this.clock.run(1_000);
  }

  readonly #dial: Dial = (url, owner) => {
    let isClosed = false;
    this.#dialled.add(url);
    const attempt = (): void => {
      if (isClosed) return;
      const isChoosing = owner.clusterId() === 0n;
      const link = this.#greet(url, owner);
      if (link === null) return void this.clock.after(100, attempt);
      const closed = (reason: string): void => {
        link.closed(reason);
        attempt();
      };
      this.#links.set(url, { ...link, closed });
      link.up(NO_CHANNEL);
      const applied = { appliedTerm: 0, appliedIndex: 0 };
      if (isChoosing)
        link.members({ type: 'members', term: 3, leaderId: 0n, ...applied, members: [] });
    };
    this.clock.after(1, attempt);
    return {
      close: (reason) => {
        isClosed = true;
        this.#dialled.delete(url);
        this.clock.after(0, () => this.#end(url, reason));
      },
    };
  };

  #greet(url: string, owner: Parameters<Dial>[1]): LinkOwner | null {
    const memberId = this.#ids.get(url);
    if (memberId === undefined) return null;
    const { clusterId } = this;
    if (![0n, clusterId].includes(owner.clusterId())) {
      owner.refused('other-cluster');
      return null;
    }
    const link = owner.connected({ clusterId, memberId, name: url });
    return typeof link === 'string' ? null : link;
  }

  #end(url: string, reason: string): void {
    const link = this.#links.get(url);
    this.#links.delete(url);
    link?.closed(reason);
  }

  get linked(): string {
    expect(this.pool.size).toBe(this.#links.size);
    expect(this.routed.size).toBe(this.#links.size);
    return [...this.#links.keys()].sort().join(' ');
  }

  get dialled(): string {
    return [...this.#dialled].sort().join(' ');
  }

  start(url: string, id: bigint): void {
    this.#ids.set(url, id);
  }

  stop(url: string): void {
    this.#ids.delete(url);
    this.#end(url, 'the member stopped');
    this.clock.run(1_000);
  }

  /** Makes the member at `url` report its leader in the epoch `id`, or without an epoch if that is 0. */
  reportEpoch(url: string, id: number, leaderId = 1n): void {
    const timeline = { origin: id && 1, appliedIndex: 9, epochs: id ? [{ index: 5, id }] : [] };
    const ids = [...new Set(this.#ids.values())];
    const members = ids.map((one) => ({ id: one, name: url, linkUrls: [], learner: false }));
    const applied = { appliedTerm: 3, appliedIndex: 9, timeline };
    this.#links.get(url)?.members({ type: 'members', term: 3, leaderId, ...applied, members });
    this.clock.run(1_000);
  }

  /** Makes the member at `url` report that the members are at `urls`. */
  report(url: string, [appliedTerm, appliedIndex]: Applied, ...urls: readonly string[]): void {
    const members = urls.map((one) => {
      return { id: this.#ids.get(one) ?? 99n, name: one, linkUrls: [one], learner: false };
    });
    const applied = { appliedTerm, appliedIndex };
    this.#links.get(url)?.members({ type: 'members', term: 3, leaderId: 1n, ...applied, members });
    this.clock.run(1_000);
  }
}

test('dials the members in a reported list, and drops those that are no longer listed', () => {
  const fixture = new PoolFixture({ a: 1n, b: 2n, c: 3n }, 'a');
  fixture.report('a', [3, 9], 'a', 'b', 'c');
  expect([fixture.linked, fixture.list.length]).toEqual(['a b c', 3]);
  // An empty list means no change.
  fixture.report('a', [3, 10]);
  expect(fixture.linked).toBe('a b c');
  fixture.report('b', [3, 11], 'b', 'c');
  expect([fixture.linked, fixture.dialled]).toEqual(['a b c', 'a b c']);
  fixture.report('b', [3, 12], 'a', 'b');
  expect([fixture.linked, fixture.dialled]).toEqual(['a b', 'a b']);
});

test('ignores an older list from a lagging member', () => {
  const fixture = new PoolFixture({ a: 1n, lagging: 2n, added: 3n, gone: 4n }, 'a');
  fixture.report('a', [3, 9], 'a', 'lagging', 'added');
  fixture.report('lagging', [3, 8], 'a', 'lagging', 'gone');
  expect([fixture.linked, fixture.list]).toEqual(['a added lagging', []]);
  // A list from an earlier term is older, whatever its index.
  fixture.report('lagging', [2, 99], 'a', 'lagging', 'gone');
  expect([fixture.linked, fixture.list]).toEqual(['a added lagging', []]);
  // The member has caught up and applied further entries.
  fixture.report('lagging', [3, 12], 'a', 'lagging', 'gone');
  expect([fixture.linked, fixture.list.length]).toEqual(['a gone lagging', 3]);
});

test('accepts a list without an applied index only while no linked member reports one', () => {
  const fixture = new PoolFixture({ older: 1n, newer: 2n, b: 3n, c: 4n }, 'older');
  fixture.report('older', [0, 0], 'older', 'newer', 'b');
  fixture.report('newer', [3, 9], 'older', 'newer', 'c');
  expect(fixture.linked).toBe('c newer older');
  fixture.report('older', [0, 0], 'older', 'newer', 'b');
  expect(fixture.linked).toBe('c newer older');
  fixture.stop('newer');
  fixture.report('older', [0, 0], 'older', 'b');
  expect(fixture.linked).toBe('b older');
});

test('keeps the link to a member that moves until it stops, and then dials its new URL', () => {
  const fixture = new PoolFixture({ a: 1n, before: 2n }, 'a');
  fixture.report('a', [3, 9], 'a', 'before');
  fixture.start('after', 2n);
  fixture.report('a', [3, 10], 'a', 'after');
  expect(fixture.linked).toBe('a before');
  fixture.stop('before');
  fixture.report('after', [3, 9], 'a', 'before');
  expect([fixture.linked, fixture.dialled]).toEqual(['a after', 'a after']);
});

test.each(['before', 'after'])(
  'dials the previous URL of a member that stops %s its URL is updated, until it is removed',
  (when) => {
    const fixture = new PoolFixture({ a: 1n, old: 99n }, 'a');
    fixture.report('a', [3, 9], 'a', 'old');
    if (when === 'before') fixture.stop('old');
    // Nothing listens at this URL, so it is reported as that of member 99.
    fixture.report('a', [3, 10], 'a', 'new');
    fixture.stop('old');
    fixture.start('old', 99n);
    fixture.clock.run(1_000);
    expect([fixture.linked, fixture.dialled]).toEqual(['a old', 'a new old']);
    fixture.stop('old');
    fixture.report('a', [3, 11], 'a');
    expect(fixture.dialled).toBe('a');
  },
);

test('uses one of two URLs for the same member, and falls back to the other', () => {
  const fixture = new PoolFixture({ url: 1n, alias: 1n }, 'url', 'alias');
  expect([fixture.linked, fixture.dialled]).toEqual(['url', 'url']);
  fixture.stop('url');
  expect(fixture.linked).toBe('alias');
});

test("keeps dialing a member's URL while it leads to another member", () => {
  const fixture = new PoolFixture({ a: 1n, b: 2n }, 'a');
  fixture.report('a', [3, 9], 'a', 'b');
  fixture.stop('b');
  fixture.start('b', 1n);
  fixture.clock.run(1_000);
  fixture.start('b', 2n);
  fixture.clock.run(1_000);
  expect(fixture.linked).toBe('a b');
});

test('connects to members that have exchanged their URLs while it had no link', () => {
  const fixture = new PoolFixture({ a: 1n, b: 2n }, 'a');
  fixture.report('a', [3, 9], 'a', 'b');
  for (const url of ['a', 'b']) fixture.stop(url);
  fixture.start('a', 2n);
  fixture.start('b', 1n);
  fixture.clock.run(61_000);
  fixture.report(fixture.linked.slice(0, 1), [3, 11], 'a', 'b');
  expect(fixture.linked).toBe('a b');
});

test('connects through a seed URL to a cluster that was restored under a new ID', () => {
  const fixture = new PoolFixture({ a: 1n }, 'a');
  fixture.report('a', [3, 9], 'a');
  fixture.stop('a');
  fixture.clusterId = 8n;
  fixture.start('a', 1n);
  fixture.clock.run(ORPHAN_MS / 2);
  expect(fixture.linked).toBe('');
  fixture.clock.run(ORPHAN_MS);
  expect(fixture.linked).toBe('a');
  // The applied index of the previous cluster is forgotten.
  fixture.start('b', 2n);
  fixture.report('a', [1, 2], 'a', 'b');
  expect(fixture.linked).toBe('a b');
});

test('follows a discovery token to another cluster only after the current one is gone', () => {
  const fixture = new PoolFixture({ a: 1n });
  const suggest = (url: string, clusterId: bigint): void => {
    fixture.pool.suggest([url], clusterId);
    fixture.clock.run(1_000);
  };
  suggest('a', 7n);
  fixture.report('a', [3, 9], 'a');
  fixture.clock.run(ORPHAN_MS);
  fixture.clusterId = 8n;
  fixture.start('restored', 2n);
  suggest('restored', 8n);
  expect(fixture.linked).toBe('a');
  fixture.stop('a');
  suggest('restored', 8n);
  expect(fixture.linked).toBe('');
  fixture.clock.run(ORPHAN_MS);
  suggest('restored', 8n);
  fixture.report('restored', [1, 2], 'restored');
  expect([fixture.linked, fixture.dialled]).toEqual(['restored', 'restored']);
});

test('dials nothing after close', () => {
  const fixture = new PoolFixture({ url: 1n, alias: 1n, b: 2n }, 'url', 'alias');
  fixture.report('url', [3, 9], 'url', 'alias', 'b');
  fixture.pool.close('the gateway stops');
  fixture.clock.run(1_000);
  fixture.pool.suggest(['c']);
  expect([fixture.linked, fixture.dialled]).toEqual(['', '']);
});

test('a clone does not take the place of the member whose ID it has', () => {
  const fixture = new PoolFixture({ real: 1n, clone: 1n }, 'real', 'clone');
  fixture.reportEpoch('real', 8);
  fixture.stop('real');
  fixture.start('real', 1n);
  fixture.clock.run(1_000);
  expect(fixture.linked).toBe('clone');
  fixture.reportEpoch('clone', 9);
  fixture.reportEpoch('real', 8);
  fixture.reportEpoch('clone', 9);
  expect(fixture.list.map(({ name }) => name)).toEqual(['real']);
  expect(fixture.routed.size).toBe(2);
});

test('keeps one of two links to a member whose timeline it ignored at first', () => {
  const fixture = new PoolFixture({ url: 1n, alias: 1n }, 'url', 'alias');
  fixture.reportEpoch('url', 1);
  for (const epoch of [2, 1, 1])
    for (const url of ['url', 'alias']) fixture.reportEpoch(url, epoch);
  expect(fixture.linked).toBe('alias');
  fixture.stop('alias');
  expect(fixture.linked).toBe('url');
});

test('a change of the timeline ends the use of the previous one at once', () => {
  const fixture = new PoolFixture({ a: 1n, b: 2n }, 'a', 'b');
  fixture.reportEpoch('a', 7);
  fixture.clock.run(10_000);
  fixture.reportEpoch('b', 0);
  const [stranger, ...others] = fixture.usable;
  expect(others).toEqual([]);
  fixture.reportEpoch('a', 7);
  expect([...fixture.usable]).toEqual([...fixture.routed].filter((id) => id !== stranger));
});

test('logs once that it ignores a member without an epoch, and only if no member has a leader', () => {
  const fixture = new PoolFixture({ a: 1n, b: 2n }, 'a', 'b');
  const logged = (): string[] => fixture.messages.filter((text) => text.startsWith('ignoring'));
  fixture.reportEpoch('a', 7);
  fixture.reportEpoch('b', 0, 0n);
  expect(logged()).toEqual([]);
  fixture.stop('a');
  fixture.reportEpoch('b', 0, 0n);
  fixture.reportEpoch('b', 0, 0n);
  expect(logged()).toEqual([expect.stringContaining('until it has a leader')]);
});
