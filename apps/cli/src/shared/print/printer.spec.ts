import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import {
  type Codec,
  KeyValue,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  Member,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '@conclave/wire';
import { Output } from '../terminal/output.js';
import { goQuote } from './go-format.js';
import type { PrintDetails } from './print-buffer.js';
import { type OutputFormat, Printer, formatsOf, readFormat } from './printer.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-print-'));
afterAll(() => rmSync(directory, { recursive: true }));

function printed<T extends object>(
  format: OutputFormat,
  codec: Codec<T>,
  fields: Partial<T>,
  details: PrintDetails = {},
  hex = false,
): string {
  const file = join(directory, 'out');
  const out = new Output(openSync(file, 'w'));
  new Printer(format, hex, out).show(codec, codec.create(fields), details);
  return readFileSync(file, 'latin1');
}

const header = ResponseHeader.create({
  clusterId: 2755613793311995676n,
  memberId: 9829954754940738069n,
  revision: 14,
  raftTerm: 2,
});
const kv = KeyValue.create({
  key: encodeUtf8('k1'),
  value: encodeUtf8('v'),
  createRevision: 14,
  modRevision: 14,
  version: 1,
  lease: 1879587256843570516n,
});
const HEAD =
  '"cluster_id":2755613793311995676,"member_id":9829954754940738069,"revision":14,"raft_term":2';

test('prints a range as etcdctl does, in each format', () => {
  const response = { header, kvs: [kv], count: 1 };
  expect(printed('simple', RangeResponse, response)).toBe('k1\nv\n');
  expect(printed('simple', RangeResponse, response, { valuesOnly: true })).toBe('v\n');
  expect(printed('simple', RangeResponse, response, {}, true)).toBe('\\x6b\\x31\n\\x76\n');
  expect(printed('json', RangeResponse, response)).toBe(
    `{"header":{${HEAD}},"kvs":[{"key":"azE=","create_revision":14,"mod_revision":14,"version":1,` +
      '"value":"dg==","lease":1879587256843570516}],"count":1}\n',
  );
  expect(printed('fields', RangeResponse, response, {}, true)).toBe(
    `"ClusterID" : 263de8252887371c
"MemberID" : 886b03c4ae679a15
"Revision" : 14
"RaftTerm" : 2
"Key" : "k1"
"CreateRevision" : 14
"ModRevision" : 14
"Version" : 1
"Value" : "v"
"Lease" : 1a15a2a6d0830d54
"More" : false
"Count" : 1
`,
  );
  const bytes = Buffer.from(printed('protobuf', RangeResponse, response), 'latin1');
  expect(RangeResponse.decode(bytes)).toEqual(RangeResponse.create(response));
});

test('prints each response of a transaction', () => {
  const response = {
    header,
    succeeded: true,
    responses: [
      { response: { $case: 'responsePut' as const, responsePut: PutResponse.create({ header }) } },
      { response: { $case: 'responseRange' as const, responseRange: RangeResponse.create() } },
    ],
  };
  expect(printed('simple', TxnResponse, response)).toBe('SUCCESS\n\nOK\n\n');
  expect(printed('json', TxnResponse, response)).toBe(
    `{"header":{${HEAD}},"succeeded":true,"responses":[` +
      `{"Response":{"ResponsePut":{"header":{${HEAD}}}}},{"Response":{"ResponseRange":{}}}]}\n`,
  );
});

test('includes zero values in the JSON of lease and watch responses', () => {
  const ID = 4660n;
  expect(printed('json', LeaseGrantResponse, { header, ID, TTL: 100 })).toBe(
    `{${HEAD},"ID":4660,"TTL":100,"Error":""}\n`,
  );
  expect(printed('json', LeaseTimeToLiveResponse, { header, ID, TTL: -1 })).toBe(
    `{${HEAD},"id":4660,"ttl":-1,"granted-ttl":0,"keys":null}\n`,
  );
  expect(printed('json', WatchResponse, { header, events: [{ type: 1, kv, prevKv: null }] })).toBe(
    `{"Header":{${HEAD}},"Events":[{"type":1,"kv":{"key":"azE=","create_revision":14,` +
      '"mod_revision":14,"version":1,"value":"dg==","lease":1879587256843570516}}],' +
      '"CompactRevision":0,"Canceled":false,"Created":false,"CancelReason":""}\n',
  );
});

test('prints IDs in hex in the JSON of membership responses', () => {
  const members = [Member.create({ ID: 255n, name: '<&>' })];
  expect(printed('json', MemberListResponse, { header, members }, {}, true)).toBe(
    '{"header":{"cluster_id":"263de8252887371c","member_id":"886b03c4ae679a15","revision":14,' +
      '"raft_term":2},"members":[{"ID":"ff","name":"\\u003c\\u0026\\u003e"}]}\n',
  );
});

test('rejects an unsupported format with the message of etcdctl', () => {
  expect(() => readFormat('table', formatsOf(RangeResponse))).toThrow(
    'table not supported as output format',
  );
  expect(() => readFormat('protobuf', formatsOf(LeaseRevokeResponse))).toThrow('not supported');
  expect(() => readFormat('table', formatsOf(MemberListResponse))).not.toThrow();
});

test('quotes strings as Go does', () => {
  const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
  const cases: readonly (readonly [string | Uint8Array, string])[] = [
    ['plain text', '"plain text"'],
    ['a"b\\c\n\t\x07\0\x7f', '"a\\"b\\\\c\\n\\t\\a\\x00\\x7f"'],
    ['ä€😀', '"ä€😀"'],
    ['\u00a0\u200b\ufffd\u{e0001}', '"\\u00a0\\u200b\ufffd\\U000e0001"'],
    [bytes('a\xff\xc3'), '"a\\xff\\xc3"'],
    [bytes('\xed\xa0\x80\xc0\x80'), '"\\xed\\xa0\\x80\\xc0\\x80"'],
  ];
  for (const [text, quoted] of cases) expect(goQuote(text)).toBe(quoted);
});
