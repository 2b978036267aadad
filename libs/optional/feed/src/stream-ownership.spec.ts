import type { TimelineSummary } from '@conclave/wire';
import { Header } from './message.js';
import type { LastMessage } from './nats-stream.js';
import {
  OTHER_OWNER,
  type OwnershipFacts,
  checkLastMessage,
  checkRecord,
  continuityOf,
  recordOf,
  siteOf,
  sourceOf,
} from './stream-ownership.js';

const member = (id: bigint, name: string, host: string) => ({
  id,
  name,
  peerURLs: [`http://${host}:2380`],
});
const ORIGINAL: OwnershipFacts = {
  stream: 'S',
  servers: ['nats://a:4222'],
  cluster: 'c1',
  members: [member(1n, 'n1', 'h1'), member(2n, 'n2', 'h2')],
  record: null,
  timeline: undefined,
};
const LAST = {
  position: { cluster: 'c1', revision: 9 },
  header: (_name: string) => `${siteOf(ORIGINAL.members)}/`,
} as LastMessage;
const COPY = { members: [member(1n, 'staging', 's1')] };
const ELSEWHERE = { cluster: 'c2', members: [member(7n, 'n1', 's1')] };

test.each<[string, string, Partial<OwnershipFacts>]>([
  ['a survivor', 'the stream', { members: [member(2n, 'n2', 'h2')] }],
  ['a member that has moved', 'the stream', { members: [member(2n, 'n2', 's1')] }],
  ['a restore', 'the stream', { cluster: 'c2', members: [member(7n, 'n1', 'h1')] }],
  ['a restore of data without a record', 'the stream', { cluster: 'c2', record: null }],
  ['a restore elsewhere', 'nothing', ELSEWHERE],
  [
    'a restore elsewhere that the operator has chosen',
    'the stream',
    { ...ELSEWHERE, record: 'http://s1:2380\n' },
  ],
  ['an unrelated cluster', 'an empty stream', { ...ELSEWHERE, record: null }],
  ['a copy', 'nothing', COPY],
  ['a copy with other NATS URLs', 'an empty stream', { ...COPY, servers: ['nats://b:4222'] }],
  ['a cluster that has found another publisher', 'nothing', { record: OTHER_OWNER }],
])('%s may use %s', (_name, expected, changes) => {
  const facts = { ...ORIGINAL, record: recordOf(ORIGINAL), ...changes };
  let allowed = 'nothing';
  try {
    checkRecord(facts);
    allowed = 'an empty stream';
    checkLastMessage(facts, LAST);
    allowed = 'the stream';
  } catch (error) {
    expect(error).toMatchObject({ code: 'foreign' });
  }
  expect(allowed).toBe(expected);
});

describe('a gateway that finds a mark as the last message', () => {
  const summary = (appliedIndex: number, ...starts: [number, number][]): TimelineSummary => ({
    origin: starts[0]?.[1] ?? 0,
    appliedIndex,
    epochs: starts.map(([index, id]) => ({ index, id })),
  });
  const SOURCE = sourceOf('site', undefined, summary(30, [4, 1], [10, 2]));

  test.each([
    ['a restore', summary(9, [4, 7]), SOURCE, 'forked'],
    ['a reverted disk', summary(90, [4, 1], [10, 2], [21, 3]), SOURCE, 'forked'],
    ['a restart', summary(90, [4, 1], [10, 2], [35, 3]), SOURCE, 'unverified'],
    ['the report of a member that lags', summary(8, [4, 1]), SOURCE, 'unverified'],
    ['an upgrade of the gateway', summary(9, [4, 7]), 'site/', 'unverified'],
  ])('after %s', async (_name, served, source, expected) => {
    const last = { ...LAST, header: (name: string) => (name === Header.SOURCE ? source : '') };
    const store = { get: () => Promise.resolve(null) };
    expect(await continuityOf({ ...ORIGINAL, served }, last, store, 50)).toBe(expected);
  });

  test('leaves the part of the header empty that members take as proof', () => {
    expect(SOURCE.split('/').slice(0, 2)).toEqual(['site', '']);
  });
});
