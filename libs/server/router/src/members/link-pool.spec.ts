// Which URLs a gateway dials, and whom it believes when members of different age tell who there is.
import { type Channel, NO_PROBE } from '@conclave/base';
import type { MembersFrame } from '@conclave/wire';
import { type Dial, type LinkOwner, LinkPool } from './link-pool.js';
import { SeededClock } from '../testing/fake-cluster.js';

const ORPHAN_MS = 10_000;
const NO_CHANNEL = {} as Channel;

/** Term and index of the last entry applied; zeros: an older build, which does not say. */
type Applied = readonly [number, number];

/** Members at URLs, and a pool that dials them. */
class Places {
  readonly clock = new SeededClock(1);
  readonly pool: LinkPool;
  /** Who answers at a URL; more than one URL may lead to a member. */
  readonly #ids: Map<string, bigint>;
  readonly #links = new Map<string, LinkOwner>();
  readonly #dialled = new Set<string>();
  clusterId = 7n;
  /** Ids of the links that stand, as the router knows them. */
  readonly routed = new Set<number>();
  /** The list that the router was told last. */
  list: MembersFrame['members'] = [];

  constructor(ids: Readonly<Record<string, bigint>>, ...seeds: readonly string[]) {
    this.#ids = new Map(Object.entries(ids));
    const ports = { clock: this.clock, probe: NO_PROBE, dial: this.#dial };
    this.pool = new LinkPool({ orphanMs: ORPHAN_MS }, ports, seeds, {
      linkUp: ({ linkId }) => void this.routed.add(linkId),
      linkDown: (linkId) => expect(this.routed.delete(linkId)).toBe(true),
      memberReport: (linkId, { members }) => {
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
      const link = this.#greet(url, owner);
      if (link === null) return void this.clock.after(100, attempt);
      const closed = (reason: string): void => {
        link.closed(reason);
        attempt();
      };
      this.#links.set(url, { ...link, closed });
      link.up(NO_CHANNEL);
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
    const link = owner.met({ clusterId, memberId, name: url });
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

  /** The member at `url` tells that those at `urls` are the members. */
  tell(url: string, [appliedTerm, appliedIndex]: Applied, ...urls: readonly string[]): void {
    const members = urls.map((one) => {
      return { id: this.#ids.get(one) ?? 99n, name: one, linkUrls: [one], learner: false };
    });
    const applied = { appliedTerm, appliedIndex };
    this.#links.get(url)?.members({ type: 'members', term: 3, leaderId: 1n, ...applied, members });
    this.clock.run(1_000);
  }
}

test('members are found by what one of them tells, and left when they are told of no more', () => {
  const places = new Places({ a: 1n, b: 2n, c: 3n }, 'a');
  places.tell('a', [3, 9], 'a', 'b', 'c');
  expect([places.linked, places.list.length]).toEqual(['a b c', 3]);
  // No list: nothing changed.
  places.tell('a', [3, 10]);
  expect(places.linked).toBe('a b c');
  places.tell('b', [3, 11], 'b', 'c');
  expect([places.linked, places.dialled]).toEqual(['a b c', 'a b c']);
  places.tell('b', [3, 12], 'a', 'b');
  expect([places.linked, places.dialled]).toEqual(['a b', 'a b']);
});

test('the list of a member that lags does not take the place of a newer one', () => {
  const places = new Places({ a: 1n, lagging: 2n, added: 3n, gone: 4n }, 'a');
  places.tell('a', [3, 9], 'a', 'lagging', 'added');
  places.tell('lagging', [3, 8], 'a', 'lagging', 'gone');
  expect([places.linked, places.list]).toEqual(['a added lagging', []]);
  // Of an earlier term, whatever the index: what a leader that was replaced has left behind.
  places.tell('lagging', [2, 99], 'a', 'lagging', 'gone');
  expect([places.linked, places.list]).toEqual(['a added lagging', []]);
  // It has caught up, and more.
  places.tell('lagging', [3, 12], 'a', 'lagging', 'gone');
  expect([places.linked, places.list.length]).toEqual(['a gone lagging', 3]);
});

test('members of an older build are believed while no other one is linked', () => {
  const places = new Places({ older: 1n, newer: 2n, b: 3n, c: 4n }, 'older');
  places.tell('older', [0, 0], 'older', 'newer', 'b');
  places.tell('newer', [3, 9], 'older', 'newer', 'c');
  expect(places.linked).toBe('c newer older');
  places.tell('older', [0, 0], 'older', 'newer', 'b');
  expect(places.linked).toBe('c newer older');
  places.stop('newer');
  places.tell('older', [0, 0], 'older', 'b');
  expect(places.linked).toBe('b older');
});

test('a member that moves stays linked until it ends, then it is found where it went', () => {
  const places = new Places({ a: 1n, before: 2n }, 'a');
  places.tell('a', [3, 9], 'a', 'before');
  places.start('after', 2n);
  places.tell('a', [3, 10], 'a', 'after');
  expect(places.linked).toBe('a before');
  places.stop('before');
  expect([places.linked, places.dialled]).toEqual(['a after', 'a after']);
});

test('two URLs of one member make one link, and the other serves when the first is lost', () => {
  const places = new Places({ url: 1n, alias: 1n }, 'url', 'alias');
  expect([places.linked, places.dialled]).toEqual(['url', 'url']);
  places.stop('url');
  expect(places.linked).toBe('alias');
});

test('a cluster that was restored under another id is found at the URLs that were given', () => {
  const places = new Places({ a: 1n }, 'a');
  places.tell('a', [3, 9], 'a');
  places.stop('a');
  places.clusterId = 8n;
  places.start('a', 1n);
  places.clock.run(ORPHAN_MS / 2);
  expect(places.linked).toBe('');
  places.clock.run(ORPHAN_MS);
  expect(places.linked).toBe('a');
  // What the cluster before told is forgotten with it.
  places.start('b', 2n);
  places.tell('a', [1, 2], 'a', 'b');
  expect(places.linked).toBe('a b');
});

test('after its end nothing is dialled', () => {
  const places = new Places({ url: 1n, alias: 1n, b: 2n }, 'url', 'alias');
  places.tell('url', [3, 9], 'url', 'alias', 'b');
  places.pool.close('the gateway stops');
  places.clock.run(1_000);
  places.pool.suggest(['c']);
  expect([places.linked, places.dialled]).toEqual(['', '']);
});
