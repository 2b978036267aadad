/** Sends invalid and extreme watch requests to a member, a gateway and etcd. */
import { encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { FilterType, WatchCreateRequest, WatchRequest, WatchService } from '@conclave/wire';
import { until } from '../testing/process.js';
import { bytesField, varintField } from '../testing/bad-input/proto-bytes.js';
import { RawClient, type RawCallError, type RawWatch } from '../testing/clients/raw-client.js';
import { type Target, DifferentialTargets, plain } from '../testing/etcd/differential-targets.js';

const WATCHES = Number(process.env['WATCHES'] ?? 5_000);
/** More than the 1,024 progress requests that a gateway tracks. */
const STORM = 2_000;
const MIB = 1024 * 1024;
const FRAGMENT_BYTES_MAX = 2 * MIB;
const FENCE_ID = 1_000_000;

const key = encodeUtf8;

let targets: DifferentialTargets;

beforeAll(async () => {
  targets = await DifferentialTargets.start();
});

afterAll(async () => {
  await (targets as DifferentialTargets | undefined)?.stop();
});

/** A watch stream to one target, and its responses without their headers. */
class Session {
  readonly target: Target;
  readonly watch: RawWatch;
  readonly answers: Record<string, unknown>[] = [];
  error: RawCallError | null = null;
  #hasFence = false;
  #fences = 0;
  #fenced = 0;

  constructor(target: Target) {
    this.target = target;
    this.watch = target.client.watch({
      response: (response) => {
        if (response.watchId === FENCE_ID) {
          if (response.created) this.#hasFence = true;
          this.#fenced += response.events.length;
          return;
        }
        const { header: _header, ...shown } = plain(response) as Record<string, unknown>;
        this.answers.push(shown);
      },
      end: (error) => {
        this.error = error;
      },
    });
  }

  /** Creates the watch that `silence` uses as a barrier. */
  async fence(): Promise<void> {
    this.watch.create({ key: key('fence'), watchId: FENCE_ID });
    await until('a fence', () => this.#hasFence);
  }

  /** Waits for `count` responses. */
  async count(count: number): Promise<void> {
    await until(
      `${count} responses from the ${this.target.name}, got ${JSON.stringify(this.answers).slice(0, 500)}`,
      () => this.answers.length >= count,
    );
  }

  /** Writes a key and waits for its event, after which no earlier response can still arrive. */
  async silence(): Promise<void> {
    this.#fences++;
    await this.target.client.put({ key: key('fence') });
    await until('the fence', () => this.#fenced >= this.#fences || this.error !== null);
  }

  put(name: string, value = 'v'): Promise<unknown> {
    return this.target.client.put({ key: key(name), value: key(value) });
  }
}

type Fields = Partial<WatchCreateRequest>;

function createRequest(fields: Fields): Uint8Array {
  const request = WatchCreateRequest.create(fields);
  return WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest: request } });
}

interface Row {
  readonly what: string;
  readonly play: (session: Session) => void | Promise<unknown>;
  readonly expected: readonly unknown[];
}

const create = (...requests: Fields[]): Row['play'] => {
  return ({ watch }) => requests.forEach((request) => watch.create(request));
};
const NOT_CREATED = { watchId: -1, created: true, canceled: true };
const EMPTY_RANGE = { ...NOT_CREATED, cancelReason: 'mvcc: watcher range is empty' };
const DUPLICATE = {
  ...NOT_CREATED,
  cancelReason: 'mvcc: duplicate watch ID provided on the WatchStream',
};
const COMPACTED_REASON = 'etcdserver: mvcc: required revision has been compacted';

/** Each target has `warm` at revision 2 and h/1 to h/4 at 3 to 6, and is compacted at 4. */
const ROWS: Row[] = [
  {
    what: 'an empty key means the smallest key',
    play: create({ rangeEnd: key('a') }),
    expected: [{ created: true }],
  },
  {
    what: 'an end below the key',
    play: create({ key: key('z'), rangeEnd: key('a') }),
    expected: [EMPTY_RANGE],
  },
  {
    what: 'an end that is the key',
    play: create({ key: key('a'), rangeEnd: key('a') }),
    expected: [EMPTY_RANGE],
  },
  {
    what: 'an id in use',
    play: create({ key: key('a'), watchId: 5 }, { key: key('b'), watchId: 5 }),
    expected: [{ watchId: 5, created: true }, DUPLICATE],
  },
  {
    what: 'automatic IDs skip an ID in use',
    play: create({ key: key('a'), watchId: 1 }, { key: key('b') }, { key: key('c') }),
    expected: [{ watchId: 1, created: true }, { created: true }, { watchId: 2, created: true }],
  },
  {
    what: 'a negative id',
    play: create({ key: key('a'), watchId: -7 }),
    expected: [{ watchId: -7, created: true }],
  },
  { what: 'a cancel of an unknown id', play: ({ watch }) => watch.cancel(77), expected: [] },
  {
    what: 'a repeated cancel',
    play: ({ watch }) => {
      watch.create({ key: key('a'), watchId: 3 });
      watch.cancel(3);
      watch.cancel(3);
    },
    expected: [
      { watchId: 3, created: true },
      { watchId: 3, canceled: true },
    ],
  },
  {
    what: 'a cancelled id may be used again',
    play: ({ watch }) => {
      watch.create({ key: key('a'), watchId: 3 });
      watch.cancel(3);
      watch.create({ key: key('a'), watchId: 3 });
    },
    expected: [
      { watchId: 3, created: true },
      { watchId: 3, canceled: true },
      { watchId: 3, created: true },
    ],
  },
  {
    what: 'start -1',
    play: create({ key: key('h/'), rangeEnd: key('h0'), startRevision: -1 }),
    expected: [{ ...NOT_CREATED, cancelReason: COMPACTED_REASON }],
  },
  {
    what: 'a start that is compacted',
    play: create({ key: key('h/'), rangeEnd: key('h0'), startRevision: 3 }),
    expected: [{ created: true }, { canceled: true, compactRevision: 4 }],
  },
  {
    what: 'a start at the compacted revision',
    play: create({
      key: key('h/'),
      rangeEnd: key('h0'),
      startRevision: 4,
      filters: [FilterType.NODELETE],
    }),
    expected: [
      { created: true },
      { events: ['h/2', 'h/3', 'h/4'].map((k) => ({ kv: expect.objectContaining({ key: k }) })) },
    ],
  },
  {
    what: 'a start two writes ahead',
    play: async (session) => {
      const at = (await session.target.client.range({ key: key('warm') })).header?.revision ?? 0;
      session.watch.create({ key: key('f'), startRevision: at + 2 });
      await session.count(1);
      await session.put('f', 'too early');
      await session.put('f', 'in time');
    },
    expected: [
      { created: true },
      { events: [{ kv: expect.objectContaining({ value: 'in time' }) }] },
    ],
  },
  {
    what: 'a start at 2^63 - 1',
    play: create({ key: key('f'), startRevision: Number.MAX_SAFE_INTEGER }),
    expected: [{ created: true }],
  },
  {
    what: 'both filters',
    play: async (session) => {
      const filters = [FilterType.NOPUT, FilterType.NODELETE];
      session.watch.create({ key: key('g'), filters });
      await session.count(1);
      await session.put('g');
      await session.target.client.deleteRange({ key: key('g') });
    },
    expected: [{ created: true }],
  },
  {
    what: 'an unknown filter',
    play: async (session) => {
      session.watch.create({ key: key('g'), filters: [99 as FilterType] });
      await session.count(1);
      await session.put('g');
    },
    expected: [{ created: true }, { events: [expect.anything()] }],
  },
  {
    what: 'prev_kv of a put, an overwrite and a delete',
    play: async (session) => {
      session.watch.create({ key: key('p'), prevKv: true });
      await session.count(1);
      await session.put('p', '1');
      await session.put('p', '2');
      await session.target.client.deleteRange({ key: key('p') });
    },
    expected: [
      { created: true },
      { events: [{ kv: expect.objectContaining({ value: '1' }) }] },
      {
        events: [
          {
            kv: expect.objectContaining({ value: '2' }),
            prevKv: expect.objectContaining({ value: '1' }),
          },
        ],
      },
      {
        events: [
          {
            type: 1,
            kv: { key: 'p', modRevision: expect.any(Number) },
            prevKv: expect.objectContaining({ value: '2' }),
          },
        ],
      },
    ],
  },
  {
    what: 'a request without a union',
    play: ({ watch }) => watch.send({ requestUnion: null }),
    expected: [],
  },
];

test('writes the history that the following tests use', async () => {
  for (const target of targets.all) {
    for (const i of [1, 2, 3, 4]) await target.client.put({ key: key(`h/${i}`), value: key('v') });
    await target.client.compact({ revision: 4 });
  }
});

test.each(ROWS.map((row) => [row.what, row] as const))('%s', async (_what, row) => {
  for (const target of targets.all) {
    const { expected } = row;
    const session = new Session(target);
    await session.fence();
    await row.play(session);
    await session.count(expected.length);
    await session.silence();
    session.watch.close();
    expect({ [target.name]: session.answers }).toEqual({ [target.name]: expected });
  }
});

test.each([
  ['an unknown member of the union is ignored', bytesField(9, 'x'), null],
  ['an empty message is ignored', new Uint8Array(0), null],
  [
    'a create of the wrong wire type ends the stream',
    varintField(1, 5),
    /wrong wireType = 0 for field CreateRequest$/,
  ],
  [
    'a create whose key is a number ends the stream',
    bytesField(1, varintField(1, 5)),
    /wrong wireType = 0 for field Key$/,
  ],
  ['a truncated create ends the stream', Uint8Array.of(0x0a, 50, 1), /unexpected EOF$/],
])('%s', async (_what, body, error) => {
  // etcd 3.7 ignores a field of the wrong wire type, and has other texts for malformed messages.
  for (const target of error === null ? targets.all : targets.ours) {
    const stream = target.client.streamBytes(WatchService.watch.path);
    const ended = new Promise<{ code: number; details: string }>((resolve) => {
      stream.on('error', (e) => resolve(e as never));
    });
    let answers = 0;
    stream.on('data', () => answers++);
    stream.write(body);
    stream.write(createRequest({ key: key('a') }));
    if (error === null) {
      await until('the next create response', () => answers === 1);
      stream.cancel();
    }
    const { code, details } = await ended;
    expect({ target: target.name, code }).toEqual({
      target: target.name,
      code: error === null ? 1 : 13,
    });
    if (error !== null) expect(details).toMatch(error);
  }
});

test('a 10 MiB revision arrives in consecutive fragments, or in one response', async () => {
  for (const target of targets.all) {
    for (let i = 0; i < 10; i++) {
      await target.client.put({ key: key(`big/${i}`), value: new Uint8Array(MIB).fill(i + 1) });
    }
    const chunks: { id: number; fragment: boolean; events: number; bytes: number }[] = [];
    let cancelled = 0;
    const watch = target.client.watch({
      response: (r) => {
        if (r.canceled) cancelled++;
        if (r.created || r.canceled) return;
        const bytes = r.events.reduce((sum, e) => sum + (e.prevKv?.value.length ?? 0), 0);
        chunks.push({ id: r.watchId, fragment: r.fragment, events: r.events.length, bytes });
      },
      end: () => undefined,
    });
    const range = { key: key('big/'), rangeEnd: key('big0'), prevKv: true };
    watch.create({ ...range, watchId: 11, fragment: true });
    watch.create({ ...range, watchId: 12 });
    watch.cancel(99);
    watch.create({ key: key('x'), watchId: 13 });
    watch.cancel(13);
    await until('the watches are created', () => cancelled === 1);
    await target.client.deleteRange({ key: key('big/'), rangeEnd: key('big0') });
    await until('all events', () => chunks.reduce((n, p) => n + p.events, 0) === 20);
    watch.close();
    const split = chunks.filter((p) => p.id === 11);
    expect(split.length).toBeGreaterThan(4);
    expect(Math.max(...split.map((p) => p.bytes))).toBeLessThanOrEqual(FRAGMENT_BYTES_MAX);
    expect(split.map((p) => p.fragment)).toEqual(split.map((_, i) => i < split.length - 1));
    const first = chunks.findIndex((p) => p.id === 11);
    expect(chunks.slice(first, first + split.length).every((p) => p.id === 11)).toBe(true);
    expect(chunks.filter((p) => p.id === 12)).toEqual([
      { id: 12, fragment: false, events: 10, bytes: 10 * MIB },
    ]);
  }
});

test(`${STORM} creates and cancels on one stream`, async () => {
  for (const target of targets.ours) {
    let created = 0;
    let canceled = 0;
    const watch = target.client.watch({
      response: (r) => {
        if (r.created) created++;
        if (r.canceled) canceled++;
      },
      end: () => undefined,
    });
    for (let i = 1; i <= STORM; i++) {
      watch.create({ key: key(`storm/${i % 100}`), watchId: i });
      watch.cancel(i);
    }
    await until('all responses', () => canceled === STORM);
    expect(created).toBe(STORM);
    watch.close();
  }
});

test(`a flood of ${STORM} progress requests gets ordered responses, which may be merged`, async () => {
  for (const target of targets.ours) {
    const session = new Session(target);
    session.watch.create({ key: key('quiet') });
    await session.count(1);
    for (let i = 0; i < STORM; i++) session.watch.progress();
    session.watch.create({ key: key('last'), watchId: 9 });
    await until('the create response after the flood', () =>
      session.answers.some((a) => a['watchId'] === 9),
    );
    expect(session.answers.slice(1, -1).every((a) => a['watchId'] === -1)).toBe(true);
    session.watch.close();
  }
});

const testWatches = sampledEach<number>(test, [WATCHES], [100_000]);

testWatches('with %i watches on one stream, an event reaches the right watch', async (total) => {
  for (const target of targets.ours) {
    let created = 0;
    const events: number[] = [];
    const watch = target.client.watch({
      response: (r) => {
        if (r.created) created++;
        for (const _event of r.events) events.push(r.watchId);
      },
      end: () => undefined,
    });
    for (let i = 1; i <= total; i++) {
      watch.create({ key: key(`w/${i}`), watchId: i, prevKv: true });
      if (i % 10_000 === 0) await until(`${i} watches`, () => created >= i);
    }
    await until('all watches', () => created === total);
    const one = Math.floor(total / 3);
    await target.client.put({ key: key(`w/${one}`) });
    await until('the event', () => events.length === 1);
    expect(events).toEqual([one]);
    watch.close();
  }
  await targets.waitForMemoryRelease(400 * MIB);
});

const testWrites = sampledEach<number>(test, [30], [200]);

testWrites(
  'a client that does not read %i events uses bounded memory, and loses none',
  async (writes) => {
    for (const target of targets.ours) {
      // The new connection may be established after the first writes.
      const { header } = await target.client.range({ key: key('lazy') });
      const lazy = new RawClient(target.client.endpoint);
      const stream = lazy.streamBytes(WatchService.watch.path);
      stream.on('error', () => undefined);
      const startRevision = (header?.revision ?? 0) + 1;
      stream.pause();
      stream.write(createRequest({ key: key('lazy'), startRevision, prevKv: true }));
      const value = new Uint8Array(256 * 1024).fill(7);
      // The deadline of each write checks that other clients are still served.
      for (let i = 0; i < writes; i++) await target.client.put({ key: key('lazy'), value });
      let revision = 0;
      let events = 0;
      let gap = false;
      stream.on('data', (body: Uint8Array) => {
        for (const event of WatchService.watch.response.decode(body).events) {
          const at = event.kv?.modRevision ?? 0;
          if (revision !== 0 && at !== revision + 1) gap = true;
          revision = at;
          events++;
        }
      });
      stream.resume();
      await until('the last event', () => events >= writes);
      expect({ target: target.name, gap }).toEqual({ target: target.name, gap: false });
      lazy.close();
    }
    await targets.waitForMemoryRelease(500 * MIB);
  },
);

test('a client with the usual 4 MiB message limit catches up on a larger history', async () => {
  const value = Buffer.alloc(600_000, 65);
  for (const target of targets.ours) {
    let first = 0;
    for (let i = 0; i < 10; i++) {
      const { header } = await target.client.put({ key: key('much'), value });
      first ||= header?.revision ?? 0;
    }
    const client = new RawClient(target.client.endpoint, { responseBytesMax: 4 * MIB });
    let events = 0;
    let error: RawCallError | null = null;
    const watch = client.watch({
      response: (response) => void (events += response.events.length),
      end: (reason) => void (error = reason),
    });
    watch.create({ key: key('much'), startRevision: first });
    await until(`10 events of the ${target.name}`, () => events === 10 || error !== null);
    expect({ target: target.name, events, error }).toEqual({
      target: target.name,
      events: 10,
      error: null,
    });
    watch.close();
    client.close();
  }
});

test('afterwards all processes run and serve requests', () => targets.expectHealthy('after'));
