import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { KeyValue, RangeRequest, RangeResponse, RangeStreamResponse } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { ALL_KEYS } from '../../shared/subcommand/key-selection.js';
import { keysOf } from './key-pages.js';

const KEYS = 1_000;
const REVISION = 7;
const kvs = Array.from({ length: KEYS }, (_, i) =>
  KeyValue.create({ key: encodeUtf8(`k${String(i).padStart(4, '0')}`), value: new Uint8Array(9) }),
);

/** A fake member with `kvs`. Its stream fails after `failsAfter` messages of ten keys. */
class FakeMember {
  readonly requests: string[] = [];
  readonly current = 'http://member';
  readonly #failsAfter: number;

  constructor(failsAfter: number) {
    this.#failsAfter = failsAfter;
  }

  request(_method: unknown, request: RangeRequest): Promise<RangeResponse> {
    this.requests.push(`range at ${request.revision}`);
    const rest = this.#from(request);
    const header = { clusterId: 1n, memberId: 1n, revision: REVISION, raftTerm: 1 };
    const found = rest.slice(0, request.limit);
    const more = rest.length > found.length;
    return Promise.resolve(RangeResponse.create({ header, kvs: found, more, count: rest.length }));
  }

  *requestStream(_method: unknown, request: RangeRequest): Generator<RangeStreamResponse> {
    this.requests.push(`stream at ${request.revision}`);
    let rest = this.#from(request);
    for (let sent = 0; rest.length > 0; sent++) {
      if (sent === this.#failsAfter) throw new ClientError('unavailable', 'connection lost');
      yield { rangeResponse: RangeResponse.create({ kvs: rest.slice(0, 10) }), readRevision: 0 };
      rest = rest.slice(10);
    }
  }

  #from({ key }: RangeRequest): readonly KeyValue[] {
    return kvs.filter((kv) => decodeUtf8(kv.key) >= decodeUtf8(key));
  }
}

test.each([
  ['completes', Number.POSITIVE_INFINITY],
  ['fails partway', 3],
  ['fails immediately', 0],
])('yields each key once, in order and at one revision, if the stream %s', async (_name, after) => {
  const member = new FakeMember(after);
  const names: string[] = [];
  const options = { revision: 0, keysOnly: false };
  for await (const kv of keysOf(member as unknown as Endpoints, ALL_KEYS, options)) {
    names.push(decodeUtf8(kv.key));
  }
  expect(names).toEqual(kvs.map((kv) => decodeUtf8(kv.key)));
  const [first, ...rest] = member.requests;
  expect(first).toBe('range at 0');
  expect(new Set(rest.map((requests) => requests.split(' at ')[1]))).toEqual(
    new Set([String(REVISION)]),
  );
  expect(rest.some((requests) => requests.startsWith('range'))).toBe(after < KEYS);
});
