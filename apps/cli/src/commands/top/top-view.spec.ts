import { type MemberFacts, MetricsText } from '@conclave/diagnostics';
import { Member, StatusResponse } from '@conclave/wire';
import { coloursFor } from '../../shared/terminal/output.js';
import { type TopSample, type TopView, topLines, viewOf } from './top-view.js';

const plain = coloursFor(false, {});
const view: TopView = {
  members: [
    {
      name: 'n1',
      isLeader: true,
      puts: 12.34,
      reads: null,
      sentBytes: 1_500,
      watches: 3,
      sizeBytes: 2e9,
    },
  ],
  prefixes: Array.from({ length: 30 }, (_, i) => {
    return { prefix: `registry/pods-${i}/`, writes: 30 - i, reads: 0.5, keys: 7, bytes: null };
  }),
  clients: [{ client: '10.0.0.1', calls: 5, requestBytes: 10, answerBytes: 20 }],
  watches: [{ range: 'registry/*', watchers: 2, events: 1, lagging: 0 }],
  note: '',
};

test('shows each table, busiest rows first, with a dash for unknown values', () => {
  const lines = topLines(view, { columns: 100, rows: null }, plain);
  expect(lines.slice(0, 5)).toEqual([
    'MEMBER       PUTS/S  READS/S  SENT/S  WATCHES  DB SIZE',
    'n1 (leader)      12        -  1.5 kB        3   2.0 GB',
    '',
    'PREFIX             WRITES/S  READS/S  KEYS  SIZE (NO HISTORY)',
    'registry/pods-0/         30      0.5     7                  -',
  ]);
  expect(lines).toHaveLength(2 + 2 + 30 + 2 + 1 + 2 + 1);
});

test.each([
  [80, 24],
  [40, 12],
  [20, 5],
  [5, 1],
])('fits %d columns and %d lines', (columns, rows) => {
  const lines = topLines({ ...view, note: 'x'.repeat(200) }, { columns, rows }, plain);
  expect(lines.length).toBeLessThanOrEqual(rows);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(columns);
  // Given enough space, each table has at least one row.
  if (rows >= 12)
    expect(lines.filter((line) => /^registry|^10\./.test(line)).length).toBeGreaterThan(2);
});

/** Returns a sample with the metrics of one member. */
function sampleAt(atMs: number, metrics: string): TopSample {
  const one: MemberFacts = {
    url: 'http://10.0.0.1:2379',
    faults: [],
    clockMs: 0,
    certificateEndMs: null,
    hash: null,
    status: StatusResponse.create({}),
    member: Member.create({ ID: 1n, name: 'n1' }),
    metrics: new MetricsText(metrics),
  };
  return { atMs, members: [one], snapshots: [], reasons: [] };
}

const CLIENTS = 'etcd_network_client_grpc_sent_bytes_total';
const GATEWAYS = 'conclave_gateway_sent_bytes_total';

test.each([
  [
    'clients and gateways',
    `${CLIENTS} 100\n${GATEWAYS} 1000`,
    `${CLIENTS} 300\n${GATEWAYS} 9000`,
    4_100,
  ],
  ['etcd, which has no gateway metric', `${CLIENTS} 100`, `${CLIENTS} 300`, 100],
  [
    'a member that has restarted',
    `${CLIENTS} 100\n${GATEWAYS} 50`,
    `${CLIENTS} 9\n${GATEWAYS} 0`,
    null,
  ],
])('computes the sent bytes for %s', (_whom, before, now, sentBytes) => {
  const view = viewOf(sampleAt(3_000, now), sampleAt(1_000, before));
  expect(view.members).toEqual([expect.objectContaining({ name: 'n1', sentBytes })]);
});
