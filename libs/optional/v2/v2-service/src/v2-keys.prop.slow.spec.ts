/**
 * Compares v2 responses with a reference model across batches and restarts, and checks that the v3
 * revision is unaffected.
 */
import { type EngineRow, Random, decodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { RequestField, V2Request, V2Response } from '@conclave/wire';
import { Feature, RowKind, restoredRows, survivesRestore } from '@conclave/statemachine';
import { v2Rows } from './v2-rows.js';
import { LogWriter, Member } from '../../../../core/state/statemachine/src/testing/member.js';
import { NaiveV2 } from '../../../../core/state/statemachine/src/testing/naive-v2.js';
import { withAuth } from '../../../../core/state/statemachine/src/testing/random-auth.js';
import { randomV2Request } from '../../../../core/state/statemachine/src/testing/random-v2.js';
import { v2StoreOf } from './v2-keys.js';

const RUNS = 6;
const REQUESTS = 400;

function parseResponse(body: Uint8Array): unknown {
  if (body.length === 0) return null;
  const { event, error } = V2Response.decode(body);
  if (error !== null) return { code: error.code, cause: error.cause };
  return JSON.parse(decodeUtf8(event), (key, value: unknown) => {
    return key === 'ttl' || key === 'expiration' ? undefined : value;
  });
}

const first = testSeed(process.env);
const seeds = Array.from(
  { length: process.env['SEED'] === undefined ? RUNS : 1 },
  (_, i) => first + i,
);

test.each(seeds)('v2 responses match the model (SEED=%d)', (seed) => {
  const random = new Random(seed);
  const member = new Member();
  const log = new LogWriter();
  for (const entry of withAuth(log, 1n)) member.apply(entry);
  const naive = new NaiveV2(v2StoreOf(member.machine).index);
  expect([member.machine.feature, naive.index]).toEqual([Feature.V2, 3]);
  for (let i = 0; i < REQUESTS; i++) {
    const request = randomV2Request(random, naive.index, i);
    const entry = log.request(RequestField.V2, V2Request.encode(request));
    const { result } = member.apply(entry);
    if (!result.ok || result.body === null) throw new Error('expected a v2 response');
    expect([request, parseResponse(result.body)]).toEqual([request, naive.change(request)]);
    expect(v2StoreOf(member.machine).index).toBe(naive.index);
    if (random.chance(0.1)) member.write();
    if (!random.chance(0.03)) continue;
    member.write();
    const hash = member.hash();
    member.load();
    expect(member.hash()).toBe(hash);
  }
  expect(member.machine.store.revision).toBe(1);
});

test('a v2 request is unknown below feature 6 and writes no v2 row', () => {
  const member = new Member({ featureSupported: 5 });
  const log = new LogWriter();
  member.apply(log.add(1n));
  const request = V2Request.encode(V2Request.create({ method: 'PUT', path: '/a' }));
  const { result } = member.apply(log.request(RequestField.V2, request));
  expect(result).toMatchObject({ ok: false, code: 'unknown-request' });
  const kinds = member.machine.takeBatch().ops.map((op) => (op.type === 'put' ? op.key[0] : -1));
  const { V2_HEAD, V2_NODE, V2_EVENT } = RowKind;
  expect(kinds.filter((kind) => [-1, V2_HEAD, V2_NODE, V2_EVENT].includes(kind ?? -1))).toEqual([]);
  expect(v2StoreOf(member.machine).isNew).toBe(true);
});

test('a restored backup has the v2 keys with their index and window', () => {
  const member = new Member();
  const log = new LogWriter();
  for (const entry of withAuth(log, 1n)) member.apply(entry);
  for (const path of ['/d/a', '/d/b']) {
    const request = V2Request.create({ method: 'PUT', path, val: path });
    member.apply(log.request(RequestField.V2, V2Request.encode(request)));
  }
  member.write();
  const place = { index: 1, term: 1, confState: member.machine.confState };
  const restored = new Member();
  const rows = [
    ...rowsOf(member).filter(survivesRestore),
    ...restoredRows({ ...place, feature: Feature.V2, members: [] }),
  ];
  restored.engine.write(
    rows.map((row) => ({ type: 'put', ...row })),
    () => undefined,
  );
  restored.tasks.run();
  const v2 = v2StoreOf(restored.load());
  expect(v2Rows(v2)).toEqual(v2Rows(v2StoreOf(member.machine)));
  expect([v2.index, v2.window.start, [...v2.window.events].length]).toEqual([5, 1, 2]);
});

function rowsOf({ engine, tasks }: Member): EngineRow[] {
  let all: readonly EngineRow[] = [];
  engine.scan(new Uint8Array(0), null, 1_000, (_failure, rows) => void (all = rows));
  tasks.run();
  return [...all];
}
