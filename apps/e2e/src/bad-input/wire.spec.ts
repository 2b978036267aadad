/**
 * Sends malformed protobuf to the KV service of a member, a gateway and etcd, and checks the
 * exact responses. None of the requests changes the store.
 */
import { encodeUtf8 } from '@conclave/base';
import { KvService, MaintenanceService } from '@conclave/wire';
import {
  BackgroundReader,
  INT64_MAX,
  INTERNAL,
  REQUEST_BYTES_MAX,
  type BadInputCase,
  NO_KEY,
  TOO_LARGE,
  TOO_MANY,
  runCase,
  bytes,
  put,
  undecodable,
} from '../testing/bad-input/cases.js';
import { percentile } from '../testing/cluster/load.js';
import {
  WIRE,
  bytesField,
  message,
  repeated,
  tag,
  varint,
  varintField,
} from '../testing/bad-input/proto-bytes.js';
import { DifferentialTargets, outcomeOf } from '../testing/etcd/differential-targets.js';

const MIB = 1024 * 1024;
const key = encodeUtf8;
const NONE = new Uint8Array(0);

let targets: DifferentialTargets;
let bystander: BackgroundReader;

beforeAll(async () => {
  targets = await DifferentialTargets.start();
  bystander = new BackgroundReader(targets.ours);
});

afterAll(async () => {
  await (bystander as BackgroundReader | undefined)?.stop();
  await (targets as DifferentialTargets | undefined)?.stop();
});

/** Conclave has the texts of etcd 3.6. etcd 3.7 has one, and ignores fields of the wrong wire type. */
const MALFORMED = undecodable(/cannot parse invalid wire-format data$/);

const WIRES: BadInputCase[] = [
  {
    what: 'unknown fields of every wire type',
    ask: bytes(
      KvService.range,
      message(
        bytesField(1, 'warm'),
        varintField(900, 5),
        bytesField(901, 'x'),
        tag(902, WIRE.I64),
        new Uint8Array(8),
        tag(903, WIRE.I32),
        new Uint8Array(4),
      ),
    ),
    expected: { ok: { bytes: true } },
  },
  {
    what: 'a group of an unknown field',
    ask: bytes(
      KvService.range,
      message(
        bytesField(1, 'warm'),
        tag(900, WIRE.GROUP),
        varintField(1, 5),
        tag(900, WIRE.END_GROUP),
      ),
    ),
    expected: { ok: { bytes: true } },
  },
  {
    what: 'a varint where a key should be',
    ask: bytes(KvService.range, varintField(1, 5)),
    expected: undecodable('proto: wrong wireType = 0 for field Key'),
    etcd: NO_KEY,
  },
  {
    what: 'bytes where a revision should be',
    ask: bytes(KvService.range, bytesField(4, 'x')),
    expected: undecodable('proto: wrong wireType = 2 for field Revision'),
    etcd: NO_KEY,
  },
  {
    what: 'a varint of 11 bytes',
    ask: bytes(
      KvService.range,
      message(tag(4, 0), repeated(Uint8Array.of(0x80), 10), Uint8Array.of(1)),
    ),
    expected: undecodable('proto: integer overflow'),
    etcd: MALFORMED,
  },
  {
    what: 'a tag of 11 bytes',
    ask: bytes(KvService.put, repeated(Uint8Array.of(0xff), 11)),
    expected: undecodable('proto: integer overflow'),
    etcd: MALFORMED,
  },
  {
    what: 'a length beyond the end',
    ask: bytes(KvService.put, message(tag(1, 2), varint(100), key('abc'))),
    expected: undecodable('unexpected EOF'),
    etcd: MALFORMED,
  },
  {
    what: 'a length of 2^64 - 1',
    ask: bytes(KvService.put, message(tag(1, 2), varint(2n ** 64n - 1n))),
    expected: undecodable('proto: negative length found during unmarshaling'),
    etcd: MALFORMED,
  },
  {
    what: 'a length of 2^63 - 1',
    ask: bytes(KvService.put, message(tag(1, 2), varint(INT64_MAX))),
    expected: undecodable('unexpected EOF'),
    etcd: MALFORMED,
  },
  {
    what: 'a message cut inside a tag',
    ask: bytes(KvService.put, Uint8Array.of(0x80)),
    expected: undecodable('unexpected EOF'),
    etcd: MALFORMED,
  },
  {
    what: 'the end of a group that never began',
    ask: bytes(KvService.put, tag(1, WIRE.END_GROUP)),
    expected: undecodable('proto: PutRequest: wiretype end group for non-group'),
    etcd: MALFORMED,
  },
  {
    what: 'a group that never ends',
    ask: bytes(KvService.put, tag(900, WIRE.GROUP)),
    expected: undecodable(/unmarshalling request: /),
  },
  {
    what: 'field number 0',
    ask: bytes(KvService.put, Uint8Array.of(0x02, 0x00)),
    expected: undecodable('proto: PutRequest: illegal tag 0 (wire type 2)'),
    etcd: MALFORMED,
  },
  {
    what: 'wire type 7',
    ask: bytes(KvService.put, tag(900, 7)),
    expected: undecodable('proto: illegal wireType 7'),
    etcd: MALFORMED,
  },
  {
    what: '10^6 empty compares',
    ask: bytes(KvService.txn, repeated(Uint8Array.of(0x0a, 0), 1_000_000)),
    expected: TOO_MANY,
  },
  {
    what: '10^6 empty operations',
    ask: bytes(KvService.txn, repeated(Uint8Array.of(0x12, 0), 1_000_000)),
    expected: TOO_MANY,
  },
  {
    what: '10^6 repetitions of a scalar, of which the last wins',
    ask: bytes(
      KvService.range,
      message(repeated(Uint8Array.of(0x18, 1), 1_000_000), bytesField(1, 'warm')),
    ),
    expected: { ok: { bytes: true } },
  },
  {
    what: 'random bytes',
    ask: bytes(
      KvService.txn,
      Uint8Array.from({ length: 999 }, (_, i) => (i * 193 + 7) & 255),
    ),
    expected: { code: INTERNAL, text: /unmarshalling request: / },
  },
  {
    what: 'an unknown method',
    ask: bytes({ path: '/etcdserverpb.KV/Nope' }, NONE),
    expected: { code: 12, text: 'unknown method Nope for service etcdserverpb.KV' },
  },
  {
    what: 'an unknown service',
    ask: bytes({ path: '/nobody.Knows/It' }, NONE),
    expected: { code: 12, text: 'unknown service nobody.Knows' },
  },
  {
    what: 'HashKV with garbage',
    ask: bytes(MaintenanceService.hashKV, Uint8Array.of(0x0a, 0x01, 0x41)),
    expected: undecodable('proto: wrong wireType = 2 for field Revision'),
    etcd: { ok: { bytes: true } },
  },
];

test.each(WIRES.map((row) => [row.what, row] as const))('%s', async (_what, row) => {
  for (const { target, got, wanted } of await runCase(targets, row)) {
    expect({ [target]: got }).toEqual({ [target]: wanted });
  }
});

test('repeating the largest inputs leaks no memory', async () => {
  const empties = repeated(Uint8Array.of(0x12, 0), 1_000_000);
  for (let round = 0; round < 5; round++) {
    for (const target of targets.ours) {
      expect(await outcomeOf(bytes(KvService.txn, empties)(target))).toEqual(TOO_MANY);
      const large = put({ key: key('big'), value: new Uint8Array(REQUEST_BYTES_MAX + 1) });
      expect(await outcomeOf(large(target))).toEqual(TOO_LARGE);
    }
  }
  await targets.waitForMemoryRelease(400 * MIB);
});

test('afterwards all processes run, a concurrent reader was served, and the hashes match', async () => {
  // Rejects if any read failed or exceeded its deadline.
  await bystander.stop();
  const p99 = percentile(bystander.tookMs, 0.99);
  console.log(`bystander: ${bystander.tookMs.length} reads, p99 ${p99.toFixed(1)} ms`);
  await targets.expectHealthy('after');
  expect(new Set(await targets.hashes()).size).toBe(1);
});
