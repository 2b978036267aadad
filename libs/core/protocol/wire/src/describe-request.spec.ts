import { encodeUtf8 } from '@conclave/base';
import {
  AuthenticateRequest,
  describeRequest,
  InternalAuthenticateRequest,
  InternalRaftRequest,
  MESSAGE_SHAPES,
  METHODS_BY_PATH,
  PutRequest,
  RangeRequest,
  RequestField,
  RequestHeader,
  TxnRequest,
  V2Request,
  encodeInternalRaftRequest,
} from './index.js';

const SECRET = 'secret';
const requestPut = PutRequest.create({ key: encodeUtf8('k'), value: encodeUtf8(SECRET) });
const putOp = { request: { $case: 'requestPut', requestPut } } as const;

function describeEntry(field: number, body: Uint8Array): string {
  const entry = encodeInternalRaftRequest(RequestHeader.create({ ID: 1n }), field, body);
  return describeRequest(InternalRaftRequest, entry);
}

test('names a range, and escapes its bytes', () => {
  const request = { key: encodeUtf8('a"\n'), rangeEnd: Uint8Array.of(0xff), limit: 5 };
  expect(describeRequest(RangeRequest, RangeRequest.encode(RangeRequest.create(request)))).toBe(
    'key:"a\\"\\n" range_end:"\\xff" limit:5',
  );
});

test('describes entries without their values, passwords and tokens', () => {
  const txn = TxnRequest.encode(TxnRequest.create({ success: [putOp] }));
  expect(describeEntry(RequestField.TXN, txn)).toBe(
    'txn:<success:<request_put:<key:"k" value_size:6 > > >',
  );
  const v2 = V2Request.create({ method: 'PUT', path: '/k', val: SECRET, prevValue: SECRET });
  expect(describeEntry(RequestField.V2, V2Request.encode(v2))).toBe(
    'v2:<method:"PUT" path:"/k" val_size:6 prev_value_size:6 >',
  );
  const login = InternalAuthenticateRequest.create({
    name: 'u',
    password: SECRET,
    simpleToken: SECRET,
  });
  expect(describeEntry(RequestField.AUTHENTICATE, InternalAuthenticateRequest.encode(login))).toBe(
    'authenticate:<name:"u" >',
  );
});

/** Sets the text fields for which `isSet` is true, in every message that `typeName` can contain. */
function* variants(typeName: string, isSet: RegExp, depth = 0): Generator<object> {
  const shape = MESSAGE_SHAPES.find((each) => each.typeName === typeName);
  if (shape === undefined || depth > 4) return;
  for (const { kind, type, property, oneof, isRepeated } of shape.fields) {
    const text = { string: SECRET, bytes: encodeUtf8(SECRET) }[kind as string];
    const texts = text !== undefined && isSet.test(property) ? [text] : [];
    for (const one of kind === 'message' ? variants(type, isSet, depth + 1) : texts) {
      const field = { [property]: isRepeated ? [one] : one };
      yield { ...shape.create(), ...(oneof ? { [oneof]: { $case: property, ...field } } : field) };
    }
  }
}

test('no request of any method discloses a value, a password or a token', () => {
  const texts = [...METHODS_BY_PATH.values()].flatMap(({ request }) =>
    [...variants(request.typeName, /val|password|token|blob|metadata/i)].map((message) =>
      describeRequest(request, request.encode(message)),
    ),
  );
  expect(texts.length).toBeGreaterThan(15);
  expect(texts.filter((text) => text.includes(SECRET))).toEqual([]);
});

test('bounds the length for long fields, and for wide and deep transactions', () => {
  const login = AuthenticateRequest.encode({ name: 'x'.repeat(9_999), password: '' });
  expect(describeRequest(AuthenticateRequest, login)).toBe(`name:"${'x'.repeat(256)}"...`);
  const wide = TxnRequest.create({ success: Array(1_000).fill(putOp) });
  let deep = wide;
  for (let i = 0; i < 200; i++)
    deep = TxnRequest.create({ success: [{ request: { $case: 'requestTxn', requestTxn: deep } }] });
  for (const txn of [wide, deep])
    expect(describeRequest(TxnRequest, TxnRequest.encode(txn))).toHaveLength(1_027);
});

test('reports a malformed request', () => {
  expect(describeRequest(PutRequest, Uint8Array.of(0x0a, 9))).toBe('malformed request');
});

test.each([
  ['', []],
  [' that ends in malformed bytes', [0x12, 0x7f]],
])('does not decode a transaction of 50,000 empty operations%s', (_name, end) => {
  const body = Buffer.concat([Buffer.alloc(100_000, Uint8Array.of(0x12, 0)), Uint8Array.from(end)]);
  expect(describeRequest(TxnRequest, body)).toBe('transaction with too many operations to show');
});

test('does not decode an entry with very many elements', () => {
  const wide = TxnRequest.create({ success: Array.from({ length: 10_001 }, () => putOp) });
  expect(describeEntry(RequestField.TXN, TxnRequest.encode(wide))).toBe(
    'transaction with too many operations to show',
  );
  expect(describeEntry(RequestField.IMPORT, new Uint8Array(100_000))).toBe(
    'import step that is too large to show',
  );
});
