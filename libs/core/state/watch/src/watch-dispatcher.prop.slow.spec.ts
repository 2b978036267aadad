import { NO_PROBE, Random } from '@conclave/base';
import { KeyGlob, type KeyRange, type MvccEvent } from '@conclave/mvcc';
import type { WatchResponse } from '@conclave/wire';
import { TaskQueue } from '@conclave/testkit';
import { WatchDispatcher } from './index.js';
import { FakeClient, line } from './testing/client.js';
import { FakeStore, inRange } from './testing/fake-store.js';

/**
 * Runs random writes, compactions, snapshots, stalls, creates and cancels, and checks every
 * response against the full history. Events must be ordered, unique, in complete revisions, and
 * complete unless compacted. Filters, previous values, progress notifications and fragments are
 * checked too.
 */

/** A watcher as the client has observed it since its `created` response. */
interface WatcherRecord {
  readonly options: CreateOptions;
  readonly start: number;
  /** The events received so far. */
  seen: MvccEvent[];
  ended: 'cancelled' | 'compacted' | null;
}

interface CreateOptions {
  readonly key: string;
  readonly rangeEnd: string;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly filters: number[];
  readonly watchId: number;
}

class StreamChecker {
  readonly client: FakeClient;
  readonly #store: FakeStore;
  readonly #glob: KeyGlob | null;
  /** Create requests that await a response, in order. */
  readonly pendingCreates: CreateOptions[] = [];
  readonly watchers = new Map<number, WatcherRecord>();
  readonly past: WatcherRecord[] = [];
  closed = false;
  #checked = 0;
  #fragments: { id: number; revision: number } | null = null;
  #progress = 0;
  progressResponses = 0;
  fragments = 0;

  constructor(dispatcher: WatchDispatcher, store: FakeStore, pattern: string | null) {
    this.#glob = pattern === null ? null : (KeyGlob.parse(pattern) as KeyGlob);
    this.client = new FakeClient(
      dispatcher,
      undefined,
      this.#glob,
      dispatcher.streamCount % 2 === 1,
    );
    this.#store = store;
  }

  check(): void {
    // A stream fails if it must read a large revision again that is no longer retained.
    if (this.client.failure !== null) {
      must(this.#store.compactRevision > 0, 'a stream fails only after a compaction');
      this.closed = true;
    }
    const { responses } = this.client;
    for (; this.#checked < responses.length; this.#checked++) {
      const response = responses[this.#checked] as WatchResponse;
      try {
        this.#one(response);
      } catch (error) {
        throw new Error(`${line(response)}: ${(error as Error).message}`);
      }
    }
  }

  /** Checks at the end of the run that every live watcher has received all of its events. */
  finish(): void {
    this.check();
    must(this.pendingCreates.length === 0 || this.closed, 'every create received a response');
    for (const watcher of this.watchers.values()) {
      if (watcher.ended !== null || this.closed) continue;
      const due = this.#due(watcher, this.#store.revision).length;
      must(watcher.seen.length === due, `complete: ${watcher.seen.length} of ${due}`);
    }
  }

  #one(response: WatchResponse): void {
    const { watchId: id } = response;
    const revision = response.header?.revision ?? 0;
    if (this.#fragments !== null) {
      must(id === this.#fragments.id && response.events.length > 0, 'fragments are consecutive');
    }
    if (response.created) this.#created(response, revision);
    else if (response.canceled) this.#canceled(response, revision);
    else if (response.events.length > 0) this.#events(response, revision);
    else if (id === -1) {
      this.progressResponses++;
      must(this.watchers.size > 0, 'progress needs a watcher');
      for (const watcher of this.watchers.values()) {
        must(watcher.ended === null, 'no progress while a watcher is compacted');
        this.#caughtUp(watcher, revision);
      }
    } else this.#caughtUp(this.#alive(id), revision);
  }

  #created(response: WatchResponse, revision: number): void {
    const options = this.pendingCreates.shift();
    must(options !== undefined, 'a create for each created');
    const { key, rangeEnd, startRevision, watchId } = options as CreateOptions;
    const rejected =
      startRevision < 0 ||
      (rangeEnd !== '' && this.#isEmpty(key, rangeEnd)) ||
      (watchId !== 0 && this.watchers.has(watchId));
    must(response.canceled === rejected, 'only invalid creates are rejected');
    if (rejected) return;
    must(!this.watchers.has(response.watchId), 'an ID in use is not reassigned');
    must(watchId === 0 || response.watchId === watchId, 'the requested ID is used');
    const start = startRevision === 0 ? revision + 1 : startRevision;
    this.watchers.set(response.watchId, {
      options: options as CreateOptions,
      start,
      seen: [],
      ended: null,
    });
  }

  /** Reports whether the range is empty or cannot contain a match for the glob. */
  #isEmpty(key: string, rangeEnd: string): boolean {
    const end = rangeEnd === '\0' ? '\xff' : rangeEnd;
    const prefix = this.#glob?.prefix ?? '';
    return end <= key || end <= prefix || (key > prefix && !key.startsWith(prefix));
  }

  #canceled(response: WatchResponse, revision: number): void {
    const watcher = this.watchers.get(response.watchId);
    must(watcher !== undefined, 'a canceled watcher was created');
    if (watcher === undefined) return;
    if (response.compactRevision > 0) {
      must(
        watcher.ended === null && revision === 0,
        'compaction is reported once, with header revision 0',
      );
      must(watcher.start < response.compactRevision || watcher.seen.length > 0, 'overtaken');
      watcher.ended = 'compacted';
      return;
    }
    watcher.ended ??= 'cancelled';
    this.watchers.delete(response.watchId);
    this.past.push(watcher);
  }

  #events(response: WatchResponse, revision: number): void {
    const watcher = this.#alive(response.watchId);
    if (response.fragment) this.fragments++;
    must(!response.fragment || watcher.options.fragment, 'fragments are sent only on request');
    const due = this.#due(watcher, Number.MAX_SAFE_INTEGER);
    for (const event of response.events) {
      const expected = due[watcher.seen.length];
      must(expected !== undefined, 'no event that is not due');
      if (expected === undefined) return;
      must(
        event.kv?.modRevision === expected.main && text(event.kv.key) === expected.key,
        `the next event due is ${expected.key}@${expected.main}`,
      );
      must((event.type === 0) === (expected.type === 'put'), 'its type');
      must(expected.main <= revision, 'the header is not older than an event');
      this.#previous(watcher, event.prevKv, expected);
      watcher.seen.push(expected);
    }
    const last = watcher.seen[watcher.seen.length - 1] as MvccEvent;
    if (!response.fragment) {
      must(due[watcher.seen.length]?.main !== last.main, 'a revision is not split');
      const promised = this.#due(watcher, revision).length;
      must(watcher.seen.length >= promised, 'the header promises no event that has not come');
    }
    this.#fragments = response.fragment ? { id: response.watchId, revision } : null;
  }

  #previous(
    watcher: WatcherRecord,
    previous: WatchResponse['events'][0]['prevKv'],
    event: MvccEvent,
  ): void {
    if (previous === null) {
      const { previous: version } = event;
      const allowed =
        !watcher.options.prevKv || version === null || event.main <= this.#store.compactRevision;
      must(allowed, 'an uncompacted previous value is sent');
      return;
    }
    must(
      watcher.options.prevKv && event.previous !== null,
      'the previous value was requested and exists',
    );
    must(previous.modRevision === event.previous?.main, 'the previous version');
  }

  #caughtUp(watcher: WatcherRecord, revision: number): void {
    must(revision >= this.#progress, 'progress does not go back');
    this.#progress = revision;
    must(watcher.options.startRevision <= revision, 'no progress below the start');
    must(
      (watcher.seen[watcher.seen.length - 1]?.main ?? 0) <= revision,
      'progress not below events',
    );
    const due = this.#due(watcher, revision).length;
    must(
      watcher.seen.length >= due,
      `progress follows all events: ${watcher.seen.length} of ${due}`,
    );
  }

  #alive(id: number): WatcherRecord {
    const watcher = this.watchers.get(id);
    must(watcher !== undefined && watcher.ended === null, 'the watcher is live');
    return watcher as WatcherRecord;
  }

  #due(watcher: WatcherRecord, until: number): MvccEvent[] {
    const { options } = watcher;
    const range = { key: options.key, end: options.rangeEnd === '\0' ? null : options.rangeEnd };
    return this.#store.events.filter(
      (event) =>
        event.main >= watcher.start &&
        event.main <= until &&
        inRange(event.key, range) &&
        (this.#glob === null || this.#glob.matches(event.key)) &&
        !options.filters.includes(event.type === 'put' ? 0 : 1),
    );
  }
}

function must(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

function text(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

const KEYS = ['a', 'b', 'bb', 'c', 'd', 'e'];

function run(seed: number): { replies: number; fragments: number; compacted: number } {
  const random = new Random(seed);
  const tasks = new TaskQueue();
  const store = new FakeStore(tasks, random.fork());
  const dispatcher = new WatchDispatcher(
    {
      progressIntervalMs: 5,
      fragmentBytesMax: 60 + random.below(200),
      watchersPerStreamMax: 1_000,
      historyRowsMax: 1 + random.below(20),
      streamQueueBytesMax: random.chance(0.3) ? 1 : 200 + random.below(4_000),
      blockCacheBytesMax: random.pick([1, 1 << 20]),
    },
    { store: store.asStore(), scheduler: tasks, probe: NO_PROBE, random: random.fork() },
  );
  dispatcher.backlog.allow(random.pick([Infinity, 1, 3_000]));
  const unpublished: { revision: number; events: readonly MvccEvent[] }[] = [];
  const publish = (): void => {
    const next = unpublished.shift();
    if (next === undefined) return;
    const { revision, events } = next;
    if (random.chance(0.9)) return dispatcher.publish(revision, events);
    const ranges = events.map(({ key }) => ({ key, end: `${key}\0` }));
    const eventsIn = (range: KeyRange): MvccEvent[] | null =>
      random.chance(0.5) ? events.filter(({ key }) => inRange(key, range)) : null;
    dispatcher.publishLarge({ main: revision, ranges, events: eventsIn });
  };
  const checkers: StreamChecker[] = [];
  // Two such values exceed what a full backlog admits.
  const largeChance = random.chance(0.1) ? 0.2 : 0;
  const write = (to: FakeStore): readonly MvccEvent[] => {
    const keys = KEYS.filter(() => random.chance(0.3));
    if (keys.length === 0) keys.push(random.pick(KEYS));
    return to.write(
      ...keys.map((key) => ({
        key,
        value: random.chance(0.3)
          ? null
          : 'v'.repeat(random.chance(largeChance) ? 40_000 : random.below(40)),
      })),
    );
  };
  const step: Record<string, () => void> = {
    write: () => unpublished.push({ events: write(store), revision: store.revision }),
    publish,
    turn: () => tasks.runOne(),
    tick: () => dispatcher.tick(++nowMs),
    compact: () => {
      const from = Math.max(store.compactRevision + 1, store.revision - 15);
      if (from > store.revision) return;
      const revision = from + random.below(store.revision - from + 1);
      store.compact(revision);
      dispatcher.compacted(revision);
    },
    snapshot: () => {
      while (unpublished.length > 0) publish();
      const ahead = new FakeStore(tasks);
      ahead.replaceBy(store);
      for (let i = random.below(6); i >= 0; i--) write(ahead);
      if (random.chance(0.3) && ahead.revision - 2 > ahead.compactRevision) {
        ahead.compact(ahead.revision - 2);
      }
      store.replaceBy(ahead);
      dispatcher.restored();
    },
    open: () => {
      const pattern = random.pick([null, null, '?', 'b*', '**b']);
      if (checkers.length < 6) checkers.push(new StreamChecker(dispatcher, store, pattern));
    },
    close: () => {
      const checker = random.pick(checkers);
      if (checkers.length < 4 || checker.closed) return;
      checker.check();
      checker.closed = true;
      checker.client.stream.close();
    },
    create: () => {
      const checker = random.pick(checkers);
      if (checker.closed) return;
      const key = random.pick(KEYS);
      const back = random.below(30) - 6;
      const options: CreateOptions = {
        key,
        rangeEnd: random.pick(['', '', '\0', 'b', 'c', 'f']),
        startRevision: random.chance(0.4) ? 0 : Math.max(-1, store.revision - back),
        prevKv: random.chance(0.4),
        fragment: random.chance(0.5),
        progressNotify: random.chance(0.5),
        filters: random.chance(0.2) ? [random.below(3)] : [],
        // -1 is valid too, but its responses are indistinguishable from stream-wide ones.
        watchId: random.pick([0, 0, 0, 0, 0, -4, -3, 1, 2, 5, 7]),
      };
      checker.pendingCreates.push(options);
      checker.client.create(key, options);
    },
    cancel: () => {
      const checker = random.pick(checkers);
      const ids = [...checker.watchers.keys()];
      if (ids.length > 0 && !checker.closed) checker.client.cancel(random.pick(ids));
    },
    progress: () => random.pick(checkers).client.progress(),
    stall: () => void (random.pick(checkers).client.credit = 0),
    drain: () => random.pick(checkers).client.read(random.chance(0.5) ? null : 1 + random.below(5)),
  };
  const weights: [string, number][] = [
    ['write', 20], ['publish', 25], ['turn', 25], ['tick', 3], ['compact', 2], ['snapshot', 0.5],
    ['open', 1], ['close', 0.3], ['create', 6], ['cancel', 3], ['progress', 4], ['stall', 1.5],
    ['drain', 3],
  ]; // oxfmt-ignore
  let nowMs = 0;
  step['open']?.();
  step['open']?.();
  const total = weights.reduce((sum, [, weight]) => sum + weight, 0);
  for (let i = 0; i < 1_200; i++) {
    let at = random.fraction() * total;
    const kind = weights.find(([, weight]) => (at -= weight) < 0)?.[0] ?? 'turn';
    step[kind]?.();
    for (const checker of checkers) checker.check();
  }
  while (unpublished.length > 0) publish();
  for (const checker of checkers) checker.client.read(null);
  tasks.run();
  for (const checker of checkers) {
    checker.finish();
    const before = checker.progressResponses;
    checker.client.progress();
    checker.check();
    const watchers = [...checker.watchers.values()];
    const answered =
      !checker.closed &&
      watchers.length > 0 &&
      watchers.every(
        (watcher) => watcher.ended === null && watcher.options.startRevision <= store.revision,
      );
    must(checker.progressResponses - before === (answered ? 1 : 0), 'progress at the end');
  }
  must(dispatcher.unsyncedCount === 0, 'every watcher is eventually synced');
  must(dispatcher.backlog.bytes === 0, 'no event is held once all have been read');
  const all = checkers.flatMap((checker) => [...checker.past, ...checker.watchers.values()]);
  return {
    replies: checkers.reduce((sum, checker) => sum + checker.progressResponses, 0),
    fragments: checkers.reduce((sum, checker) => sum + checker.fragments, 0),
    compacted: all.filter((watcher) => watcher.ended === 'compacted').length,
  };
}

test('watch guarantees hold for random operation sequences', () => {
  const given = process.env['SEED'];
  const first = given === undefined ? 20_260_820 : Number(given);
  const seeds = given === undefined ? Number(process.env['SEEDS'] ?? 150) : 1;
  const reached = { replies: 0, fragments: 0, compacted: 0 };
  for (let seed = first; seed < first + seeds; seed++) {
    try {
      const { replies, fragments, compacted } = run(seed);
      reached.replies += replies;
      reached.fragments += fragments;
      reached.compacted += compacted;
    } catch (error) {
      throw new Error(`SEED=${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  // Verify that the runs exercised each feature.
  if (given === undefined)
    for (const count of Object.values(reached)) expect(count).toBeGreaterThan(50);
});
