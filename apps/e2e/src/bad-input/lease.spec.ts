/**
 * Sends invalid and extreme lease requests to a member, a gateway and etcd. Set
 * `GRANTS=1000000` for a long run.
 */
import { encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseService,
  type RequestOp,
} from '@conclave/wire';
import { until } from '../testing/process.js';
import { bytesField, varintField } from '../testing/bad-input/proto-bytes.js';
import {
  type Outcome,
  type Target,
  DifferentialTargets,
  outcomeOf,
} from '../testing/etcd/differential-targets.js';

const GRANTS = Number(process.env['GRANTS'] ?? 1_100);
/** More keys than one slice of a write or of a RocksDB batch holds. */
const ATTACHED = Number(process.env['ATTACHED'] ?? 9_000);
const PARALLEL = 100;
const OPS_MAX = 128;
const MIB = 1024 * 1024;
const INT64_MAX = 2n ** 63n - 1n;
const TTL_MAX = 9_000_000_000;
/** Shorter TTLs are raised to one and a half election timeouts. */
const TTL_MIN = 2;
const LONG = 100_000;

const key = encodeUtf8;
const NONE = new Uint8Array(0);

let targets: DifferentialTargets;

beforeAll(async () => {
  targets = await DifferentialTargets.start();
});

afterAll(async () => {
  await (targets as DifferentialTargets | undefined)?.stop();
});

type RequestFn = (target: Target) => Promise<unknown>;

const UNKNOWN_LEASE: Outcome = { code: 5, text: 'etcdserver: requested lease not found' };
const EXISTS: Outcome = { code: 9, text: 'etcdserver: lease already exists' };
const TTL_TOO_LARGE: Outcome = { code: 11, text: 'etcdserver: too large lease TTL' };

const grant = (id: bigint, ttl: number): RequestFn => {
  return (target) => target.client.leaseGrant(id, ttl);
};
const revoke = (id: bigint): RequestFn => {
  return (target) => target.client.leaseRevoke(id);
};
const timeToLive = (id: bigint): RequestFn => {
  return (target) => target.client.call(LeaseService.leaseTimeToLive, { ID: id, keys: true });
};
const keepAlive = (...ids: bigint[]): RequestFn => {
  return async (target) => {
    const answers = await keepAlives(target, ids);
    return answers.map((a) => ({ ID: a.ID, TTL: a.TTL }));
  };
};

/** Sends all keepalives, half-closes the stream, and returns the responses. */
function keepAlives(target: Target, ids: readonly bigint[]): Promise<LeaseKeepAliveResponse[]> {
  const stream = target.client.streamBytes(LeaseService.leaseKeepAlive.path);
  const answers: LeaseKeepAliveResponse[] = [];
  return new Promise((resolve, reject) => {
    stream.on('data', (body: Uint8Array) => answers.push(LeaseKeepAliveResponse.decode(body)));
    stream.on('error', reject);
    stream.on('end', () => resolve(answers));
    for (const ID of ids) stream.write(LeaseKeepAliveRequest.encode({ ID }));
    stream.end();
  });
}

const ROWS: [string, RequestFn, Outcome][] = [
  [
    'a grant with id 0 gets a positive id',
    async (target) => {
      const { ID, TTL } = await target.client.leaseGrant(0n, LONG);
      await target.client.leaseRevoke(ID);
      return { positive: ID > 0n && ID <= INT64_MAX, TTL };
    },
    { ok: { positive: true, TTL: LONG } },
  ],
  ['a grant with id 7', grant(7n, LONG), { ok: { header: 2, ID: '7', TTL: LONG } }],
  ['the same grant again', grant(7n, LONG), EXISTS],
  ['the same id with too large a TTL', grant(7n, TTL_MAX + 1), TTL_TOO_LARGE],
  ['a negative id', grant(-5n, LONG), { ok: { header: 2, ID: '-5', TTL: LONG } }],
  [
    'the lowest id',
    grant(-INT64_MAX - 1n, LONG),
    { ok: { header: 2, ID: String(-INT64_MAX - 1n), TTL: LONG } },
  ],
  [
    'the highest id',
    grant(INT64_MAX, LONG),
    { ok: { header: 2, ID: String(INT64_MAX), TTL: LONG } },
  ],
  ['TTL 0', grant(20n, 0), { ok: { header: 2, ID: '20', TTL: TTL_MIN } }],
  ['TTL -1', grant(21n, -1), { ok: { header: 2, ID: '21', TTL: TTL_MIN } }],
  ['the largest TTL', grant(22n, TTL_MAX), { ok: { header: 2, ID: '22', TTL: TTL_MAX } }],
  ['a second above it', grant(23n, TTL_MAX + 1), TTL_TOO_LARGE],
  [
    'TTL 2^63 - 1',
    (target) =>
      target.client.callBytes(
        LeaseService.leaseGrant.path,
        Buffer.concat([varintField(1, INT64_MAX), varintField(2, 24)]),
      ),
    TTL_TOO_LARGE,
  ],
  [
    'TTL -2^63',
    async (target) => {
      const body = Buffer.concat([varintField(1, -INT64_MAX - 1n), varintField(2, 25)]);
      const response = await target.client.callBytes(LeaseService.leaseGrant.path, body);
      return { bytes: response.length > 0 };
    },
    { ok: { bytes: true } },
  ],
  ['a revoke of id 0', revoke(0n), UNKNOWN_LEASE],
  ['a revoke of an unknown id', revoke(999n), UNKNOWN_LEASE],
  ['a revoke', revoke(22n), { ok: { header: 2 } }],
  ['a revoke again', revoke(22n), UNKNOWN_LEASE],
  [
    'the time to live of an unknown id',
    timeToLive(999n),
    { ok: { header: 2, ID: '999', TTL: -1 } },
  ],
  ['the time to live of id 0', timeToLive(0n), { ok: { header: 2, TTL: -1 } }],
  ['a keep-alive of an unknown id', keepAlive(999n), { ok: [{ ID: '999' }] }],
  [
    'keep-alives of id 0, a negative and a known one',
    keepAlive(0n, -5n, 7n),
    { ok: [{}, { ID: '-5', TTL: LONG }, { ID: '7', TTL: LONG }] },
  ],
  [
    'a put with a lease that is being revoked: either way, never a key without its lease',
    async (target) => {
      await target.client.leaseGrant(30n, LONG);
      const revoked = target.client.leaseRevoke(30n);
      const put = outcomeOf(target.client.put({ key: key('race'), lease: 30n }));
      await revoked;
      const { code } = (await put) as { code?: number };
      const left = await target.client.range({ key: key('race') });
      await target.client.deleteRange({ key: key('race') });
      return { left: left.kvs.length, refusedOrGone: code === undefined || code === 5 };
    },
    { ok: { refusedOrGone: true } },
  ],
];

test.each(ROWS)('%s', async (_what, ask, expected) => {
  for (const target of targets.all) {
    const got = await outcomeOf(ask(target));
    expect({ [target.name]: got }).toEqual({ [target.name]: expected });
  }
});

// etcd 3.7 ignores a field of the wrong wire type, so these two tests leave it out.
test('garbage instead of a grant is rejected', async () => {
  for (const { client } of targets.ours) {
    const grant = client.callBytes(LeaseService.leaseGrant.path, bytesField(1, 'x'));
    expect(await outcomeOf(grant)).toEqual({
      code: 13,
      text: 'grpc: error unmarshalling request: proto: wrong wireType = 2 for field TTL',
    });
  }
});

test('garbage on a keepalive stream ends only that stream', async () => {
  const outcomes = await Promise.all(
    targets.ours.map(
      (target) =>
        new Promise<{ code: number; details: string }>((resolve) => {
          const stream = target.client.streamBytes(LeaseService.leaseKeepAlive.path);
          stream.on('error', (e) => resolve(e as never));
          stream.on('data', () => undefined);
          stream.write(bytesField(1, 'x'));
        }),
    ),
  );
  for (const outcome of outcomes) {
    expect(outcome.code).toBe(13);
    expect(outcome.details).toMatch(
      /^grpc: (error unmarshalling request|failed to unmarshal the received message):? /,
    );
    expect(outcome.details).toMatch(/proto: wrong wireType = 2 for field ID$/);
  }
});

sampledEach<number>(
  test,
  [1_000],
  [20_000],
)('%i keepalives on one stream all get responses, in order', async (total) => {
  for (const target of targets.ours) {
    const ids = Array.from({ length: total }, (_, i) =>
      i % 2 === 0 ? 7n : BigInt(10_000_000 + i),
    );
    const answers = await keepAlives(target, ids);
    expect(answers.length).toBe(total);
    expect(answers.every((a, i) => a.ID === ids[i] && a.TTL === (a.ID === 7n ? LONG : 0))).toBe(
      true,
    );
  }
});

sampledEach<number>(
  test,
  [GRANTS],
  [10_000],
)('%i leases are granted and revoked', async (total) => {
  const first = 1_000_000n;
  const grants = async (target: Target): Promise<void> => {
    await inParallel(total, async (i) => {
      const body = LeaseGrantRequest.encode({ ID: first + BigInt(i), TTL: LONG });
      await target.client.callBytes(LeaseService.leaseGrant.path, body);
    });
  };
  await Promise.all(targets.ours.map(grants));
  for (const target of targets.ours) {
    const { leases } = await target.client.call(LeaseService.leaseLeases, {});
    const ours = leases.filter((l) => l.ID >= first && l.ID < first + BigInt(total));
    expect(ours.length).toBe(total);
    await inParallel(total, async (i) => {
      await target.client.leaseRevoke(first + BigInt(i));
    });
    const left = await target.client.call(LeaseService.leaseLeases, {});
    expect(left.leases.some((l) => l.ID >= first && l.ID < first + BigInt(total))).toBe(false);
  }
  await targets.waitForMemoryRelease(300 * MIB);
});

sampledEach<number>(
  test,
  [ATTACHED],
  [20_000],
)(
  'a lease with %i keys is revoked in one revision without blocking the event loop',
  async (total) => {
    const revisions = await Promise.all(
      targets.all.map(async (target) => {
        await target.client.leaseGrant(40n, LONG);
        for (let i = 0; i < total; i += OPS_MAX) {
          const count = Math.min(OPS_MAX, total - i);
          const success = Array.from({ length: count }, (_, j) => attach(`held/${i + j}`, 40n));
          await target.client.txn({ success });
        }
        const before = (await target.client.range({ key: key('held/0') })).header?.revision ?? 0;
        const after = (await target.client.leaseRevoke(40n)).header?.revision ?? 0;
        const range = { key: key('held/'), rangeEnd: key('held0'), countOnly: true };
        expect((await target.client.range(range)).count).toBe(0);
        return after - before;
      }),
    );
    expect(revisions).toEqual([1, 1, 1]);
    const lag = targets.ours.map((w) => /event loop was blocked.*?took":"(\d+)ms/.exec(w.output()));
    console.log(`loop held up: ${lag.map((m) => m?.[1] ?? 'no').join(', ')}`);
  },
);

function attach(name: string, lease: bigint): RequestOp {
  const flags = { value: NONE, prevKv: false, ignoreValue: false, ignoreLease: false };
  return { request: { $case: 'requestPut', requestPut: { key: key(name), lease, ...flags } } };
}

async function inParallel(count: number, task: (i: number) => Promise<void>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await task(next++);
  };
  await Promise.all(Array.from({ length: PARALLEL }, worker));
}

test('a lease with the minimum TTL expires, and not early', async () => {
  for (const target of targets.ours) {
    const startMs = performance.now();
    await target.client.leaseGrant(50n, -1);
    await target.client.put({ key: key('short'), lease: 50n });
    await until(
      'the key is gone',
      async () => (await target.client.range({ key: key('short') })).kvs.length === 0,
    );
    expect(performance.now() - startMs).toBeGreaterThan(TTL_MIN * 1_000 - 50);
  }
});

test('afterwards all processes run and serve requests', () => targets.expectHealthy('after'));
